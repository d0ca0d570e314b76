package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// onlyProfiles reports whether an apply would change profiles, and leave the NixOS system alone if there is one.
func onlyProfiles(n report.Planned) bool {
	// A diff has no actions.
	return len(n.Profiles) > 0 && (len(n.Actions) > 0 || n.Packages == nil) && (n.Wanted == "" || !slices.Contains(n.Actions, verdict.ActActivate) && !slices.Contains(n.Actions, verdict.ActBootEntry))
}

// profiles shows those that would be activated.
func (p *page) profiles(n report.Planned, verbose bool) {
	for _, one := range n.Profiles {
		title := fmt.Sprintf("%s (%s of %s)", one.Name, one.Kind, cmp.Or(one.User, n.User))
		if one.Generation > 0 {
			p.line("profile", "%s rolls back to generation %d", title, one.Generation)
		} else {
			p.line("profile", "%s %s", title, one.Why)
		}
		if one.Copy != nil && verbose {
			p.details(func() { p.line("  copy", "%s", copyWords(*one.Copy)) })
		}
		p.contents("  ", one.Packages, one.Files, verbose)
	}
}

// toCopy adds up what the system and the profiles lack. A path that several have counts for each.
func toCopy(n report.Planned) *report.ToCopy {
	sum := n.Copy
	for _, one := range n.Profiles {
		if c := one.Copy; c != nil {
			was := cmp.Or(sum, &report.ToCopy{})
			sum = &report.ToCopy{Missing: was.Missing + c.Missing, NarBytes: was.NarBytes + c.NarBytes, InCachesBytes: was.InCachesBytes + c.InCachesBytes}
		}
	}
	return sum
}
