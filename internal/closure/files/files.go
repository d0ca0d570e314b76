// Package files compares the files of two NixOS systems: /etc, the units, the activation script, and the configuration
// files in the store that these refer to. It is pure: a [Store] reads for it.
package files

import (
	"context"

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
}

// Change is a file that differs.
type Change struct {
	// Name is what people call it: a path in /etc, a unit, or the name of a file in the store.
	Name string `json:"name"`
	// Path is where it is.
	Path string `json:"path"`
	// Kind is "etc", "unit", "activation", "store" for a file that one of these refers to, or "put" for the file of a step.
	Kind Kind `json:"kind"`
	// State is "added", "removed" or "changed".
	State State `json:"state"`
	// UsedBy names the units and files that refer to it in the store, or the step that puts it.
	UsedBy []string `json:"usedBy,omitempty"`
	// Package names the package that brings it; empty if the configuration does.
	Package string `json:"package,omitempty"`
	// Note says what differs beside its text, such as its mode.
	Note string `json:"note,omitempty"`
	// Withheld says why it has no diff: "private" if not everybody on the host can read it, "secret", "large", "binary",
	// "folder" for a folder with too many files, or "unread".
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
)

// State is what becomes of a file.
type State string

const (
	Added   State = "added"
	Removed State = "removed"
	Changed State = "changed"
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
)

// Compare adds how the two texts of a file differ.
func (c *Change) Compare(before, after string) {
	if !textdiff.IsText(before) || !textdiff.IsText(after) {
		c.Withheld = Binary
		return
	}
	from, to := c.Name, c.Name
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

// Limits of what a [Store] reads.
const (
	// MostText is the size of the largest file that is compared line by line, and MostTexts that of all texts of one answer.
	MostText  = 128 << 10
	MostTexts = 8 << 20
	// MostDigested is the size of the largest file that is read at all.
	MostDigested = 64 << 20
)

// Store reads in a Nix store. Each call is one exchange, and has one answer for each question. It lists no folder and reads no
// file outside of the store, wherever a link leads.
type Store interface {
	List(context.Context, []Folder) ([]Listing, error)
	Read(ctx context.Context, paths []string) ([]Content, error)
}

// Folder asks for the files and links below a path.
type Folder struct {
	Path string
	// Unless is a real path whose entries are known.
	Unless string
	// Most bounds the entries.
	Most int
}

// Listing is the content of a folder.
type Listing struct {
	// Real is its path without links; empty if it is no folder in the store.
	Real string
	// Entries has one more than was asked for if there are too many.
	Entries []Entry
}

// Entry is a file or a link, at any depth.
type Entry struct {
	// Name is its path below the folder.
	Name string
	// Link is the text of a link; empty for a file.
	Link string
	// Folder is set for a link that names a folder by its store path.
	Folder bool
}

// Content is what a file has in it.
type Content struct {
	// Real is its path without links; empty if it is no regular file in the store.
	Real string
	Size int64
	// Whole is set if Text is its content. Otherwise Digest is its SHA-256, or empty if it is too large for that.
	Whole  bool
	Text   string
	Digest string
}
