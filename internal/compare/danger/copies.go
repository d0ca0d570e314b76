package danger

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file judges a copy of a folder by the files that the host has listed.

// Copy is a folder, and the place that should have its files.
type Copy struct{ From, To string }

// CopyFacts are the host's answer about a [Copy]. Names are relative to each folder, and that of a single file is empty.
type CopyFacts struct {
	// Original has the files of the old folder. IsSample says that it has more of them, and IsGone that it doesn't exist.
	Original         map[string]File
	IsSample, IsGone bool
	// Copied has the newest files of the new folder, and those with a name from Original, also below the old folder's own name.
	Copied map[string]File
}

// File is a regular file on the host.
type File struct {
	Size     int64
	Modified time.Time
}

// CopyState is what a [Copy] looks like.
type CopyState string

const (
	// unseen is for a copy about which the host has not answered, and unmounted for one on a file system that it can't look into.
	unseen    CopyState = ""
	unmounted CopyState = "unmounted"
	complete  CopyState = "complete"
	empty     CopyState = "empty"
	// nested is for a copy that lies one level too deep.
	nested CopyState = "nested"
	// outdated is for a copy in which every file is older than the newest one of the original.
	outdated CopyState = "outdated"
	// partial is for a copy that lacks much of the original.
	partial CopyState = "partial"
)

// State judges the copy of the folder from by its place and its age. [CopyFacts.Missing] says whether it is whole.
func (f CopyFacts) State(from string) CopyState {
	inner := path.Base(from)
	if len(f.Original) == 0 {
		switch {
		case f.IsSample:
			return unseen
		case f.IsGone && f.hasOnly(inner): // mv has put the folder into one that was there
			return nested
		}
		return complete
	}
	newest := slices.MaxFunc(f.namesThatCount(), func(a, b string) int { return f.Original[a].Modified.Compare(f.Original[b].Modified) })
	switch {
	case !f.has(newest) && f.has(path.Join(inner, newest)):
		return nested
	case !f.hasFileSince(f.Original[newest].Modified):
		return outdated
	}
	return complete
}

// Missing returns the files that the copy lacks or has only the beginning of, the largest first. It returns none unless they are
// much of the original: a database file, or a tenth of the files or of the bytes.
func (f CopyFacts) Missing() (missing []string) {
	var files, bytes, missingBytes int64
	names := f.namesThatCount()
	if slices.ContainsFunc(names, isLasting) {
		names = lists.Filter(names, isLasting)
	}
	for _, name := range names {
		size, copiedSize := f.Original[name].Size, f.Copied[name].Size
		files++
		bytes += size
		mayBeEdited := f.isSettings(name) && copiedSize > 0
		if !f.has(name) || (copiedSize < size && !mayBeEdited) {
			missing = append(missing, name)
			missingBytes += size - copiedSize
		}
	}
	lacksMany := int64(len(missing))*10 >= files || (missingBytes > 0 && missingBytes*10 >= bytes)
	lacksDatabase := slices.ContainsFunc(missing, func(name string) bool { return matchesAny(databaseNames, path.Base(name)) })
	if !lacksMany && !lacksDatabase {
		return nil
	}
	slices.SortStableFunc(missing, func(a, b string) int { return cmp.Compare(f.Original[b].Size, f.Original[a].Size) })
	return missing
}

// namesThatCount returns those of the original, without what the copy leaves out on purpose: transient files, and a single file
// of settings. A folder that has nothing else counts whole.
func (f CopyFacts) namesThatCount() []string {
	all := slices.Sorted(maps.Keys(f.Original))
	leftOut := lists.Filter(all, func(name string) bool { return !f.has(name) && isTransient(name) })
	settings := lists.Filter(all, func(name string) bool { return !f.has(name) && !isTransient(name) && f.isSettings(name) })
	if len(settings) == 1 {
		leftOut = append(leftOut, settings...)
	}
	if len(leftOut) == len(all) || !slices.ContainsFunc(all, isLasting) {
		return all
	}
	return lists.Without(all, leftOut)
}

// isSettings reports whether a file of the original is small, and named like one with settings.
func (f CopyFacts) isSettings(name string) bool {
	return f.Original[name].Size <= 64<<10 && matchesAny(settingsNames, path.Base(name))
}

func (f CopyFacts) hasOnlySettings() bool {
	names := slices.Collect(maps.Keys(f.Original))
	return len(names) == 1 && f.isSettings(names[0])
}

func (f CopyFacts) has(name string) bool {
	_, ok := f.Copied[name]
	return ok
}

// hasOnly reports whether the copy has files, and all of them in one subfolder.
func (f CopyFacts) hasOnly(subfolder string) bool {
	for name := range f.Copied {
		if !strings.HasPrefix(name, subfolder+"/") {
			return false
		}
	}
	return len(f.Copied) > 0
}

// hasFileSince reports whether a file of the copy is at least so new. tar keeps only whole seconds, and some file systems round.
func (f CopyFacts) hasFileSince(t time.Time) bool {
	for _, file := range f.Copied {
		if file.Modified.After(t.Add(-time.Millisecond)) || file.Modified.Equal(t.Truncate(time.Second)) {
			return true
		}
	}
	return false
}

var (
	databaseNames = []string{"*.db", "*.db3", "*.sqlite", "*.sqlite3"}
	settingsNames = []string{"*.conf", "*.cfg", "*.cnf", "*.ini", "*.toml", "*.yaml", "*.yml", "*.env", "*.properties", "config", "config.*", "settings.*"}
	// transientNames are those of locks, sockets, logs and caches, and of the folders that have them.
	transientNames = []string{
		"lock", "locks", "*[_.\\-]lock", "*.lck", "*.pid", "*.sock", "*.socket", "*-shm", "log", "logs", "*.log", "*.log.*",
		"cache", "caches", "*[_.\\-]cache", "cache[_.\\-]*", "__pycache__", "tmp", "temp", "*.tmp",
	}
)

// isTransient reports whether nobody would miss a file, by its name below the service's folder.
func isTransient(name string) bool {
	return slices.ContainsFunc(strings.Split(strings.ToLower(name), "/"), func(part string) bool { return matchesAny(transientNames, part) })
}

func isLasting(name string) bool { return !isTransient(name) }
