// Package peers knows how other tools that deploy NixOS name things, and what to write for
// deploy-ssh.
//
// Errors about unknown fields, flags and verbs use its table, and the migration guides print
// it. The names come from each tool's own documentation and source.
package peers

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Tool is the name of another tool, as the tool spells it.
type Tool string

const (
	Clan         Tool = "clan"
	Colmena      Tool = "colmena"
	DeployRS     Tool = "deploy-rs"
	Morph        Tool = "morph"
	Wire         Tool = "wire"
	NixosRebuild Tool = "nixos-rebuild"
	Nh           Tool = "nh"
)

// Kind is what a row is about.
type Kind string

const (
	// Field is a field or option of a tool's node map.
	Field Kind = "field"
	// SecretField is a field of a secret in that map.
	SecretField Kind = "field of a secret" // #nosec G101 -- the name of a kind
	// Flag is a flag of its command line; Theirs has no dashes.
	Flag Kind = "flag"
	// Verb is a word of its command line.
	Verb Kind = "verb"
	// Variable is an environment variable.
	Variable Kind = "variable"
)

// Translation says what becomes of a flag when a whole command is translated.
type Translation int

const (
	// ByHand means that only the user can translate the flag, so no command is offered.
	ByHand Translation = iota
	// Replace writes Ours, with the flag's value in place of the capitals at its end.
	Replace
	// Drop leaves the flag out. That is never right for one that narrows the hosts or makes a dry run.
	Drop
	// ByRule is for a flag whose meaning depends on the rest of the command.
	ByRule
)

// Row is one name of another tool.
type Row struct {
	Kind  Kind
	Tools []Tool
	// Theirs is the name; for a field only its last part, which is unique among fields.
	Theirs string
	// HasValue says that a value other than true or false follows a flag. How says what a translated command does with it.
	HasValue bool
	How      Translation
	// In is the place of a field in the other map, such as deployment; may be empty.
	In string
	// Ours is what to write instead: a field of a node such as ssh.user, a line of the map,
	// a flag, or a whole command. Empty if there is no equivalent.
	Ours string
	// Off is what to write for a flag with the value false; empty if that is our default.
	Off string
	// Note says how Ours differs, or why it is empty.
	Note string
	// Shared is set if deploy-ssh has the same name with its own meaning. Errors ignore such
	// rows.
	Shared bool
}

// Full is a field's name with its place.
func (r Row) Full() string {
	if r.In == "" {
		return r.Theirs
	}
	return r.In + "." + r.Theirs
}

// Names lists the tools for a sentence: "colmena, wire and morph".
func (r Row) Names() string {
	names := lists.Map(r.Tools, func(t Tool) string { return string(t) })
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1]
}

// IsCommand reports whether Ours is a whole command of deploy-ssh.
func (r Row) IsCommand() bool { return strings.HasPrefix(r.Ours, "deploy-ssh ") }

// Remedy ends an error about this row: it says what to write, or why there is no equivalent.
func (r Row) Remedy() string {
	switch {
	case r.How == Drop:
		return "leave it out: " + r.Note
	case r.Ours == "":
		return r.Note
	case r.Note == "":
		return "write " + r.Ours
	}
	return "write " + r.Ours + "; " + r.Note
}

// Find returns the row of a name, regardless of case, unless deploy-ssh has the same name.
func Find(kind Kind, name string) (Row, bool) {
	if r, found := Lookup(kind, name); found && !r.Shared {
		return r, true
	}
	return Row{}, false
}

// Lookup is [Find] for all names.
func Lookup(kind Kind, name string) (Row, bool) {
	for _, r := range table {
		if r.Kind == kind && strings.EqualFold(r.Theirs, name) {
			return r, true
		}
	}
	return Row{}, false
}

// Table returns all rows. The caller owns the slice.
func Table() []Row { return slices.Clone(table) }
