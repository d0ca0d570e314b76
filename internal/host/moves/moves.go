// Package moves has what a host remembers about the work of moveData and postgresUpgrade. The scripts in nix/data write these
// records, and probe/moves.sh prints them.
package moves

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// Records are those of one host.
type Records struct {
	Copies []Copy
	Stops  []Stop
}

// Copy is the receipt for a copy of a service's data, which outlasts a reboot.
type Copy struct {
	// Module is the name of the module's use that has made it.
	Module string
	// From and To are the old and the new folder. Both are empty once the copy has been moved aside.
	From, To string
	// Source and Target are the same folders without links.
	Source, Target string
	Services       []string
	Time           time.Time
	// OldSystem ran when the copy was made, and NewSystem was to follow.
	OldSystem, NewSystem string
	// IsNamed says that the units of NewSystem name To, so that those of other systems tell which folder they use.
	IsNamed bool
	// Postgres is the new major version if the copy is an upgraded cluster, and otherwise empty.
	Postgres string
	// Leftovers are the parts of the old cluster that the new one lacks.
	Leftovers []Leftover

	// The rest is known only from a [Survey].

	// Asides are the folders of earlier copies that something had written to.
	Asides []string
	// OldWrite and NewWrite are what has happened in From and in To since the copy.
	OldWrite, NewWrite Write
	// IsOneFolder says that a mount or a link now leads from one to the other.
	IsOneFolder bool
}

// Leftover is a file or folder that pg_upgrade doesn't bring along.
type Leftover struct {
	Kind LeftoverKind
	Path string
}

// LeftoverKind says what a [Leftover] is for.
type LeftoverKind string

// The kinds of a [Leftover].
const (
	Settings    LeftoverKind = "settings"
	Certificate LeftoverKind = "certificate"
	WAL         LeftoverKind = "wal"
)

// Write is the host's answer about a folder. The zero value is for a folder that it has not searched to the end.
type Write struct {
	// File is one that was written there.
	File string
	// None says that there is no such file, also because the folder is gone, or is the other one under a second name.
	None bool
}

// Stop is a set of units that a module has stopped for a copy, and keeps from starting. A reboot ends it.
type Stop struct {
	// Module names it, and Token changes whenever the module's step runs again.
	Module, Token string
	// Units are those that ran before.
	Units []string
	// OldSystem ran when they were stopped.
	OldSystem string
}

// With adds a line of probe/moves.sh. It skips what it doesn't know, because a crash can tear a record, and a newer library
// may write more.
func (r Records) With(line string) Records {
	kind, rest, _ := strings.Cut(line, " ")
	key, value, _ := strings.Cut(rest, " ")
	switch {
	case kind == "copy" && key == "":
		r.Copies = append(slices.Clone(r.Copies), Copy{})
	case kind == "stop" && key == "module":
		r.Stops = append(slices.Clone(r.Stops), Stop{Module: value})
	case kind == "copy" && len(r.Copies) > 0:
		r.Copies = slices.Clone(r.Copies)
		r.Copies[len(r.Copies)-1].set(key, value)
	case kind == "stop" && len(r.Stops) > 0:
		r.Stops = slices.Clone(r.Stops)
		r.Stops[len(r.Stops)-1].set(key, value)
	}
	return r
}

func (c *Copy) set(key, value string) {
	switch key {
	case "module":
		c.Module = value
	case "from":
		c.From = value
	case "to":
		c.To = value
	case "source":
		c.Source = value
	case "target":
		c.Target = value
	case "time":
		nanoseconds, _ := strconv.ParseInt(value, 10, 64)
		c.Time = time.Unix(0, nanoseconds)
	case "one-folder":
		c.IsOneFolder = true
	case "services":
		c.Services = strings.Fields(value)
	case "system":
		c.OldSystem = value
	case "new-system":
		c.NewSystem = value
	case "named":
		c.IsNamed = true
	case "postgres":
		c.Postgres = value
	case "leftover":
		kind, path, _ := strings.Cut(value, " ")
		c.Leftovers = append(c.Leftovers, Leftover{LeftoverKind(kind), path})
	case "kept-aside":
		c.Asides = append(c.Asides, value)
	case "old-write":
		c.OldWrite = Write{File: value, None: value == ""}
	case "new-write":
		c.NewWrite = Write{File: value, None: value == ""}
	}
}

func (s *Stop) set(key, value string) {
	switch key {
	case "token":
		s.Token = value
	case "system":
		s.OldSystem = value
	case "unit":
		if !slices.Contains(s.Units, value) {
			s.Units = append(s.Units, value)
		}
	}
}

// InPlace returns the copies that are still in their new folders.
func (r Records) InPlace() []Copy {
	return slices.DeleteFunc(slices.Clone(r.Copies), func(c Copy) bool { return c.From == "" || c.To == "" })
}

// Survey reads the answer of probe/askmoves.sh, which also says where something has been written.
func Survey(answer string) (r Records) {
	for line := range strings.Lines(answer) {
		if fact, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "move "); ok {
			r = r.With(fact)
		}
	}
	return r
}
