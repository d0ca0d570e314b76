package report

import (
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/files"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// ProfileResult is the outcome of a profile beside the NixOS system.
type ProfileResult struct {
	Name string `json:"name"`
	// Kind is home-manager, darwin or custom. User is empty for the login user.
	Kind    string          `json:"kind"`
	User    string          `json:"user,omitempty"`
	Verdict verdict.Verdict `json:"verdict"`
	// Proved says what has shown a good verdict: "link and running generation", or for a custom profile only
	// "link and exit status" or "link".
	Proved string `json:"proved,omitempty"`
	// Wanted is the package.
	Wanted string `json:"wanted,omitempty"`
	// From and To are the profile before and after; To is nil if unknown.
	From host.Profile  `json:"from"`
	To   *host.Profile `json:"to,omitempty"`
}

// label is its name as --on takes it.
func (p ProfileResult) label(node string) string { return Printable(node + "." + p.Name) }

// generations says from which generation to which, such as "3 → 4".
func (p ProfileResult) generations() string {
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

// caveat keeps a good verdict of a custom profile from passing for more than it is.
func (p ProfileResult) caveat() string {
	if p.Kind != "custom" || p.Proved == "" {
		return ""
	}
	return "checked only " + p.Proved
}

// profileRows has a row for each profile of a result: its name, its verdict, and its generations.
func (s screen) profileRows(r Result) (rows [][]string) {
	for _, p := range r.Profiles {
		text := "generation " + p.generations()
		if caveat := p.caveat(); caveat != "" {
			text += "; " + caveat
		}
		rows = append(rows, []string{p.label(r.Node), s.verdict(p.Verdict), text})
	}
	return rows
}

// PlannedProfile is a profile that an apply would activate.
type PlannedProfile struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
	User string `json:"user,omitempty"`
	// Wanted is the package, and Generation its number in a rollback.
	Wanted     string `json:"wanted"`
	Generation int    `json:"generation,omitempty"`
	// Why says how the profile differs.
	Why string `json:"why"`
	// Packages and Copy are those of [Planned], for this profile.
	Packages *packages.Changes `json:"packages,omitempty"`
	Copy     *ToCopy           `json:"copy,omitempty"`
	// Files are the differences in its files and programs; nil if they were not compared.
	Files *files.Changes `json:"files,omitempty"`
}

// WantedProfile is the package that the map has for a profile.
type WantedProfile struct {
	Name    string `json:"name"`
	Package string `json:"package"`
}

// compared reports whether the host was compared with the map.
func (s Status) compared() bool { return s.Wanted != "" || len(s.WantedProfiles) > 0 }

// profileLines describe the profiles of a host in detail.
func profileLines(st Status) (lines []string) {
	for _, p := range st.Profiles {
		if p.Package != "" {
			lines = append(lines, fmt.Sprintf("profile %s: generation %d of %s: %s", p.Name, p.Generation, p.Link, p.Package))
		}
	}
	return lines
}
