package record

import (
	"github.com/deploy-ssh/deploy-ssh/internal/decide/freeze"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// FreezeChecked is the last look for a freeze, right before the first change of a deploy that obeys one.
type FreezeChecked struct{ Freeze *host.Freeze }

func (e FreezeChecked) update(k *job.Known) {
	k.Host.Freeze = e.Freeze
	k.PassedFreeze = e.Freeze == nil
}

func (e FreezeChecked) assess(*Record) finding { return finding{end: freeze.RefusalBy(e.Freeze)} }

// FreezeSet is the work of the verb freeze. Wanted is nil for --lift, and Host is the reading afterwards.
type FreezeSet struct {
	Wanted  *host.Freeze
	Host    host.Host
	Failure *cause.Failure
}

func (e FreezeSet) assess(r *Record) (f finding) {
	has, isRoot := e.Host.Freeze, e.Host.UID == 0
	switch why := e.Failure; {
	case why != nil && (why.Interrupted || why.Connection):
		return ends(verdict.Unknown, why.Text)
	case why != nil:
		return Failed{why}.assess(r)
	case e.Wanted == nil && has != nil && !isRoot:
		return ends(verdict.ElevationRefused, "only root can lift this freeze, so pass --sudo; the host was "+has.String())
	case e.Wanted == nil && has != nil:
		return ends(verdict.Superseded, "the host has a freeze again; it was "+has.String())
	case e.Wanted == nil:
		return f
	case has == nil:
		return ends(verdict.Superseded, "the freeze was written, but the host no longer has it")
	case e.Wanted.Reason != has.Reason:
		f.note("the host has not kept your reason; its disk may be full, or it has another freeze that you can't replace")
	}
	if !isRoot {
		f.note("without root, a freeze only stops the deploys that run as the same user")
	}
	if hold := e.Host.Hold; hold != nil {
		f.note(hold.String() + " is under way; if it has begun to change the host, it will finish")
	}
	return f
}

// freezeToOffer is the reason for the freeze that the result of a successful rollback offers; empty if it offers none.
func (r Outcome) freezeToOffer() string {
	p, v := r.plan, r.End().Verdict
	hasRolledBack := p.Rollback != nil && (v == verdict.Switched || v == verdict.Updated)
	if !hasRolledBack || p.Host.Freeze != nil || r.Last().Freeze != nil {
		return ""
	}
	for _, o := range p.Host.Origins {
		isLeft := o.System == p.Host.Running && o.System != p.ToRun()
		if revision := o.Deployed.RevisionName(); isLeft && revision != "" {
			return "rolled back from " + report.ShortRevision(revision)
		}
	}
	return "rolled back"
}
