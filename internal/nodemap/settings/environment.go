package settings

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
)

// The environment variables that the program reads.
const (
	KeyKey     = "DEPLOY_SSH_KEY"
	KeyUser    = "DEPLOY_SSH_USER"
	KeyNodes   = "DEPLOY_SSH_NODES"
	KeyOverlay = "DEPLOY_SSH_OVERLAY"
	KeyConfig  = "DEPLOY_SSH_CONFIG"
	KeyAge     = "DEPLOY_SSH_AGE_KEY_FILE"

	KeyPasswordCommand = "DEPLOY_SSH_PASSWORD_COMMAND" // #nosec G101 -- the name of a variable
	KeyEvalProcesses   = "DEPLOY_SSH_EVAL_PROCESSES"
	KeyUntrusted       = "DEPLOY_SSH_UNTRUSTED"
	// KeyAsk turns the question before a change on or off, whatever the map says.
	KeyAsk = "DEPLOY_SSH_ASK"
	// KeyFlake is the reference for a command line that has none. Package cli reads it.
	KeyFlake = "DEPLOY_SSH_FLAKE"
)

const keyPrefix = "DEPLOY_SSH_"

// Key is a declared environment variable.
type Key struct {
	Name string
	// Value names the kind of value, such as PATH.
	Value string
	// Meaning is one sentence for help and documentation, from nix/schema.json.
	Meaning string
	// read adds the value, which is not empty, to the environment.
	read func(*Environment, string) []Problem
}

// Keys are all environment variables that the program reads, in the
// order of the documentation. A variable that begins with DEPLOY_SSH_ and
// isn't here is an error, so that a misspelled one can't go unnoticed. An empty one counts as unset.
//
// Help and documentation come from this table. A test compares it with nix/schema.json.
var Keys = []Key{
	key(KeyKey, "PATH", func(env *Environment, value string) []Problem {
		env.Key = value
		return problem(KeyKey, CheckKey(value))
	}),
	key(KeyUser, "USER", func(env *Environment, value string) []Problem {
		env.User = value
		return problem(KeyUser, CheckUser(value))
	}),
	// The second of these two overrides the first.
	key(KeyNodes, "JSON", readMap(KeyNodes)),
	key(KeyOverlay, "JSON", readMap(KeyOverlay)),
	key(KeyConfig, "PATH", func(env *Environment, value string) []Problem {
		env.Config = value
		return nil
	}),
	key(KeyAge, "PATH", func(env *Environment, value string) []Problem {
		if schema.IsPrivateKey(value) {
			return problem(KeyAge, CheckKey(value))
		}
		env.AgeKeyFile = value
		return nil
	}),
	key(KeyPasswordCommand, "COMMAND", func(env *Environment, value string) []Problem {
		env.PasswordCommand = value
		return nil
	}),
	key(KeyEvalProcesses, "N", func(env *Environment, value string) []Problem {
		var err error
		if env.EvalProcesses, err = strconv.Atoi(value); err != nil || env.EvalProcesses < 1 {
			return []Problem{{Source: KeyEvalProcesses, Text: fmt.Sprintf("%q: expected a whole number, at least 1", value)}}
		}
		return nil
	}),
	key(KeyUntrusted, "1", func(env *Environment, value string) []Problem {
		if env.Untrusted = value == "1"; !env.Untrusted && value != "0" {
			return []Problem{{Source: KeyUntrusted, Text: fmt.Sprintf("%q: expected 1 or 0", value)}}
		}
		return nil
	}),
	key(KeyFlake, "FLAKE", func(_ *Environment, value string) []Problem {
		if !strings.ContainsAny(value, "./:#~") {
			return []Problem{{Source: KeyFlake, Text: fmt.Sprintf("%q: expected a path or URL, such as /etc/nixos or .#clan", value)}}
		}
		return nil
	}),
	key(KeyAsk, "1", func(_ *Environment, value string) []Problem {
		if value != "1" && value != "0" {
			return []Problem{{Source: KeyAsk, Text: fmt.Sprintf("%q: expected 1 or 0", value)}}
		}
		return nil
	}),
}

func key(name, value string, read func(*Environment, string) []Problem) Key {
	return Key{Name: name, Value: value, Meaning: schema.Variable(name), read: read}
}

// Environment is what the declared variables say.
type Environment struct {
	// User, Key and Config are "" when unset or empty.
	User, Key, Config string
	// AgeKeyFile has private keys for secrets; "" when unset or empty.
	AgeKeyFile string
	// PasswordCommand prints passwords for becoming root; "" when unset or empty.
	PasswordCommand string
	// EvalProcesses is 0 when unset.
	EvalProcesses int
	// Untrusted says that the operator doesn't trust the map.
	Untrusted bool
	// NoSecrets says that the run leaves secrets alone. A flag sets it.
	NoSecrets bool
	// TargetOptions are the ssh options of NIX_SSHOPTS, for the address of --target-host.
	TargetOptions []string
	// Maps are the node maps of the environment, each over the one before.
	Maps []Map
}

