package host

import (
	"errors"
	"fmt"
	"slices"
)

// GenerationDetails are what only the verb generations reads of a generation. Each is empty if the host doesn't know it.
type GenerationDetails struct {
	// Kernel is the version of its kernel, and Revision its system.configurationRevision.
	Kernel, Revision string
	// Deployed is the last deploy of its system. Foreign says that another tool has installed it.
	Deployed *Stamp
	Foreign  bool
	// Gone says that the store no longer has its system. Every reading of the generations has this.
	Gone bool
}

// detail reads a line about the generation of the line before.
func detail(keep func(*GenerationDetails, string)) parser {
	return many(func(h *Host, value string) error {
		if len(h.Generations) == 0 {
			return errors.New("belongs to no generation")
		}
		keep(&h.Generations[len(h.Generations)-1].Details, value)
		return nil
	})
}

// RevisionName is the commit of a deploy as Nix names it, with "-dirty" if files differed; empty without one.
func (s *Stamp) RevisionName() string {
	switch {
	case s == nil || s.Revision == nil:
		return ""
	case s.Revision.Dirty:
		return s.Revision.Commit + "-dirty"
	}
	return s.Revision.Commit
}

// NameOf names a system that the host doesn't run by its newest generation.
func (h Host) NameOf(system string) string {
	for _, g := range slices.Backward(h.Generations) {
		if g.System == system && system != h.Running {
			return fmt.Sprint("generation ", g.Number)
		}
	}
	return "another system"
}
