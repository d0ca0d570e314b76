package verdict

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Fate is the reason why a rollback skips a system. Putting the system into service clears it.
type Fate string

const (
	FateRolledBack  Fate = "rolled-back"
	FateNeverRan    Fate = "never-ran"
	FateNotBooted   Fate = "not-booted"
	FateFailedTrial Fate = "failed-trial"
	FateFailed      Fate = "failed"
)

// Predicate continues a sentence about a generation.
func (f Fate) Predicate() string {
	return map[Fate]string{
		FateRolledBack:  "was rolled back from",
		FateNeverRan:    "has never run",
		FateNotBooted:   "was the default when the host booted another generation",
		FateFailedTrial: "did not pass its trial boot",
		FateFailed:      "failed when it was deployed",
	}[f]
}

// History is what has happened to the systems of a host, or to the packages of one of its profiles.
type History struct {
	// Rollback is the next step back. Its system is empty if there is none. [History.To] says whether a rollback takes it.
	Rollback Destination
	// Good are the systems that have been in service and have no fate, the most recent first.
	Good []Destination
	// Fates are by system.
	Fates map[string]Fate
	// Ambiguous says that there is no Rollback because somebody has activated an older generation by hand, and nothing shows why.
	Ambiguous bool
	// OtherProfile says that there is no Rollback because the host's earlier systems are in the profile of this name.
	OtherProfile string

	generations []host.Generation
	changes     []host.Change
	now         host.Snapshot
	needsRepair bool
}

// Destination is a system that a rollback can go to.
type Destination struct {
	System string
	// Generation is 0 for a running system whose generation has been deleted, and for a system of another profile.
	Generation int
	Rule       Rule
}

// Rule says how a destination was found.
type Rule int

const (
	// RanBefore is the last system in service that has no fate, by the host's records.
	RanBefore Rule = iota
	// RanEarlier is the same, but a more recent one has lost its generation.
	RanEarlier
	// ByNumber is the previous generation, where the records don't reach.
	ByNumber
	// KeepsRunning is the running system, while the default is another one.
	KeepsRunning
	// Repairs is the running system, which a failed deploy has disturbed without replacing it.
	Repairs
	// Finishes is the target of a rollback that has not ended.
	Finishes
	// Named is a generation that the operator has asked for.
	Named
	// Restored is the running system, to which the host has returned from its last deploy without the command rollback.
	Restored
	// Joins is the target of another rollback that has run at the same time.
	Joins
	// BeforeRun is what the host had before the run that is being undone.
	BeforeRun
	// Untouched is the running system of a host that the deploy in question did not change.
	Untouched
	// InOtherProfile is like RanBefore, for a system that has its generation only in another tool's profile.
	InOtherProfile
)

// SystemHistory returns the history of a host's NixOS system. The host must have been asked for its generations and changes.
func SystemHistory(h host.Host) History {
	changes, now := withOtherProfiles(h)
	return historyOf(h.Generations, changes, now, disturbed(h))
}

// ProfileHistory returns the history of another profile.
func ProfileHistory(p host.Profile) History {
	now := ProfileSnapshot(p)
	return historyOf(p.Generations, p.Changes, now, now.Unproven != "" && now.Unproven != now.Profile)
}

// historyOf chooses the target of a rollback. With needsRepair, a failed deploy has disturbed the running system.
func historyOf(generations []host.Generation, changes []host.Change, now host.Snapshot, needsRepair bool) History {
	r := newReplay(generations, changes, now)
	changes = slices.DeleteFunc(slices.Clone(changes), func(c host.Change) bool { return c.Purpose == host.ForWatch })
	h := History{Good: r.good(now), Fates: r.fates, Ambiguous: r.ambiguous, generations: generations, changes: changes, now: now, needsRepair: needsRepair}
	if r.ambiguous || len(h.Good) == 0 {
		return h
	}
	h.Rollback = h.Good[0]
	profileIsUnused := h.Rollback.Rule == InOtherProfile && r.staged == nil
	switch {
	case r.unfinished && h.Rollback.System == r.top().system:
		h.Rollback.Rule = Finishes
	case h.Rollback.System != now.Running: // the running system is temporary or bad
	case now.Running != now.Profile && !profileIsUnused:
		h.Rollback.Rule = KeepsRunning
	case needsRepair:
		h.Rollback.Rule = Repairs
	default:
		h.Rollback = h.Before(now.Running)
	}
	h.OtherProfile = r.otherProfileAfter(h.Rollback.System)
	if h.OtherProfile != "" {
		h.Rollback = Destination{}
	}
	return h
}

// good lists the systems that a rollback may go to, from the top of the stack.
func (r *replay) good(now host.Snapshot) (all []Destination) {
	add := func(d Destination) {
		if !slices.ContainsFunc(all, func(other Destination) bool { return other.System == d.System }) {
			all = append(all, d)
		}
	}
	rule := RanBefore
	for _, s := range slices.Backward(r.served) {
		if s.assumed {
			rule = ByNumber
		}
		switch generation := r.generationOf(s.system); {
		case r.fates[s.system] != "":
		case generation == 0 && s.otherProfile != "":
			add(Destination{s.system, 0, InOtherProfile})
		case generation > 0 || (s.system == now.Running && len(all) == 0):
			add(Destination{s.system, generation, rule})
		default:
			rule = max(rule, RanEarlier)
		}
		if s.afterGap {
			rule = ByNumber
		}
	}
	// A rollback with --to may have jumped over these.
	place := placeOf(r.generations, cmp.Or(r.top().generation, now.Generation))
	for _, g := range slices.Backward(r.generations) {
		if g.Number < place && r.fates[g.System] == "" {
			add(Destination{g.System, g.Number, ByNumber})
		}
	}
	return all
}