// Map is one node map of the environment.
type Map struct {
	// Source is the variable that holds it.
	Source   string
	Defaults Entry
	Nodes    map[string]Entry // may be nil
	// Adds says that the options of its nodes add to those below.
	Adds bool
}

// Names are the nodes that the environment's maps name, sorted.
func (env Environment) Names() []string {
	return lists.Union(lists.Map(env.Maps, func(m Map) []string { return slices.Collect(maps.Keys(m.Nodes)) })...)
}

// HasBuildHosts reports whether any of the environment's maps names a build host.
func (env Environment) HasBuildHosts() bool {
	return slices.ContainsFunc(env.Maps, func(m Map) bool {
		entries := append(slices.Collect(maps.Values(m.Nodes)), m.Defaults)
		return slices.ContainsFunc(entries, func(e Entry) bool { return e.Deploy.BuildHost != nil })
	})
}

// Value returns what a variable means. One of ours loses what is around it: a file of variables from Windows leaves a CR,
// and $(cat FILE) a byte order mark.
func Value(name, value string) string {
	if strings.HasPrefix(name, keyPrefix) {
		return input.Value(value)
	}
	return value
}

// ParseEnvironment reads the declared variables from an environment as of
// [os.Environ]. The error is an [*Error] with all problems at once.
func ParseEnvironment(environ []string) (Environment, error) {
	var names, ends []string
	for _, k := range Keys {
		names = append(names, k.Name)
		ends = append(ends, strings.TrimPrefix(k.Name, keyPrefix))
	}
	values := map[string]string{}
	for _, entry := range environ {
		if name, value, _ := strings.Cut(entry, "="); strings.HasPrefix(name, keyPrefix) {
			values[name] = Value(name, value)
		}
	}
	var env Environment
	var problems, unknown []Problem
	for _, k := range Keys {
		if value := values[k.Name]; value != "" {
			problems = append(problems, k.read(&env, value)...)
		}
		delete(values, k.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		hint := ""
		// The common prefix would make all names similar.
		if end := nearest.Word(strings.TrimPrefix(name, keyPrefix), ends); end != "" {
			hint = fmt.Sprintf("; did you mean %q?", keyPrefix+end)
		}
		unknown = append(unknown, Problem{Source: name, Text: fmt.Sprintf("unknown variable%s (known: %s)", hint, strings.Join(names, ", "))})
	}
	if err := Err(append(unknown, problems...)); err != nil {
		return Environment{}, err
	}
	return env, nil
}

func problem(source string, err error) []Problem {
	if err == nil {
		return nil
	}
	return []Problem{{Source: source, Text: err.Error()}}
}

// readMap reads the node map that the variable named source holds.
func readMap(source string) func(*Environment, string) []Problem {
	return func(env *Environment, text string) []Problem {
		found, err := schema.Check(schema.Environment, []byte(text))
		if err != nil && !strings.Contains(text, "{") {
			return problem(source, errors.New("this is not JSON; expected the map itself, {…}, not the name of a file"))
		}
		if err != nil {
			return problem(source, err)
		}
		if len(found) > 0 {
			return Problems(source, found)
		}
		renamed, err := schema.WithStoredNames(schema.Environment, []byte(text))
		if err != nil {
			return problem(source, err)
		}
		m := Map{Source: source}
		if err := json.Unmarshal(renamed, &m); err != nil { // the schema allows only defaults and nodes
			return problem(source, err)
		}
		env.Maps = append(env.Maps, m)
		return nil
	}
}

// Problems turns findings of the schema into problems of a layer. It replaces their words by the
// more exact ones of this package where there are any.
func Problems(source string, found []schema.Problem) []Problem {
	problems := make([]Problem, 0, len(found))
	for _, f := range found {
		p := Problem{Source: source, Path: schema.Location(f.Path), Text: f.Text}
		if text, ok := f.Value.(string); ok {
			if err := checkRule(f.Rule, text); err != nil {
				p.Text = err.Error()
			}
		}
		if (f.Rule == "shared" || f.Rule == "environmentDefaults") && len(f.Path) > 0 && f.Path[len(f.Path)-1] == "hostKey" {
			p.Text = "a pinned host key belongs to one node; move it to the node's entry"
		}
		problems = append(problems, p)
	}
	return problems
}

func checkRule(rule, value string) error {
	switch rule {
	case "option":
		return CheckOption(value)
	case "host":
		return CheckDestination(value)
	case "user":
		return CheckUser(value)
	case "key":
		return CheckKey(value)
	case "hostKey":
		_, err := ParseHostKeys(value)
		return err
	case "unit":
		return CheckUnit(value)
	case "machineId":
		return checkMachineID(value)
	}
	return nil
}
