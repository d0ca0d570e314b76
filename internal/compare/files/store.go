package files

import (
	"cmp"
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// System is one of the two systems or profiles that are compared.
type System struct {
	Store    Store
	Toplevel string
	// Base is the system that has Toplevel as a specialisation; otherwise empty or the same. Closure is that of the base.
	Base string
	// Label is its nixos-version.
	Label string
	// Closure has its store paths. Nothing else counts as a file of it: a builder can make a link to anything.
	Closure []string
	// Sizes has the unpacked sizes of the store paths, at least of those that the other system lacks.
	Sizes storepath.Sizes
	// Switch has its units. Without them, a comparison predicts nothing.
	Switch units.System
}

func (s System) base() string { return cmp.Or(s.Base, s.Toplevel) }

// Limits of what a [Store] reads.
const (
	// MostText is the size of the largest file that is compared line by line, and MostTexts that of all texts of one answer.
	MostText  = 128 << 10
	MostTexts = 8 << 20
	// MostBundle is the size of the largest bundle of certificates that is compared.
	MostBundle = 2 << 20
	// NoText asks only for digests, even of empty files.
	NoText = -1
	// MostDigested is the size of the largest file that is read at all, and MostDigests that of all such files of one answer.
	MostDigested = 64 << 20
	MostDigests  = 256 << 20
	// MostEntries bounds the listing of one folder, and MostListed all listings of one answer.
	MostEntries = 20_000
	MostListed  = 80_000
)

// Store reads in a Nix store. Each call is one exchange, and has one answer for each question. It reads no file outside of
// the store, wherever a link leads.
type Store interface {
	// List follows no link.
	List(context.Context, []Folder) ([]Listing, error)
	// Read follows links. Of files larger than mostText it returns only digests.
	Read(ctx context.Context, paths []string, mostText int64) ([]Content, error)
}

// Folder asks for a path and all that is below it. The path may also be a file or a link.
type Folder struct {
	Path string
	// Small says that it is a store path too small to have many entries, so it needs no limit of its own.
	Small bool
	// Closed are the paths of subfolders whose entries are not wanted. A small folder has none.
	Closed []string
}

// Listing has the entries of a [Folder], with the folder itself. It is empty if that is missing or exceeds a limit.
type Listing []Entry

// Entry is a file, a link or a folder.
type Entry struct {
	Path string
	// Link is the text of a link; empty for others.
	Link       string
	Folder     bool
	Executable bool
	// Size is that of a file.
	Size int64
}

// Content is what a path leads to.
type Content struct {
	// Real is the path without links; empty if it is neither a folder nor a world-readable file in the store.
	Real   string
	Folder bool
	Size   int64
	// Whole is set if Text is its content. Otherwise Digest is its SHA-256, or empty if that exceeds a limit.
	Whole  bool
	Text   string
	Digest string
}
