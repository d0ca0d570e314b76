package verdict

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// replay goes through the changes that a host has recorded, and keeps a stack of the systems that have been in service:
// running, and meant to stay. A deploy pushes one, and a rollback pops back to its target.
//
// Other tools record nothing. So each change has a snapshot of the host before it, and replay compares that with what it
// expects. Generations that it has never heard of are assumed to have run in the order of their numbers.
type replay struct {
	// generations are those that the host has today, the oldest first.
	generations []host.Generation
	// upcoming are the changes that have not been replayed yet.
	upcoming []host.Change
	served   []period
	fates    map[string]Fate
	// known is the highest generation number that is accounted for.
	known int
	// profile and generation are where the profile was last known to lead. isFallback says that a trial boot has set it, and
	// isRestored that a rollback has.
	profile                string
	generation             int
	isFallback, isRestored bool
	// trying is our activation or trial boot of a system that has not become the default, and staged our change of the
	// default to a system that has not been seen to run. Each may be nil.
	trying, staged *host.Change
	// tested has the boot in which we activated each system that has not been in service since. A host can return to such a
	// system after a later deploy has failed.
	tested map[string]string
	// returnedTo is the target of the last change, if that was a rollback that has set the profile.
	returnedTo string

	// unfinished says that the last snapshot shows a rollback that has not ended. ambiguous says that it doesn't show whether
	// the running system or the default is the one that should stay.
	unfinished, ambiguous bool
}

// period is a time in which a system was in service.
type period struct {
	system     string
	generation int
	// assumed says that nothing shows that it has run. afterGap says that nothing shows what ran right before it.
	assumed, afterGap bool
	// otherProfile is set if another tool has put it into service from a profile of its own.
	otherProfile string
}

func newReplay(generations []host.Generation, changes []host.Change, now host.Snapshot) *replay {
	r := &replay{generations: generations, fates: map[string]Fate{}, tested: map[string]string{}}
	changes = withLateFailures(changes)
	for i, c := range changes {
		r.upcoming = changes[i:]
		if i == 0 || c.Deploy != changes[i-1].Deploy {
			r.reconcile(c.Before)
		}
		r.apply(c)
	}
	r.upcoming = nil
	r.reconcile(now)
	return r
}

// apply follows one of our own changes.
func (r *replay) apply(c host.Change) {
	r.returnedTo = ""
	if c.Purpose == host.ForFailure {
		r.fates[c.System] = FateFailed
		if r.staged != nil && r.staged.System == c.System {
			r.staged = nil
		}
		r.trying = nil
		return
	}
	if c.Purpose == host.ForRollback {
		r.markLeft(c)
	}
	if c.Step != host.ChangeSetsDefault {
		// A specialisation is activated during the trial boot of its base.
		if r.trying == nil || r.trying.Deploy != c.Deploy || r.trying.Step != host.ChangeTrial {
			r.trying = &c
		}
		if c.Purpose == "" {
			r.tested[c.System] = c.Before.BootID
		}
		return
	}

	runs := c.Before.Running == c.System || (r.trying != nil && r.trying.System == c.System)
	r.staged = nil
	switch {
	case c.Purpose == host.ForFallback:
		if r.trying != nil && r.trying.Deploy == c.Deploy && r.trying.Step == host.ChangeTrial {
			r.fates[r.profile] = FateFailedTrial // the host has gone on from its first fallback to the second
		}
		r.staged = &c
	case c.Purpose == host.ForRollback:
		r.returnTo(c.System, c.Generation)
		r.trying, r.returnedTo = nil, c.System
	case runs:
		r.push(period{system: c.System, generation: c.Generation})
		r.trying = nil
	default:
		r.staged = &c
		r.markStaged(c.System)
	}
	r.setProfile(c.System, c.Generation)
	r.isFallback = c.Purpose == host.ForFallback
	r.isRestored = c.Purpose == host.ForRollback
}

// markLeft marks the systems that a rollback leaves. A default that has worked before is not among them if it was only a
// fallback, or only waiting for a reboot.
func (r *replay) markLeft(c host.Change) {
	before := c.Before
	if before.Running != c.System {
		r.mark(before.Running, FateRolledBack)
	}
	if before.Profile != c.System && !r.isFallback && (before.Profile == r.top().system || !r.hasServed(before.Profile)) {
		r.mark(before.Profile, FateRolledBack)
	}
}