// placeOf returns the first generation with the same system as this one. A rollback may have copied it to make it the newest.
func placeOf(generations []host.Generation, number int) int {
	i := slices.IndexFunc(generations, func(g host.Generation) bool { return g.Number == number })
	if i < 0 {
		return number
	}
	return generations[slices.IndexFunc(generations, func(g host.Generation) bool { return g.System == generations[i].System })].Number
}

// IsLater reports whether the system of a generation came after that of the present one.
func (h History) IsLater(generation, present int) bool {
	return placeOf(h.generations, generation) > placeOf(h.generations, present)
}

// Before is the best destination other than this system. If the system is good itself, it is one that came before.
func (h History) Before(system string) Destination {
	next := slices.IndexFunc(h.Good, func(d Destination) bool { return d.System == system }) + 1
	if next == len(h.Good) {
		return Destination{}
	}
	return h.Good[next]
}

// To is where a rollback to this generation goes; 0 means a plain rollback. The system is empty if there is no target.
func (h History) To(generation int) Destination {
	if generation == 0 && h.isRestored() {
		return h.destination(h.now.Running, Restored)
	}
	if generation == 0 {
		return h.Rollback
	}
	if i := slices.IndexFunc(h.generations, func(g host.Generation) bool { return g.Number == generation }); i >= 0 {
		return Destination{h.generations[i].System, generation, Named}
	}
	return Destination{}
}

// GoesForward reports whether a destination undoes a rollback instead of making one, so that the system it leaves stays good.
func (h History) GoesForward(d Destination, present int) bool {
	return h.IsLater(d.Generation, present) && !slices.ContainsFunc(h.Good, func(good Destination) bool { return good.System == d.System })
}

// SystemSnapshot is what a reading of a host shows about the history of its NixOS system.
func SystemSnapshot(h host.Host) host.Snapshot {
	s := host.Snapshot{
		BootID: h.BootID, Running: h.BaseOf(h.Running), Booted: h.BaseOf(h.Booted), Profile: h.Profile, Generation: h.Generation,
		LinkOrder: h.LinkOrder,
	}
	// After a clock was set back, the link of a later activation can look older than that of the boot.
	s.SinceBoot = s.SinceBoot && h.Running == h.Booted
	boots, proven := h.Boots(h.Profile)
	if !proven && s.Running != s.Profile && h.LastHold.Until != "0" {
		// Where the loader can't be read, a lock that a rollback has never released shows that it was cut off.
		boots = boots && !slices.ContainsFunc(h.Changes, func(c host.Change) bool { return c.Purpose == host.ForRollback && c.Deploy == h.LastHold.Run })
	}
	s.EntryPending, s.BootsRunning = !boots, h.BootEntry == s.Running && h.BootEntry != h.Profile && h.UnmadeEntry == ""
	if Unproven(h) && len(h.Unproven.Systems) > 0 {
		s.Unproven = h.BaseOf(h.Unproven.Systems[len(h.Unproven.Systems)-1])
		s.ProfileRan = h.BaseOf(h.Unproven.Before) == h.Profile
		s.Broken = s.Unproven == s.Running && len(failedSinceActivation(h)) > 0 && !disturbed(h)
	}
	s.LeftProfile = slices.ContainsFunc(h.Origins, func(o host.Origin) bool {
		return o.System == h.Running && o.RolledBack != nil && slices.Contains(o.RolledBack.Left, h.Profile)
	})
	return s
}

// disturbed reports whether a failed deploy has changed a host that still runs the same generation: it has replaced only
// secrets, activated another specialisation, or stopped before it moved /run/current-system.
func disturbed(h host.Host) bool {
	if h.HasOldSecrets() {
		return true
	}
	if !Unproven(h) || h.BaseOf(h.Unproven.Before) != h.BaseOf(h.Running) {
		return false
	}
	// The note of a failed boot names the base, and the specialisation that was to follow.
	if h.LinkOrder.SinceBoot && slices.Equal(h.Unproven.Systems, []string{h.Running}) {
		return false
	}
	return slices.ContainsFunc(h.Unproven.Systems, func(system string) bool { return system != h.Unproven.Before })
}

// ProfileSnapshot is the same for another profile. Nothing stages one, so its link always leads to what was tried last.
func ProfileSnapshot(p host.Profile) host.Snapshot {
	pkg := cmp.Or(p.Base, p.Package)
	s := host.Snapshot{Running: pkg, Profile: pkg, Generation: p.Generation}
	if p.Unproven() {
		s.Unproven = p.Run.Package
	}
	s.Broken = s.Unproven == pkg
	return s
}
