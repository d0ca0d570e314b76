package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// originTable shows who brought each running system; empty if no host remembers that.
func originTable(all []Status, width int) string {
	const minute = "2006-01-02 15:04"
	rows := [][]string{{"NODE", "REVISION", "SINCE (UTC)", "BY"}}
	for _, st := range all {
		i := slices.IndexFunc(st.Origins, func(o host.Origin) bool { return o.System == st.Running })
		if i < 0 {
			continue
		}
		o, revision := st.Origins[i], "-"
		if s := o.Deployed; s != nil && s.Revision != nil {
			if revision = Printable(fmt.Sprintf("%.8s", s.Revision.Commit)); s.Revision.Dirty {
				revision += "-dirty"
			}
		}
		switch {
		case o.RolledBack != nil:
			rows = append(rows, []string{st.Node, revision, o.RolledBack.Time.UTC().Format(minute), "rollback: " + Printable(o.RolledBack.Deployer.String())})
		case o.Deployed != nil:
			rows = append(rows, []string{st.Node, revision, o.Deployed.Time.UTC().Format(minute), Printable(o.Deployed.Deployer.String())})
		case o.Foreign != nil:
			rows = append(rows, []string{st.Node, revision, o.Foreign.UTC().Format(minute), "another tool"})
		}
	}
	if len(rows) == 1 {
		return ""
	}
	return "\n" + Table(rows, width)
}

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
