package job

import (
	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
)

// This file has what the search for dangers needs to know about the job and the host's past.

// SkipsDangers reports whether a rollback goes ahead without a search. Only the flag says so: a map that accepts an unchecked
// system in deploys must not take that protection from every rollback.
func (j *Job) SkipsDangers() bool {
	return !j.Policy.HeedsEveryDanger && j.Deploy.Accepts(danger.Unchecked, j.Node.Name)
}

// BeforeFailure returns the last good system if the deploy of the running one has failed; otherwise it is empty.
func (p *Plan) BeforeFailure() string {
	a := p.Assessment
	hasFailed := a.Failure != nil || a.StillFails || len(p.ReplacedFailures()) > 0
	if !hasFailed || a.LastGood == p.Host.Running {
		return ""
	}
	return a.LastGood
}

// RememberedDowngrades returns those that the host has recorded for the target of a move, after a failed deploy or a test.
func (p *Plan) RememberedDowngrades(move upgrades.Move) []string {
	if p.Host.Failure == nil {
		return nil
	}
	return p.Host.Failure.Downgrades[p.Host.BaseOf(move.To)]
}
