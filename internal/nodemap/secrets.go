package nodemap

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Source says where the deployer gets the text of a secret. It has one of Age, Command, File and Option. Secret
// names one of the node's secrets; when the settings are complete, it has the source of that, too.
type Source struct {
	// Age is an encrypted file.
	Age string `json:"age,omitzero"`
	// Command prints the secret.
	Command []string `json:"command,omitzero"`
	// File has the secret in plain text. It is never in the Nix store, unless AsItIs is set.
	File string `json:"file,omitzero"`
	// AsItIs takes a file as colmena does: also from the Nix store, and also one that age has encrypted.
	AsItIs bool `json:"asItIs,omitzero"`
	// Option has the text as its value. An evaluation of its own reads that, and nobody keeps its answer.
	Option KeyText `json:"option,omitzero"`
	// Secret is the name of another secret of the node.
	Secret string `json:"secret,omitzero"`
}

// KeyText is the option `deployment.keys.KEY.text` of a node in a hive of colmena.
type KeyText struct {
	Node string `json:"node"`
	Key  string `json:"key"`
}

// Key is the same for sources of the same text.
func (s Source) Key() string {
	s.Secret = ""
	// #nosec G117 -- Secret is a name, not a secret's text
	text, _ := json.Marshal(s)
	return string(text)
}

// String says where the secret comes from, in few words.
func (s Source) String() string {
	switch {
	case s.Secret != "":
		return fmt.Sprintf("the secret %q", s.Secret)
	case s.Age != "":
		return "the age file " + s.Age
	case s.File != "":
		return "the file " + s.File
	case s.Option != KeyText{}:
		return fmt.Sprintf("the option deployment.keys.%s.text", s.Option.Key)
	}
	return "the command " + strings.Join(s.Command, " ")
}

// Program is the command without its arguments, which may be the secret itself.
func (s Source) Program() string {
	program, _, more := strings.Cut(strings.TrimSpace(strings.Join(s.Command, " ")), " ")
	if more {
		program += " …"
	}
	return program
}

// Secret is a secret that a node's host has as a file.
type Secret struct {
	Source
	// Owner and Group are names or numbers. Mode is octal. Empty ones are root, root and 0400.
	Owner string `json:"owner,omitzero"`
	Group string `json:"group,omitzero"`
	Mode  string `json:"mode,omitzero"`
	// Restart are the units to restart when the content has changed.
	Restart []string `json:"restart,omitzero"`
	// Module is the module that declares it.
	Module string `json:"module,omitzero"`
	// Path is where the host has the file; empty for the folder of deploy-ssh. Only the keys of colmena have one.
	Path string `json:"path,omitzero"`
	// AfterActivation has a deploy that starts a system write the file only when that system runs.
	AfterActivation bool `json:"afterActivation,omitzero"`
}

