// Package drift compares what belongs beside a node's system with what its host has: files, checks and secrets, by the
// module that wants them.
//
// It is pure.
package drift

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Part groups the steps and secrets of one module, or the node's own.
type Part struct {
	// Module is empty for the node's own steps and secrets.
	Module string `json:"module,omitempty"`
	Items  []Item `json:"items"`
}

// Item is a step or a secret, compared with the host.
type Item struct {
	// Step is the name of the step, if it is one.
	Step string `json:"step,omitempty"`
	// Secret is the name of the secret, if it is one.
	Secret string `json:"secret,omitempty"`
	// State is "same", "differs", "missing", "extra" for what is left over, or "unread" if nobody knows.
	State State `json:"state"`
	// Saw is what was found.
	Saw string `json:"saw,omitempty"`
	// File is the path of the file that it is about.
	File string `json:"file,omitempty"`
	// Changes are the fields that differ, from what the host has to what is wanted.
	Changes []match.Difference `json:"changes,omitempty"`
	// Diff is a unified diff from the file on the host to the one in the flake. Files that contain a
	// secret or aren't world-readable have none.
	Diff string `json:"diff,omitempty"`
	// ClosedBy is what brings it back: "apply", or "change" for the next apply that changes the system. It is empty if
	// nothing in the node map does.
	ClosedBy Closer `json:"closedBy,omitempty"`
}

// State is how an item compares.
type State string

const (
	Same    State = "same"
	Differs State = "differs"
	Missing State = "missing"
	Extra   State = "extra"
	Unread  State = "unread"
)

// Closer is what brings an item back.
type Closer string

const (
	Apply  Closer = "apply"
	Change Closer = "change"
)

// Lasting are the steps whose checks should always hold, in their order. A step before the activation that is undone, or
// whose file a later step changes, holds only while a deploy is under way: the host is out of the pool, or shows a maintenance page.
func Lasting(node nodemap.Node) []nodemap.Step {
	var all []nodemap.Step
	for i, step := range node.Before {
		later := slices.Concat(node.Before[i+1:], node.After)
		replaced := step.Put != nil && slices.ContainsFunc(later, func(s nodemap.Step) bool { return s.Put != nil && s.Put.Path == step.Put.Path })
		if steps.Checked(step) && step.Undo.IsZero() && !replaced {
			all = append(all, step)
		}
	}
	return append(all, slices.DeleteFunc(slices.Clone(node.After), func(s nodemap.Step) bool { return !steps.Checked(s) })...)
}

// Compare says how each lasting step and each secret of the node compares. There is a part for each module that has any, in
// their order, and then one for the node itself. seen has what is known of the steps, by name. A step whose guard doesn't
// hold is left out.
func Compare(node nodemap.Node, seen map[string]steps.Seen, secrets []host.Secret) []Part {
	parts := map[string][]Item{}
	modules := lists.Map(node.Modules, func(m nodemap.Module) string { return m.Name })
	add := func(module string, item Item) {
		if module != "" && !slices.Contains(modules, module) {
			modules = append(modules, module)
		}
		parts[module] = append(parts[module], item)
	}
	for _, step := range Lasting(node) {
		if s := seen[step.Name]; step.When == nil || !s.Skipped() {
			add(step.Module, compare(step, s, closer(node, step)))
		}
	}
	found := map[string]host.SecretState{}
	for _, s := range secrets {
		found[s.Name] = s.State
	}
	for _, name := range lists.Union(slices.Collect(maps.Keys(found)), slices.Collect(maps.Keys(node.Secrets))) {
		add(node.Secrets[name].Module, secret(name, found[name]))
	}
	var all []Part
	for _, module := range append(modules, "") {
		if items := parts[module]; len(items) > 0 {
			all = append(all, Part{module, items})
		}
	}
	return all
}

