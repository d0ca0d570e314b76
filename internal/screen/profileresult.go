package screen

import (
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// profileLabel is its name as --on takes it.
func profileLabel(p report.ProfileResult, node string) string {
	return report.Printable(node + "." + p.Name)
}

// profileGenerations says from which generation to which, such as "3 → 4".
func profileGenerations(p report.ProfileResult) string {
	show := func(p *host.Profile) string {
		switch {
		case p == nil:
			return "?"
		case p.Generation == 0:
			return "none"
		}
		return fmt.Sprint(p.Generation)
	}
	if from, to := show(&p.From), show(p.To); from != to {
		return from + " → " + to
	}
	return show(p.To)
}

// profileCaveat keeps a good verdict of a custom profile from passing for more than it is.
func profileCaveat(p report.ProfileResult) string {
	if p.Kind != "custom" || p.Proved == "" {
		return ""
	}
	return "checked only " + p.Proved
}

// profileRows has a row for each profile of a result: its name, its verdict, and its generations.
func (s Layout) profileRows(r report.Result) (rows [][]string) {
	for _, p := range r.Profiles {
		text := "generation " + profileGenerations(p)
		if caveat := profileCaveat(p); caveat != "" {
			text += "; " + caveat
		}
		rows = append(rows, []string{profileLabel(p, r.Node), s.verdict(p.Verdict), text})
	}
	return rows
}

// wasCompared reports whether the host was compared with the map.
func wasCompared(s report.Status) bool { return s.Wanted != "" || len(s.WantedProfiles) > 0 }

// profileLines describe the profiles of a host in detail.
func profileLines(st report.Status) (lines []string) {
	for _, p := range st.Profiles {
		if p.Package != "" {
			lines = append(lines, fmt.Sprintf("profile %s: generation %d of %s: %s", p.Name, p.Generation, p.Link, p.Package))
		}
	}
	return lines
}
