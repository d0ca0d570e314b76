package fleet

import (
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/checkout"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Source says who deploys, and what the systems were made from.
type Source struct {
	Deployer host.Deployer
	Checkout *checkout.Checkout
	// Revisions are by node. A system that was given as a store path has none.
	Revisions map[string]*host.Revision
}

// stamp is what the host remembers of this deploy.
func (d *deployment) stamp() string {
	source := d.fleet.Source
	if source == nil || d.upToDate() != "" { // --keep and --install-bootloader alone bring no system
		return ""
	}
	s := host.Stamp{Deployer: source.Deployer, Node: d.node.Name, Time: time.Now().UTC().Truncate(time.Second)}
	if d.fleet.Rollback == nil {
		s.Revision = source.Revisions[d.node.Name]
	} else if s.Left = []string{d.host.Running}; d.host.Profile != d.host.Running {
		s.Left = append(s.Left, d.host.Profile)
	}
	return s.Line()
}

// guard ends a deploy that would undo somebody else's work. A rollback is meant to, and is often urgent.
func (d *deployment) guard() (o outcome) {
	source := d.fleet.Source
	if source == nil || d.fleet.Rollback != nil || !d.activates() && !d.boots() || d.upToDate() != "" {
		return o
	}
	// A plan has decided for the host as it was, and one that has changed since is stale.
	planned, applied := d.fleet.Planned[d.node.Name]
	allowed := d.settings().Overwrites() || applied && planned.Verdict == ""
	ours := source.Revisions[d.node.Name]
	for _, theirs := range d.host.Origins {
		if !d.boots() && theirs.System == d.host.Profile && theirs.System != d.host.Running {
			continue
		}
		if d.host.BaseOf(theirs.System) == d.node.Toplevel.String() { // a specialisation of the same work
			continue
		}
		refuse, why := verdict.Undoes(verdict.Replacement{
			Theirs: theirs, InStore: built(theirs.System), We: source.Deployer, Wanted: d.node.Toplevel.String(),
			Revision: ours, Ancestry: source.Checkout.Ancestry(d.lifetime, ours, theirs.Deployed),
		})
		switch story := d.host.Story(theirs) + "; " + why; {
		case refuse && !allowed:
			return end(verdict.Refused, story).because(cause.Cause{Kind: cause.OthersWork, Subject: source.Checkout.Dir})
		case refuse:
			o.notes = append(o.notes, "overwriting: "+story)
		case why != "":
			o.notes = append(o.notes, story)
		}
	}
	return o
}