// reconcile accounts for all that has happened between the last change and a snapshot.
func (r *replay) reconcile(s host.Snapshot) {
	r.unfinished, r.ambiguous = false, false
	if s.Running == "" || s.Profile == "" {
		return
	}
	// The booted system has run, even if its generation from before the first record has been deleted.
	bootedIsGone := s.Booted != "" && s.Booted != s.Running && r.generationOf(s.Booted) == 0
	if r.profile == "" && bootedIsGone {
		r.served = append(r.served, period{system: s.Booted, assumed: true})
	}
	r.followStaged(s)
	r.followTrying(s)
	movedByOther := s.Profile != r.profile || s.Generation != r.generation
	r.isFallback = r.isFallback && !movedByOther && !r.bootedPastFallback(s)
	own := r.generationOf(s.Running)
	// The host runs a system that came before its default, and we didn't put it there for a test.
	runsAnother := s.Running != s.Profile && !r.isOnTest(s)
	cameEarlier := own < s.Generation && (own > 0 || r.hasServed(s.Running))
	runsOlder := runsAnother && cameEarlier
	// Or it has booted the system that a rollback had left, although that rollback had made its boot entry.
	runsLeft := runsAnother && r.fates[s.Running] == FateRolledBack && !s.EntryPending
	unchangedSinceBoot := s.SinceBoot && !s.Staged
	// With some loaders a rollback's target has the newest generation, so a reset before its boot entry looks like a pick in the menu.
	rollbackWasCutOff := r.isRestored && !movedByOther && s.EntryPending && runsOlder && unchangedSinceBoot
	if (runsOlder || runsLeft) && unchangedSinceBoot && !r.isFallback && !rollbackWasCutOff {
		r.fates[s.Profile] = FateNotBooted
	}

	switch {
	case r.unfinished: // followTrying has dealt with it
	case rollbackWasCutOff: // its target stays on top
	case s.Running == s.Profile:
		r.serve(s.Profile, s.Generation, movedByOther)
		r.unfinished = s.EntryPending && r.returnedTo == s.Profile
		r.trying, r.staged, r.isFallback = nil, nil, false
	case runsAnother && own == 0 && s.OtherProfile != "":
		r.catchUp(s.Generation + 1)
		r.push(period{system: s.Running, afterGap: true, otherProfile: s.OtherProfile})
	case runsOlder && s.LeftProfile && !s.Staged: // an earlier release's rollback has not finished
		r.mark(s.Profile, FateRolledBack)
		r.serve(s.Running, own, movedByOther)
		r.unfinished = true
	case r.keepsRunning(s, own):
		r.serve(s.Running, own, movedByOther)
		for _, g := range r.generations {
			if s.Staged && g.Number > max(own, r.known) && g.Number <= s.Generation {
				r.markStaged(g.System)
			}
		}
	case runsOlder && !s.ProfileRan && s.Running != r.top().system && r.fates[s.Running] == "":
		// Somebody has activated it by hand, either to escape from the default or only to try it.
		r.serve(s.Running, own, movedByOther)
		r.ambiguous = true
	case !movedByOther: // the running system is temporary, and the default is as we know it
	case s.Staged && own < s.Generation: // another tool has staged the default
		r.catchUp(s.Generation)
		if s.Profile == s.Booted && !r.hasServed(s.Profile) { // it has only set the booted system again
			r.serve(s.Profile, s.Generation, movedByOther)
		}
		r.markStaged(s.Profile)
	default: // another tool has switched to the default, or rolled back to it
		r.serve(s.Profile, s.Generation, movedByOther)
	}
	if s.Broken && !r.unfinished {
		r.fates[s.Running] = FateFailed
	}
	r.setProfile(s.Profile, s.Generation)
}

// bootedPastFallback reports whether the host has booted neither the system on trial nor its fallback, as after a pick
// in the boot menu. The fallback then counts like any other default that somebody has passed over.
func (r *replay) bootedPastFallback(s host.Snapshot) bool {
	rebooted := r.staged != nil && s.BootID != r.staged.Before.BootID
	return rebooted && s.Booted != s.Profile && !s.EntryPending && !r.isOnTest(s)
}

// isOnTest reports whether we have started the running system without making it the default.
func (r *replay) isOnTest(s host.Snapshot) bool {
	bootID, tested := r.tested[s.Running]
	return r.trying != nil || (tested && bootID == s.BootID)
}

// followStaged finds out whether a reboot has started the default that we set, even if the host has moved on since.
func (r *replay) followStaged(s host.Snapshot) {
	c := r.staged
	if c == nil {
		return
	}
	if s.BootID == c.Before.BootID {
		if s.Profile != c.System { // another tool has replaced it, so no later reboot starts it
			r.staged = nil
		}
		return
	}
	booted := s.Booted == c.System
	passedOver := c.Purpose == host.ForFallback || s.Profile == c.System || r.hasServed(s.Booted)
	if booted || !passedOver {
		r.push(period{system: c.System, generation: c.Generation, assumed: !booted})
		r.staged = nil
	}
}

