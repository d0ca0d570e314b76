package guests

import (
	"maps"
	"slices"
	"strings"
)

// Note is the inventory that a host has made before a switch or our restarts. It stays until a deployer has recorded what was lost.
type Note struct {
	// ID names its file.
	ID string
	// System is the one that the host was about to activate, and Previous the one that it ran.
	System, Previous string
	// After has the starts at the end of the switch or restarts; nil if the host has not got that far.
	Before, After *Inventory
}

// Notes are in the order in which the host has made them.
type Notes []Note

// With adds a line of say_guest_notes.
func (notes Notes) With(line string) Notes {
	if words := strings.Fields(line); len(words) == 4 && words[0] == "note" {
		return append(notes, Note{ID: words[1], System: words[2], Previous: words[3]})
	}
	if len(notes) == 0 {
		return notes
	}
	switch note := &notes[len(notes)-1]; {
	case line == "ended": // a second try of the switch adds another list
		note.After = (*Inventory)(nil).With("")
	case note.After != nil:
		note.After = note.After.With(line)
	default:
		note.Before = note.Before.With(line)
	}
	return notes
}

// Before returns the inventory of one note; nil if the host has none with this id.
func (notes Notes) Before(id string) *Inventory {
	for _, note := range notes {
		if note.ID == id {
			return note.Before
		}
	}
	return nil
}

// Lost returns those that the noted restart has left down, judged by a later list. Without one, it can't tell.
func (n Note) Lost(now *Inventory) []Guest {
	lost, _ := Reading{Before: n.withoutSurvivors(), Now: now}.Stopped()
	for i, g := range lost {
		// Much may have happened since, so only a later start than the noted one shows that it has been back.
		if noted, wasKept := n.Before.docker[g.Scope]; wasKept {
			lost[i].StartedAt = noted.StartedAt
		}
	}
	return now.StillDown(lost)
}

// withoutSurvivors returns the earlier inventory without the starts that have outlasted the switch, so that their later end means nothing.
func (n Note) withoutSurvivors() *Inventory {
	if n.Before == nil || n.After == nil {
		return n.Before
	}
	before := *n.Before
	before.runs = maps.Clone(before.runs)
	maps.DeleteFunc(before.runs, func(unit, start string) bool { return n.After.runs[unit] == start })
	return &before
}

// Distinct joins lists, and keeps the first entry for each container or guest.
func Distinct(all ...[]Guest) (distinct []Guest) {
	for _, g := range slices.Concat(all...) {
		if !g.IsIn(distinct) {
			distinct = append(distinct, g)
		}
	}
	return distinct
}

// IsIn reports whether a list has this container or guest, perhaps under another id.
func (g Guest) IsIn(all []Guest) bool {
	return slices.ContainsFunc(all, func(other Guest) bool {
		return other.Scope == g.Scope || (g.hasNameOf(other) && g.Engine() == other.Engine())
	})
}
