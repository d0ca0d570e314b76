package record

import (
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// RollbackByName returns what commands that name the node must select, to do all that its rollback would have done.
func RollbackByName(p *job.Plan) (parts []advice.Part) {
	switch {
	case p.Rollback.UndoesRun():
		return []advice.Part{{Selector: p.UndoSelector()}}
	case p.Rollback.ToCommit():
		return []advice.Part{{Selector: p.Node.PartialSelector()}}
	}
	// Without those flags, no name selects both the system and a profile.
	if generation := p.Destination.Generation; generation > 0 {
		parts = append(parts, advice.Part{Chosen: generation})
	}
	for _, t := range p.Targets {
		if t.Chosen > 0 {
			parts = append(parts, advice.Part{Selector: nodemap.SelectorOf(p.Node.Name, t.Name).Text, Chosen: t.Chosen})
		}
	}
	if len(parts) == 0 {
		return []advice.Part{{Selector: p.Node.PartialSelector()}}
	}
	return parts
}