func closer(node nodemap.Node, step nodemap.Step) Closer {
	inAfter := slices.ContainsFunc(node.After, func(s nodemap.Step) bool { return s.Name == step.Name })
	switch {
	case !step.Acts():
		return ""
	case inAfter || step.Always:
		return Apply
	}
	return Change
}

// compare describes a step by what was asked about it. What has no answer is not in sync.
func compare(step nodemap.Step, seen steps.Seen, by Closer) Item {
	item := Item{Step: step.Name, State: Unread, ClosedBy: by}
	if step.Put != nil {
		item.File = step.Put.Path
	}
	check := seen.Check
	switch {
	case seen.Guard != nil && seen.Guard.Err != nil:
		item.Saw = "when " + seen.Guard.Err.Error()
	case check == nil:
		item.Saw = "it was not checked"
	case check.Err != nil:
		item.Saw = check.Err.Error()
	case check.Holds:
		return Item{Step: step.Name, State: Same, File: item.File}
	case step.Put != nil && step.Put.Absent:
		item.State = Extra
	case check.Missing:
		item.State, item.Saw = Missing, check.Saw
	default:
		item.State, item.Saw, item.Changes = Differs, check.Saw, check.Differs
	}
	return item
}

func secret(name string, state host.SecretState) Item {
	item := Item{Secret: name, State: Unread, Saw: "it was not checked on the host", ClosedBy: Apply}
	is := func(state State, saw string) Item {
		item.State, item.Saw = state, saw
		return item
	}
	switch state {
	case host.SecretSame:
		return Item{Secret: name, State: Same}
	case host.SecretChanged:
		return is(Differs, "another content")
	case host.SecretLate:
		return is(Differs, "another owner, group or mode")
	case host.SecretUnproven:
		return is(Differs, "unverified, left by a failed deploy")
	case host.SecretMissing:
		return is(Missing, "")
	case host.SecretExtra:
		return is(Extra, "")
	}
	return item
}

// String says how the item compares, such as "/etc/motd is missing". It follows the name.
func (i Item) String() string {
	subject := ""
	if i.File != "" {
		subject = i.File + " "
	}
	switch i.State {
	case Same:
		return "in sync"
	case Unread:
		return strings.TrimSuffix("no answer: "+i.Saw, ": ")
	case Extra:
		return subject + "is left over"
	case Missing:
		if i.File == "" && i.Saw != "" {
			return i.Saw
		}
		return subject + "is missing"
	}
	var changes []string
	for _, change := range i.Changes {
		if i.Diff == "" || change.From != steps.OtherContent {
			changes = append(changes, change.Change())
		}
	}
	what := strings.Join(changes, "; ")
	if len(i.Changes) == 0 {
		what = i.Saw
	}
	switch {
	case what == "" && i.File != "": // the diff says it
		return subject + "differs"
	case i.File != "" || i.Secret != "":
		return subject + "differs: " + what
	case len(i.Changes) > 0:
		return what
	case what == "":
		return "check fails"
	}
	return "check fails: " + what
}

// WithoutOutput leaves out what a step's check has printed, and the content of its file.
func (i Item) WithoutOutput() Item {
	if i.Step != "" {
		i.Saw, i.Diff = "", ""
	}
	if i.File == "" {
		i.Changes = nil
	}
	return i
}

// OtherContent reports whether it is a file with another content than the wanted one.
func (i Item) OtherContent() bool {
	return i.File != "" && slices.Contains(i.Changes, match.Difference{From: steps.OtherContent})
}

// Sentence names the item, too.
func (i Item) Sentence() string {
	kind, name := "step", i.Step
	if i.Secret != "" {
		kind, name = "secret", i.Secret
	}
	return fmt.Sprintf("the %s %q: %s", kind, name, i)
}

// Differing are the items of all parts that are not in sync.
func Differing(parts []Part) []Item {
	var all []Item
	for _, part := range parts {
		all = append(all, lists.Filter(part.Items, func(item Item) bool { return item.State != Same })...)
	}
	return all
}
