package hosttest

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// profileTruth is what a result can be right or wrong about in a profile; see [Profile].
type profileTruth struct {
	generation     int
	linked, active string
}

func (p profileTruth) has(pkg string) bool { return pkg != "" && p.linked == pkg && p.active == pkg }

func (m *Machine) profileTruths() map[string]profileTruth {
	all := map[string]profileTruth{}
	for name, p := range m.Profiles {
		if truth := (profileTruth{p.generation, p.linked(), p.Active}); truth != (profileTruth{}) {
			all[name] = truth
		}
	}
	return all
}

func (s Snapshot) hasRivalProfile() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.profiles)), func(p profileTruth) bool { return p.linked == RivalPackage })
}

// deliveredProfiles notes that a reading of these profiles has reached the deployer.
func (m *Node) deliveredProfiles(ctx context.Context, reading int, calls []profileCall) {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	if reading < 0 || ctx.Err() != nil {
		return
	}
	if m.profileReadings == nil {
		m.profileReadings = map[string][]int{}
	}
	for _, c := range calls {
		m.profileReadings[c.name] = append(m.profileReadings[c.name], reading)
	}
}

// profileIs reports whether a profile is so in the end, or was so before it changed by itself after its last reading.
func (h hearing) profileIs(name string, so func(profileTruth) bool) bool {
	last := slices.Max(append([]int{h.m.Since}, h.m.profileReadings[name]...))
	return slices.ContainsFunc(h.m.statesSince(last), func(is State) bool { return so(is.profiles[name]) })
}

// wasRead reports whether the deploy has read the profile in this state.
func (h hearing) wasRead(p *host.Profile) bool {
	return p == nil || p.Unread != "" || slices.ContainsFunc(h.m.profileReadings[p.Name], func(at int) bool {
		truth := h.m.Snapshots[at].profiles[p.Name]
		return truth.generation == p.Generation && truth.linked == p.Package
	})
}

func (h hearing) activated(profile string) bool {
	return slices.Contains(h.m.activatedProfiles, h.m.Profiles[profile])
}

// changedProfiles reports whether a profile that the deploy has activated is not as it was.
func (h hearing) changedProfiles() bool {
	return slices.ContainsFunc(h.m.wants.Profiles, func(p nodemap.Profile) bool {
		return h.activated(p.Name) && h.is.profiles[p.Name] != h.first.profiles[p.Name]
	})
}

// ofEachProfile is a claim about each profile of a result that has one of these verdicts, or any verdict if none is given.
func ofEachProfile(name string, holds func(hearing, report.ProfileResult) bool, verdicts ...verdict.Verdict) oracleClaim {
	return oracleClaim{name, func(h hearing) bool { return len(h.Profiles) > 0 }, func(h hearing) bool {
		return !slices.ContainsFunc(h.Profiles, func(p report.ProfileResult) bool {
			return (len(verdicts) == 0 || slices.Contains(verdicts, p.Verdict)) && !holds(h, p)
		})
	}}
}

var profileClaims = []oracleClaim{
	{"has the profiles of the map", func(h hearing) bool { return h.good() && h.profiles && h.rollback == nil }, func(h hearing) bool {
		return !slices.ContainsFunc(h.m.wants.Profiles, func(p nodemap.Profile) bool {
			return !h.profileIs(p.Name, func(is profileTruth) bool { return is.has(p.Package.String()) })
		})
	}},
	{"has rolled the profile back", func(h hearing) bool { return h.good() && h.profiles && h.rollback != nil }, func(h hearing) bool {
		return len(h.Profiles) == 1 && h.profileIs(h.Profiles[0].Name, func(is profileTruth) bool {
			if to := h.rollback.To; to != 0 {
				return is.has(is.linked) && is.linked == h.m.Profiles[h.Profiles[0].Name].generations[to]
			}
			return is.has(is.linked) && is.linked != h.Profiles[0].From.Package
		})
	}},
	{"has left the profiles alone", func(h hearing) bool { return !h.profiles }, func(h hearing) bool { return !h.did(didProfile) }},
	{"has left the system alone", func(h hearing) bool { return h.m.wants.NoSystem }, func(h hearing) bool {
		return !h.did(didActivate | didSetProfile | didRunLoader | didReboot | didPlace)
	}},
	{"is unchanged", func(h hearing) bool { return h.Verdict == verdict.Unchanged }, func(h hearing) bool { return !h.did(didProfile) }},

	ofEachProfile("a good profile is linked and active", func(h hearing, p report.ProfileResult) bool {
		return h.profileIs(p.Name, func(is profileTruth) bool { return is.has(p.Wanted) })
	}, verdict.Switched, verdict.Unchanged),
	ofEachProfile("a profile that is rolled back has an old package, which is active", func(h hearing, p report.ProfileResult) bool {
		return h.profileIs(p.Name, func(is profileTruth) bool { return is.has(is.linked) && is.linked != p.Wanted })
	}, verdict.WentBack),
	ofEachProfile("a profile was not activated", func(h hearing, p report.ProfileResult) bool {
		return !h.activated(p.Name)
	}, verdict.Unchanged, verdict.NotStarted, verdict.Staged, verdict.Refused, verdict.Locked, verdict.Unreachable),
	ofEachProfile("from and to of a profile were read", func(h hearing, p report.ProfileResult) bool {
		return h.wasRead(&p.From) && h.wasRead(p.To)
	}),
}

func (h hearing) profileVerdicts() (all []string) {
	for _, p := range h.Profiles {
		all = append(all, p.Name+" "+string(p.Verdict))
	}
	return all
}

// followed reports whether the deploy has waited for an activation that another one has begun.
func (h hearing) followed() bool {
	return slices.ContainsFunc(h.m.site.NodeCalls[h.Node], func(call string) bool { return call == "follow test" || strings.HasPrefix(call, "profile follow ") })
}
