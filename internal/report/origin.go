package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Provenance says in a few words what a host runs and who brought it, such as "revision 1a2b3c4d, by Ann on 2026-11-06".
func (s Status) Provenance() string {
	what, who := s.Label, ""
	if i := slices.IndexFunc(s.Origins, func(o host.Origin) bool { return o.System == s.Running }); i >= 0 {
		o := s.Origins[i]
		if revision := shortRevision(o.Deployed.RevisionName()); revision != "" {
			what = "revision " + revision
		}
		on := func(t time.Time) string { return " on " + t.UTC().Format(time.DateOnly) }
		switch {
		case o.RolledBack != nil:
			who = "rollback by " + person(o.RolledBack.Deployer) + on(o.RolledBack.Time)
		case o.Deployed != nil:
			who = "by " + person(o.Deployed.Deployer) + on(o.Deployed.Time)
		case o.Foreign != nil:
			who = "by another tool" + on(*o.Foreign)
		}
	}
	return strings.TrimSuffix(cmp.Or(what, systemName(s.Running))+", "+who, ", ")
}

// person is the shortest name of a deployer.
func person(d host.Deployer) string { return cmp.Or(d.Author, d.User) }

// origins shows where the systems came from that an apply would replace, unless a warning does.
func (p *page) origins(n Planned) {
	if n.Now == nil {
		return
	}
	for _, o := range n.Now.Origins {
		if story := n.Now.Story(o); !strings.Contains(strings.Join(n.Warnings, "\n"), story) {
			p.line("origin", "%s", story)
		}
	}
}