// followTrying finds out what has become of a system that we started without making it the default.
func (r *replay) followTrying(s host.Snapshot) {
	c := r.trying
	if c == nil {
		return
	}
	rebooted := s.BootID != c.Before.BootID
	runs := s.Running == c.System && (!rebooted || c.Step == host.ChangeTrial)
	switch {
	case c.Purpose == host.ForRollback && ((runs && s.Profile != c.System) || (!rebooted && s.Unproven == c.System)):
		r.returnTo(c.System, 0)
		r.unfinished = true
	case !runs:
		adoptedByOther := r.generationOf(c.System) > r.known
		if c.Step == host.ChangeTrial && rebooted && !adoptedByOther {
			r.fates[c.System] = FateFailedTrial
		}
		r.trying = nil
	}
}

// keepsRunning reports whether the running system is the one in service, although the default is another one. That is so
// after `boot`, and after somebody has picked an older generation in the boot menu or switched to it by hand. own is the running system's generation.
func (r *replay) keepsRunning(s host.Snapshot, own int) bool {
	switch {
	case !s.Staged && !s.SinceBoot && !s.BootsRunning, r.isOnTest(s), r.fates[s.Running] == FateRolledBack:
		return false
	case own == 0: // its generation has been deleted
		return r.hasServed(s.Running) || (s.Staged && s.Running == s.Booted)
	}
	return own < s.Generation || (r.isFallback && s.Running == r.top().system)
}

// serve notes that a system was seen in service. byOther says that another tool has moved the profile.
func (r *replay) serve(system string, generation int, byOther bool) {
	r.catchUp(generation)
	if top := r.top(); top.system != system && generation > 0 && generation < top.generation && !r.isFallback {
		r.mark(top.system, FateRolledBack)
		r.returnTo(system, generation)
		return
	}
	failed := r.fates[system] == FateFailed && !byOther // only another deploy shows that it works after all
	r.push(period{system: system, generation: generation, afterGap: byOther})
	if failed {
		r.fates[system] = FateFailed
	}
}

// catchUp assumes that the generations which other tools have made before this one have run.
func (r *replay) catchUp(generation int) {
	for _, g := range r.generations {
		if g.Number > r.known && g.Number < generation {
			r.served = append(r.served, period{system: g.System, generation: g.Number, assumed: true, afterGap: true})
			r.known = g.Number
		}
	}
}

// push puts a system into service, which clears its fate.
func (r *replay) push(s period) {
	delete(r.fates, s.system)
	delete(r.tested, s.system)
	if r.top().system != s.system {
		r.served = append(r.served, s)
		return
	}
	top := &r.served[len(r.served)-1]
	top.generation = cmp.Or(s.generation, top.generation)
	top.otherProfile = cmp.Or(s.otherProfile, top.otherProfile)
	top.assumed = top.assumed && s.assumed
}

// returnTo drops the systems that came after the target of a rollback. generation is 0 if it is not known.
func (r *replay) returnTo(system string, generation int) {
	for i, s := range slices.Backward(r.served) {
		if s.system == system {
			r.served = r.served[:i+1]
			break
		}
	}
	if r.top().system != system {
		generation = cmp.Or(generation, r.generationOf(system))
		r.served = slices.DeleteFunc(r.served, func(s period) bool { return generation > 0 && s.generation > generation })
	}
	r.push(period{system: system, generation: generation, afterGap: true})
}

// mark notes a fate, unless a more telling one is known.
func (r *replay) mark(system string, fate Fate) {
	if r.fates[system] == "" {
		r.fates[system] = fate
	}
}

func (r *replay) markStaged(system string) {
	if !r.hasServed(system) {
		r.mark(system, FateNeverRan)
	}
}

func (r *replay) setProfile(system string, generation int) {
	r.profile, r.generation = system, generation
	// Nix uses a number again when the newest generations have been deleted.
	if now := r.systemOf(generation); now == "" || now == system {
		r.known = max(r.known, generation)
	}
}

func (r *replay) top() period {
	if len(r.served) == 0 {
		return period{}
	}
	return r.served[len(r.served)-1]
}

func (r *replay) hasServed(system string) bool {
	return slices.ContainsFunc(r.served, func(s period) bool { return s.system == system })
}

// systemOf is empty if the host has no such generation today.
func (r *replay) systemOf(generation int) string {
	if i := slices.IndexFunc(r.generations, func(g host.Generation) bool { return g.Number == generation }); i >= 0 {
		return r.generations[i].System
	}
	return ""
}

// generationOf returns the generation in which a system was last in service, or else the newest that has it; 0 without any.
func (r *replay) generationOf(system string) int {
	for _, s := range slices.Backward(r.served) {
		if s.system == system && r.systemOf(s.generation) == system {
			return s.generation
		}
	}
	for _, g := range slices.Backward(r.generations) {
		makesIt := func(c host.Change) bool {
			return c.Step == host.ChangeSetsDefault && c.Generation == g.Number && c.Generation > c.Before.Generation
		}
		if g.System == system && !slices.ContainsFunc(r.upcoming, makesIt) {
			return g.Number
		}
	}
	return 0
}
