package hostkeys

import (
	"path/filepath"
	"slices"
	"strconv"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Places are the files where deploy-ssh saves the host keys that it trusted on first use.
type Places struct {
	// Write is the one file for new keys. Empty means that we can write none, which leaves ssh's
	// own file.
	Write string
	// Read are the other files that have keys of earlier runs.
	Read []string
	// Untrusted are files whose keys don't count, because we can't read them or others can
	// write to them. A key that we can read there stops the connection to its host.
	Untrusted []string
	// Index is the folder that remembers files beside keys, see [Places.Prepare].
	// It is empty when the state directory can't be written.
	Index string
	// Links are those in the index of each state directory.
	Links []Link
}

// Link remembers a file beside a key.
type Link struct{ Path, File string }

// All returns the files in which earlier runs or this one may save keys.
func (p Places) All() []string { return slices.Concat([]string{p.Write}, p.Read, p.Untrusted) }

// Origin is all that the places depend on.
type Origin struct {
	// KeyFile is the absolute path of the node's key file; empty when it names none.
	KeyFile string
	// StateHome is $XDG_STATE_HOME, Home is $HOME, and OwnHome the user's home by the password
	// file. The two homes differ under sudo.
	StateHome, Home, OwnHome string
	// Temp is $TMPDIR.
	Temp string
	// UID is the user's number.
	UID int
	// Remembered are files beside keys that earlier runs wrote to.
	Remembered []string
}

// FileState is what can be done with a file of saved keys.
type FileState int

const (
	// Absent: the file is not there, and we can't make it.
	Absent FileState = iota
	// Untrusted: the file is there, but we can't read it or others can write to it.
	Untrusted
	// ReadOnly: the file is there and can't be written.
	ReadOnly
	// Writable: the file is there and can be written.
	Writable
	// Free: the file is not there, and we can make it.
	Free
)

const (
	// besideKey is the file beside a node's key file.
	besideKey = "deploy-ssh.known_hosts"
	fileName  = "known_hosts"
	indexName = "known_hosts.d"
)

// states are the files in the user's state directory. It depends on variables that a
// shell sets and a timer doesn't, so there can be several.
func (o Origin) states() []string {
	return filesBelow("deploy-ssh", o.StateHome, under(o.Home, ".local/state"), under(o.OwnHome, ".local/state"))
}

// temporary are the files in temporary directories.
func (o Origin) temporary() []string {
	return filesBelow("deploy-ssh-"+strconv.Itoa(o.UID), o.Temp, "/tmp")
}

func filesBelow(folder string, bases ...string) []string {
	files := lists.Map(bases, func(base string) string { return under(base, folder, fileName) })
	return lists.Without(lists.Distinct(files), []string{""})
}

// under joins a path below base, which must be absolute; else it returns "".
func under(base string, elements ...string) string {
	if !filepath.IsAbs(base) {
		return ""
	}
	return filepath.Join(append([]string{base}, elements...)...)
}

// Choose decides which files are read and which one is written: the first that can be
// written of the one beside the key file, those in the state directory and those in a
// temporary directory. All others that are there are read, so that another place
// never makes a known host a new one.
func Choose(o Origin, inspect func(path string) FileState) Places {
	var p Places
	var beside []string
	if o.KeyFile != "" {
		beside = []string{filepath.Join(filepath.Dir(o.KeyFile), besideKey)}
	}
	candidates := slices.Concat(beside, o.states(), o.temporary())
	for _, path := range lists.Distinct(candidates, o.Remembered) {
		// Others can put what they like into a shared temporary directory.
		temporary := slices.Contains(o.temporary(), path)
		switch state := inspect(path); {
		case state == Untrusted && !temporary:
			p.Untrusted = append(p.Untrusted, path)
		case (state == Writable || state == Free) && p.Write == "" && slices.Contains(candidates, path):
			p.Write = path
		case state == Writable, state == ReadOnly:
			p.Read = append(p.Read, path)
		}
	}
	for _, path := range o.states() {
		if state := inspect(path); p.Index == "" && (state == Writable || state == Free) {
			p.Index = filepath.Join(filepath.Dir(path), indexName)
		}
	}
	return p
}
