package deploy

import (
	"context"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
)

// send is [supply.sendOnce], repeated with another build host whenever the node's build host has died.
func (s *supply) send(ctx context.Context, p *job.Plan) record.Copied {
	var notes []string
	for {
		e := s.sendOnce(ctx, p)
		e.Notes = append(e.Notes, notes...)
		if e.Failure == nil || s.built == nil || s.built.Replace == nil || ctx.Err() != nil {
			return e
		}
		next, err := s.built.Replace(ctx)
		if err != nil {
			e.Notes = append(e.Notes, "no other build host could take over: "+err.Error())
		}
		if next == nil {
			return e
		}
		notes = append(notes, fmt.Sprintf("build host %s was lost, so %s built the system again", s.built.On.Name, next.Name))
		s.built.On = next
	}
}
