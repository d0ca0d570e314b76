package report

import (
	"cmp"
	"fmt"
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
		if revision := ShortRevision(o.Deployed.RevisionName()); revision != "" {
			what = "revision " + revision
		}
		on := func(t time.Time) string { return " on " + t.UTC().Format(time.DateOnly) }
		switch {
		case o.RolledBack != nil:
			who = "rollback by " + o.RolledBack.Person() + on(o.RolledBack.Time)
		case o.Deployed != nil:
			who = "by " + o.Deployed.Person() + on(o.Deployed.Time)
		case o.Foreign != nil:
			who = "by another tool" + on(*o.Foreign)
		}
	}
	return strings.TrimSuffix(cmp.Or(what, SystemName(s.Running))+", "+who, ", ")
}

// ShouldRun names the specialisation that the host should run, or its base; empty if it does.
func (s Status) ShouldRun() string {
	switch {
	case s.Wanted == "" || s.WantedSpecialisation == s.Specialisation:
		return ""
	case s.WantedSpecialisation == "":
		return "should run the base system"
	}
	return fmt.Sprintf("should run the specialisation %q", s.WantedSpecialisation)
}
