// Package files accounts for all store paths that differ between two systems or profiles, and describes the differences as
// files, users, programs and kernel parameters. It is pure: a [Store] reads for it.
package files

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/textdiff"
)

// Changes are the differences between the files of two systems.
type Changes struct {
	// Changed are the files that are added, removed or changed: first those of the configuration, then those of packages.
	Changed []Change `json:"changed"`
	// Rehashed names the files in /etc and the units that differ only in store paths: in hashes, in the versions of packages
	// that change, or in the version of the system.
	Rehashed []string `json:"rehashed"`
	// Disrupted are the units of sshd and the network that an activation would restart, reload or stop, if they run.
	Disrupted []Disruption `json:"disrupted,omitempty"`
	// Nested are the specialisations, containers and other systems inside this one that differ.
	Nested []Nested `json:"nested,omitempty"`
	// Items are the users, groups, kernel parameters, programs and certificates that change.
	Items []Item `json:"items,omitempty"`
	// Uncompared are the files and folders that may have changed, but were not compared.
	Uncompared []Uncompared `json:"uncompared,omitempty"`
	// Rebuilt counts the new store paths, other than packages, that differ only in the store paths that they refer to.
	Rebuilt int `json:"rebuilt,omitempty"`
}

// Item is a change in the terms of a configuration.
type Item struct {
	// Kind is "user", "group", "kernel-parameter", "certificate" for one in a bundle, "program" for one in the PATH, or "package"
	// for one that is installed without a program.
	Kind ItemKind `json:"kind"`
	Name string   `json:"name"`
	// Scope names the nested system that it belongs to; empty for the host's.
	Scope string `json:"scope,omitempty"`
	// State is "added", "removed" or "changed".
	State State `json:"state"`
	// Details say what changes, or whose PATH it is. They never contain a password.
	Details []string `json:"details,omitempty"`
}

// ItemKind is what an [Item] is.
type ItemKind string

const (
	User            ItemKind = "user"
	Group           ItemKind = "group"
	KernelParameter ItemKind = "kernel-parameter"
	Command         ItemKind = "program"
	Installed       ItemKind = "package"
	Certificate     ItemKind = "certificate"
)

// Uncompared is a file or a folder whose store path differs, and whose content is unknown.
type Uncompared struct {
	Name string `json:"name"`
	Path string `json:"path"`
	// Scope names the nested system that it belongs to; empty for the host's.
	Scope string `json:"scope,omitempty"`
	// UsedBy names the units and files that refer to it.
	UsedBy []string `json:"usedBy,omitempty"`
	// Reason names the limit that it exceeds.
	Reason string `json:"reason"`
}

// Change is a file that differs.
type Change struct {
	// Name is what people call it: a path in /etc, a unit, or the name of a file in the store.
	Name string `json:"name"`
	// Path is where it is.
	Path string `json:"path"`
	// Scope names the nested system that it belongs to, such as "container box"; empty for the host's.
	Scope string `json:"scope,omitempty"`
	// Kind is "etc", "unit", "activation", "program" for one in the PATH, "home" for a file of home-manager, "system" for
	// another file at the top of the system, "store" for any other file in the store, or "put" for the file of a step.
	Kind Kind `json:"kind"`
	// State is "added", "removed" or "changed".
	State State `json:"state"`
	// UsedBy names the units and files that refer to it in the store, or the step that puts it.
	UsedBy []string `json:"usedBy,omitempty"`
	// Package names the package that brings it; empty if the configuration does.
	Package string `json:"package,omitempty"`
	// Folder is the name of the folder that it is in, if the configuration refers to that as a whole.
	Folder string `json:"folder,omitempty"`
	// More is set if this entry only counts further changed files, which are too many to name.
	More int `json:"more,omitempty"`
	// Summarized is set if an item or another file already says what changes in this one.
	Summarized bool `json:"summarized,omitempty"`
	// Note says what differs beside its text, such as its mode.
	Note string `json:"note,omitempty"`
	// Withheld says why it has no diff: "private" if not everybody on the host can read it, "secret", "encrypted", "large",
	// "binary", "source" for a Nix file or a flake's source, "folder" for a file among too many others,
	// "trigger" for a restart trigger, or "unread".
	Withheld Withheld `json:"withheld,omitempty"`
	// Added and Removed count the lines of its diff.
	Added   int `json:"added"`
	Removed int `json:"removed"`
	// Diff is a unified diff, without the hashes of store paths. Only plan --json --diff has it.
	Diff string `json:"diff,omitempty"`
	// Unified is the diff in memory. No encoder writes it, so it gets into no plan file and no report.
	Unified string `json:"-"`
	// Rest is a digest of the lines that a long diff has lost.
	Rest string `json:"-"`
}

// Kind is where a file belongs.
type Kind string

const (
	Etc        Kind = "etc"
	Unit       Kind = "unit"
	Activation Kind = "activation"
	Referred   Kind = "store"
	Put        Kind = "put"
	Program    Kind = "program"
	Home       Kind = "home"
	Top        Kind = "system"
)

// State is what becomes of a file.
type State string

const (
	Added   State = "added"
	Removed State = "removed"
	Changed State = "changed"
	// Rebuilt is only for a [Nested] system.
	Rebuilt State = "rebuilt"
)

// Withheld is why the text of a file is not shown.
type Withheld string

const (
	Private   Withheld = "private"
	Secret    Withheld = "secret"
	Large     Withheld = "large"
	Binary    Withheld = "binary"
	ManyFiles Withheld = "folder"
	Unread    Withheld = "unread"
	Encrypted Withheld = "encrypted"
	Trigger   Withheld = "trigger"
	Source    Withheld = "source"
)

// Compare adds how the two texts of a file differ.
func (c *Change) Compare(before, after string) {
	if encrypted(before) || encrypted(after) {
		c.Withheld = Encrypted
		if c.State == Changed {
			c.addNote(changedKeys(before, after))
		}
		return
	}
	if !textdiff.IsText(before) || !textdiff.IsText(after) {
		c.Withheld = Binary
		return
	}
	if a, b := unfolded(before), unfolded(after); a != b {
		before, after = a, b
	}
	title := strings.ReplaceAll(c.Name, "\n", `\n`)
	from, to := title, title
	switch c.State {
	case Added:
		from = "/dev/null"
	case Removed:
		to = "/dev/null"
	}
	d := textdiff.Unified(from, to, before, after)
	if c.Unified, c.Rest, c.Added, c.Removed = d.Text, d.Rest, d.Added, d.Removed; d.Text == "" && before != after {
		c.Withheld = Secret
	}
}

func (c *Change) addNote(note string) {
	if c.Note != "" && note != "" {
		c.Note += "; "
	}
	c.Note += note
}

// Withhold removes all that shows the content of the file.
func (c *Change) Withhold(why Withheld) {
	c.Withheld, c.Unified, c.Rest, c.Added, c.Removed, c.Note = why, "", "", 0, 0, ""
}