// Names, paths and units of secrets stand on lines with other words. A name that begins with a dot is one of ours.
var (
	nameRule = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@+=:-]{0,199}$`)
	userRule = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*\$?$`)
	unitRule = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@:\\-]*\.[a-z]+$`)
	pathRule = regexp.MustCompile(`^(/[\pL\pN_.,@+=:~-]+)+$`)
)

// Check says why a host can't have the secret under this name.
func (s Secret) Check(name string) error {
	_, err := strconv.ParseUint(cmp.Or(s.Mode, "0"), 8, 12)
	switch {
	case !nameRule.MatchString(name):
		return errors.New("the name must be a file name that doesn't begin with a dot")
	case err != nil:
		return fmt.Errorf("the mode %q is not an octal number such as 0400", s.Mode)
	case !userRule.MatchString(cmp.Or(s.Owner, Root)):
		return fmt.Errorf("the owner %q is not the name of a user", s.Owner)
	case !userRule.MatchString(cmp.Or(s.Group, Root)):
		return fmt.Errorf("%q is not the name of a group", s.Group)
	case s.Path != "" && (!pathRule.MatchString(s.Path) || path.Clean(s.Path) != s.Path):
		return fmt.Errorf("the path %q must begin with / and have only letters, digits and _.,@+=:~-", s.Path)
	case strings.HasPrefix(s.Path, "/run/deploy-ssh"):
		return fmt.Errorf("the path %s belongs to deploy-ssh", s.Path)
	}
	for _, unit := range s.Restart {
		if !unitRule.MatchString(unit) {
			return fmt.Errorf("restart: %q is not the name of a unit, such as %q", unit, "postgresql.service")
		}
	}
	return nil
}

// SecretsFolder has those secrets of a host that have no path of their own.
const SecretsFolder = "/run/deploy-ssh-secrets" // #nosec G101 -- a path

// SecretFile is where the host has the secret of this name.
func (n Node) SecretFile(name string) string {
	return cmp.Or(n.Secrets[name].Path, SecretsFolder+"/"+name)
}

// SecretFiles returns the paths of all secrets that a host can have, sorted. They have no character that a shell would act on.
func (n Node) SecretFiles() (files []string) {
	for name, secret := range n.Secrets {
		if secret.Check(name) == nil {
			files = append(files, n.SecretFile(name))
		}
	}
	slices.Sort(files)
	return files
}

// InFlake reports whether the value is stored in the flake, so that an old checkout has an old one.
func (s Source) InFlake() bool {
	return s.Age != "" || s.Option != KeyText{} || strings.HasPrefix(s.File, "/nix/store/")
}

// Lasts reports whether the secret is meant to outlast a reboot.
func (s Secret) Lasts() bool {
	return s.Path != "" && !slices.ContainsFunc([]string{"/run/", "/var/run/", "/dev/"}, func(memory string) bool { return strings.HasPrefix(s.Path, memory) })
}

// HasLastingSecrets reports whether the node's next boot can use one of its secrets.
func (n Node) HasLastingSecrets() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(n.Secrets)), Secret.Lasts)
}

// LosesSecrets reports whether a reboot removes one of the node's secrets.
func (n Node) LosesSecrets() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(n.Secrets)), func(s Secret) bool { return !s.Lasts() })
}

// Text is the content of a file, or a standard input. It may have secrets in it. nil is none.
type Text []Part

// Part is a piece of a text: a text as it is or, if Secret is not nil, a secret.
type Part struct {
	Text   string
	Secret *Source
}

// Plain makes a text without secrets.
func Plain(text string) Text { return Text{{Text: text}} }

// Secrets are the sources of the secrets in the text.
func (t Text) Secrets() []Source {
	var all []Source
	for _, part := range t {
		if part.Secret != nil {
			all = append(all, *part.Secret)
		}
	}
	return all
}

// PlainParts are the texts between the secrets. Neighbouring parts are joined, as their reader sees them.
func (t Text) PlainParts() []string {
	var all []string
	for i, part := range t {
		switch {
		case part.Secret != nil:
		case i > 0 && t[i-1].Secret == nil:
			all[len(all)-1] += part.Text
		default:
			all = append(all, part.Text)
		}
	}
	return all
}

// String is the text, with the names of its secrets in their places.
func (t Text) String() string {
	var all strings.Builder
	for _, part := range t {
		switch {
		case part.Secret == nil:
			all.WriteString(part.Text)
		case part.Secret.Secret == "" && len(part.Secret.Command) > 0:
			all.WriteString("<the command " + part.Secret.Program() + ">")
		default:
			all.WriteString("<" + part.Secret.String() + ">")
		}
	}
	return all.String()
}

// MarshalJSON writes a text without secrets as a string, and any other as a list.
func (t Text) MarshalJSON() ([]byte, error) {
	if len(t.Secrets()) == 0 {
		return json.Marshal(t.String())
	}
	var parts []any
	for _, part := range t {
		if part.Secret != nil {
			parts = append(parts, part.Secret)
		} else {
			parts = append(parts, part.Text)
		}
	}
	return json.Marshal(parts)
}

// UnmarshalJSON reads what MarshalJSON writes, and a secret alone. null is no text.
func (t *Text) UnmarshalJSON(text []byte) error {
	*t = nil
	if string(text) == "null" {
		return nil
	}
	if len(text) > 0 && text[0] == '{' {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}
	if len(text) == 0 || text[0] != '[' {
		var plain string
		err := json.Unmarshal(text, &plain)
		*t = Plain(plain)
		return err
	}
	return json.Unmarshal(text, (*[]Part)(t))
}

// UnmarshalJSON reads a secret or a string.
func (p *Part) UnmarshalJSON(text []byte) error {
	if text[0] == '{' {
		return json.Unmarshal(text, &p.Secret)
	}
	return json.Unmarshal(text, &p.Text)
}

// SecretPlaces are the places in a node that have secrets, such as `secrets.db`, with the sources.
func (n Node) SecretPlaces() iter.Seq2[string, Source] {
	return func(yield func(string, Source) bool) {
		for _, name := range slices.Sorted(maps.Keys(n.Secrets)) {
			if !yield("secrets."+name, n.Secrets[name].Source) {
				return
			}
		}
		for _, step := range slices.Concat(n.Before, n.DuringReboot, n.After) {
			all := step.Stdin.Secrets()
			if step.Put != nil {
				all = append(all, step.Put.Text.Secrets()...)
			}
			for _, source := range all {
				if !yield(fmt.Sprintf("steps.%q", step.Name), source) {
					return
				}
			}
		}
	}
}

// Sources are those of all secrets of a node, in files, in texts of steps and in standard inputs, each once.
func (n Node) Sources() []Source {
	var all []Source
	for _, source := range n.SecretPlaces() {
		all = append(all, source)
	}
	slices.SortStableFunc(all, func(a, b Source) int { return strings.Compare(a.Key(), b.Key()) })
	return slices.CompactFunc(all, func(a, b Source) bool { return a.Key() == b.Key() })
}

// HostSources are those whose secrets the node's host can get without the deployer's say.
func (n Node) HostSources() []Source {
	onHost := slices.DeleteFunc(slices.Concat(n.Before, n.After), func(s Step) bool { return s.OnDeployer() || s.GuardedByDeployer() })
	return Node{Secrets: n.Secrets, Before: onHost}.Sources()
}
