package nodemap

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Steps are the steps and facts of a node, or of all nodes of a map.
type Steps struct {
	Before       []Step          `json:"before"`
	After        []Step          `json:"after"`
	DuringReboot []Step          `json:"duringReboot"`
	Facts        map[string]Fact `json:"facts"`
	// Secrets are the files with secrets on the hosts, by name.
	Secrets map[string]Secret `json:"secrets"`
	Needs   []Need            `json:"needs"`
}

// Step is something that must be true or be done beside a node's system. It has a check, an action
// or both. A step with a check and no action is a requirement.
type Step struct {
	// Name is unique within a node.
	Name string `json:"name"`
	// Why is the operator's reason for the step.
	Why string `json:"why,omitzero"`
	// When is a guard. If it doesn't hold, the step is left out.
	When *Check `json:"when,omitzero"`
	// Check says whether it is so already. After the action it must hold.
	Check *Check `json:"check,omitzero"`
	// Run, Put and Get are actions, of which a step has one at most.
	Run Command `json:"run,omitzero"`
	Put *Put    `json:"put,omitzero"`
	Get *Get    `json:"get,omitzero"`
	// Stdin is the standard input of Run.
	Stdin Text `json:"stdin,omitzero"`
	// Undo reverts the action if the node ends on its old system. Put reverts itself.
	Undo Command `json:"undo,omitzero"`
	// Within is how long the check may take to hold.
	Within Duration `json:"within,omitzero"`
	// Timeout bounds the action, and the undo.
	Timeout Duration `json:"timeout,omitzero"`
	// Always has the step taken on nodes that need no change, too.
	Always bool `json:"always,omitzero"`
	// GoBack returns the host to its old system if the step fails after the activation.
	GoBack bool `json:"goBack,omitzero"`
	// UnlessUpgraded limits GoBack to deploys without an upgrade.
	UnlessUpgraded bool `json:"unlessUpgraded,omitzero"`
	// OnUpgrade, if not empty, makes the step due only if the deploy upgrades one of these services.
	OnUpgrade Services `json:"onUpgrade,omitempty"`
	// Watch, if false, keeps the watch from repeating the check. On the last step that acts, it ends the watch of the host.
	Watch *bool `json:"watch,omitzero"`
	// Module is the module that the step comes from. Its name begins with that, as in "postgres: dump".
	Module string `json:"module,omitzero"`
	Place
}

// Acts reports whether the step has an action.
func (s Step) Acts() bool { return !s.Run.IsZero() || s.Put != nil || s.Get != nil }

// HasUndoOnHost reports whether the host can undo the step without the deployer.
func (s Step) HasUndoOnHost() bool { return !s.OnDeployer() && (s.Put != nil || !s.Undo.IsZero()) }

// Unwatched reports whether the step has `watch = false`.
func (s Step) Unwatched() bool { return s.Watch != nil && !*s.Watch }

// Place says where and how a command runs.
type Place struct {
	// On is "deployer" or "host"; empty is the host.
	On string `json:"on,omitzero"`
	// As is the user on the host; empty is root.
	As string `json:"as,omitzero"`
	// Programs are store paths whose bin folders come first in the PATH.
	Programs []string `json:"programs,omitzero"`
}

// OnDeployer reports whether the command runs on the deployer.
func (p Place) OnDeployer() bool { return p.On == "deployer" }

// GuardedByDeployer reports whether the step has a guard that its host doesn't answer.
func (s Step) GuardedByDeployer() bool { return s.When != nil && s.When.OnDeployer() }

// Over is where a check with this place reads a fact that has a place of its own.
func (p Place) Over(own Place) Place {
	p.On, p.As, p.Programs = cmp.Or(p.On, own.On), cmp.Or(p.As, own.As), slices.Concat(p.Programs, own.Programs)
	return p
}

