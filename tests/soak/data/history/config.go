package history

import (
	"fmt"
	"slices"
)

// Line says what a commit has for one move.
type Line string

const (
	NoLine Line = "none"
	// PartialLine is a moveData that names the service, but not its worker.
	PartialLine  Line = "partial"
	CompleteLine Line = "complete"
)

// Config is what the flake says at one commit.
type Config struct {
	// Lines has one entry for each move. The service uses the folder after the last of them.
	Lines []Line
	// Major is the version of the service.
	Major int
	// Edits counts the changes that leave the service alone, and Tunings those that restart it.
	Edits, Tunings int
	// Broken adds an unrelated unit that fails.
	Broken bool

	// revertible has the moves and upgrades, oldest first.
	revertible []Action
}

// First is the configuration that the host runs when the history begins.
func (History) First() Config { return Config{Major: 1} }

// Folder is the service's place in [History.Folders].
func (c Config) Folder() int { return len(c.Lines) }

// Label names the system. As in real life, a revert can bring back the very same system.
func (c Config) Label() string {
	label := fmt.Sprintf("folder%d-major%d-edit%d-tune%d", c.Folder(), c.Major, c.Edits, c.Tunings)
	if c.Broken {
		label += "-broken"
	}
	return label
}

// After returns the configuration after a commit. A revert undoes the newest move or upgrade, together with its line.
func (c Config) After(commit Action) Config {
	c.Lines = slices.Clone(c.Lines)
	c.revertible = slices.Clone(c.revertible)
	switch commit {
	case Edit:
		c.Edits++
	case Tune:
		c.Tunings++
	case Break:
		c.Broken = true
	case Fix:
		c.Broken = false
	case Move, Bare, Partial:
		lines := map[Action]Line{Move: CompleteLine, Bare: NoLine, Partial: PartialLine}
		c.Lines = append(c.Lines, lines[commit])
		c.revertible = append(c.revertible, Move)
	case AddLine:
		c.Lines[len(c.Lines)-1] = CompleteLine
	case Upgrade:
		c.Major++
		c.revertible = append(c.revertible, Upgrade)
	case Revert:
		last := len(c.revertible) - 1
		if c.revertible[last] == Move {
			c.Lines = c.Lines[:len(c.Lines)-1]
		} else {
			c.Major--
		}
		c.revertible = c.revertible[:last]
	}
	return c
}

// lacksLine reports whether the newest move has no complete line.
func (c Config) lacksLine() bool { return len(c.Lines) > 0 && c.Lines[len(c.Lines)-1] != CompleteLine }

// allows reports whether a commit can follow a configuration.
func (h History) allows(c Config, commit Action) bool {
	canMove := c.Folder()+1 < len(h.Folders()) && !c.lacksLine()
	switch commit {
	case Move, Bare:
		return canMove
	case Partial:
		return canMove && h.Has(Worker)
	case AddLine:
		return c.lacksLine()
	case Upgrade:
		return !h.Has(Postgres)
	case Break:
		return !c.Broken
	case Fix:
		return c.Broken
	case Revert:
		return len(c.revertible) > 0
	}
	return true
}