// Check is a question with the answer yes or no. It has one of Run, Unit, Port, URL and Fact.
type Check struct {
	// Name stands for the check in plans; empty means that its content does.
	Name string `json:"name,omitzero"`
	// Run holds if it succeeds.
	Run Command `json:"run,omitzero"`
	// Unit holds if this unit is active.
	Unit string `json:"unit,omitzero"`
	// Port holds if something accepts connections on this TCP port of the host.
	Port int `json:"port,omitzero"`
	// URL holds if it answers with a status below 400.
	URL string `json:"url,omitzero"`
	// Fact holds if the fact with these arguments equals Is or matches the JSON Schema Matches.
	Fact    string            `json:"fact,omitzero"`
	Args    map[string]string `json:"args,omitzero"`
	Is      json.RawMessage   `json:"is,omitzero"`
	Matches json.RawMessage   `json:"matches,omitzero"`
	// Timeout bounds one answer.
	Timeout Duration `json:"timeout,omitzero"`
	Place
}

// Fact is a fact of the map's own. It prints text or JSON.
type Fact struct {
	Run Command `json:"run"`
	// Args are the names of its arguments, which the command has as environment variables.
	Args []string `json:"args,omitzero"`
	// Schema is a JSON Schema for the answer, which must be JSON then.
	Schema json.RawMessage `json:"schema,omitzero"`
	// Secret keeps the answer out of all output.
	Secret  bool     `json:"secret,omitzero"`
	Timeout Duration `json:"timeout,omitzero"`
	Place
}

// Put is a file to be on the host.
type Put struct {
	Path string `json:"path"`
	// Text or File, a path on the deployer, is the content.
	Text Text   `json:"text,omitzero"`
	File string `json:"file,omitzero"`
	// Owner and Group are names or numbers. Mode is octal. See [Put.Complete].
	Owner string `json:"owner,omitzero"`
	Group string `json:"group,omitzero"`
	Mode  string `json:"mode,omitzero"`
	// Absent removes the file.
	Absent bool `json:"absent,omitzero"`
}

// Complete adds what nobody has set: the owner and group root, and the mode 0644, or 0600 for a file with secrets.
func (p Put) Complete() Put {
	mode := "0644"
	if len(p.Text.Secrets()) > 0 {
		mode = "0600"
	}
	p.Owner, p.Group, p.Mode = cmp.Or(p.Owner, "root"), cmp.Or(p.Group, "root"), cmp.Or(p.Mode, mode)
	return p
}

// Get is a file to bring from the host.
type Get struct {
	Path string `json:"path"`
	// To is a folder on the deployer, in which each node has one of its own.
	To string `json:"to"`
}

// Command is a script for sh, or a program with its arguments.
type Command struct {
	Script string
	Words  []string
}

// IsZero reports whether there is no command.
func (c Command) IsZero() bool { return c.Script == "" && len(c.Words) == 0 }

// MarshalJSON writes the script as a text, or the words as a list.
func (c Command) MarshalJSON() ([]byte, error) {
	if len(c.Words) > 0 {
		return json.Marshal(c.Words)
	}
	return json.Marshal(c.Script)
}

// UnmarshalJSON reads what MarshalJSON writes. null is no command.
func (c *Command) UnmarshalJSON(text []byte) error {
	*c = Command{}
	if len(text) > 0 && text[0] == '[' {
		return json.Unmarshal(text, &c.Words)
	}
	return json.Unmarshal(text, &c.Script)
}

// Duration is a time span that is written as a text such as 1m30s.
type Duration time.Duration

// Or returns the duration, or the given one if there is none.
func (d Duration) Or(other time.Duration) time.Duration { return cmp.Or(time.Duration(d), other) }

func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText writes it as Go does.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText reads a duration such as 30s, 5m or 1h30m. An empty text is none.
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(cmp.Or(string(text), "0"))
	if err != nil || parsed < 0 {
		return fmt.Errorf("%q is not a duration such as 30s, 5m or 1h30m", text)
	}
	*d = Duration(parsed)
	return nil
}
