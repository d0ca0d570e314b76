package record

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the events of the profiles beside a NixOS system.

// ProfileRun is what has happened to a profile in one try to bring it to a package.
type ProfileRun struct {
	// Before is the profile when the try began, and After at the end of its run; nil if that was not seen, or none began.
	Before host.Profile
	After  *host.Profile
	// Started says that a run may have begun. Waited is how long another one has kept ours from that, in vain.
	Started bool
	Waited  time.Duration
	// Log has the last lines of the activation.
	Log     []string
	Failure *cause.Failure
	// CutOff says that the host's guard has activated the old generation. After is then the profile at the end of that.
	CutOff bool
}

func (e ProfileRun) decide(t job.Target) verdict.Decision {
	name := "the profile " + t.Name
	because := func(v verdict.Verdict, kind cause.Kind, reason ...any) verdict.Decision {
		return verdict.Decision{Verdict: v, Reason: message.Of(reason...), Cause: cause.Cause{Kind: kind, Subject: t.Name}}
	}
	switch why := e.Failure; {
	case e.After != nil && e.CutOff && !verdict.CompareProfile(t.Kind, e.Before.Package, *e.After).Exists():
		return because(verdict.WentBack, cause.ProfileReturned, fmt.Sprintf("%s cut the host off, so the host rolled it back to generation %d", name, e.After.Generation))
	case e.After != nil && e.CutOff:
		return because(verdict.ActivationFailed, cause.ProfileFailed, name+" cut the host off, and its rollback failed")
	case e.After != nil:
		return verdict.ProfileActivation(t.Kind, e.Before, *e.After, e.Log)
	case e.Started && why.Interrupted:
		return because(verdict.Unknown, cause.ProfileUnknown, "interrupted during the activation of "+name+", which continues on the host")
	case e.Started:
		return because(verdict.Unknown, cause.ProfileUnknown, "deploy-ssh has not seen the end of the activation of "+name+": ", why.Text)
	case why != nil && why.Interrupted:
		return verdict.Decision{Verdict: verdict.NotStarted}
	case why != nil:
		return because(byClass[why.Class], cause.ProfileLeft, why.Text)
	case e.Waited > 0:
		return because(verdict.Locked, cause.ProfileBusy, fmt.Sprintf("waited %v for another activation of %s%s", e.Waited, name, supervisor(e.Before.Run)))
	case e.Before.Unread != "":
		return because(verdict.Refused, cause.UnfitProfile, message.Quoting(name+" can't be activated", e.Before.Unread))
	case verdict.CompareProfile(t.Kind, t.Wanted, e.Before).Exists():
		return because(verdict.Unknown, cause.ProfileUnknown, name+" is out of date, but its activation did not start")
	}
	return verdict.Decision{Verdict: verdict.Unchanged}
}

func supervisor(r *host.ProfileRun) string {
	if !r.Busy() {
		return ""
	}
	return fmt.Sprintf(", which process %d on the host supervises", r.Process)
}

// ProfileTaken is the phase of a profile.
type ProfileTaken struct {
	Target job.Target
	ProfileRun
}

func (e ProfileTaken) assess(r *Record) (f finding) {
	d := e.decide(e.Target)
	if e.Started {
		f.marks = profileTouched
	}
	switch d.Verdict {
	case verdict.Unchanged:
		f.detail = "the profile " + e.Target.Name + " is up to date"
	case verdict.Switched:
		f.detail = fmt.Sprintf("the profile %s has generation %d", e.Target.Name, e.After.Generation)
		if e.After.NoManager {
			f.note("the services of the profile " + e.Target.Name + " did not start, because its user has no session; loginctl enable-linger keeps one")
		}
		broken := slices.DeleteFunc(slices.Clone(e.After.Run.Broken), r.job.Node.Ignores)
		f.note(prefixed("failed, but ignored: ", strings.Join(lists.Without(e.After.Run.Broken, broken), ", ")))
		d = verdict.Decision{Verdict: verdict.Degraded, Reason: message.Of(verdict.FailedUnits(broken)), Units: broken}
		d.Cause = cause.Cause{Kind: cause.ProfileServices, Subject: e.Target.Name}
		if len(broken) > 0 && !f.accepts(r, d) {
			f.end = &d
		}
	case verdict.NotStarted:
		f = r.Profiles().stoppedAt("interrupted")
	default:
		f.end = &d
	}
	return f
}

// ProfileReturned is the activation of a profile's old generation, because something after it has failed.
type ProfileReturned struct {
	Target job.Target
	ProfileRun
}

func (e ProfileReturned) assess(*Record) finding {
	if d := e.decide(e.Target); !d.Verdict.Good() {
		return finding{alarm: message.Of("NOT ROLLED BACK: ", d.Reason)}
	}
	return finding{}
}

// ProfilesReturned follows the last [ProfileReturned], where no system goes back.
type ProfilesReturned struct{}

func (ProfilesReturned) assess(r *Record) finding {
	if r.Profiles().anyStays() {
		return finding{}
	}
	end := *r.End()
	end.Verdict, end.Cause = verdict.WentBack, cause.Cause{Kind: cause.ProfilesReturned}
	return finding{end: &end}
}

// reached reports whether the deploy has got as far as the phase of a profile.
func (r Profiles) reached() bool {
	return slices.ContainsFunc(r.entries, func(e entry) bool { return e.phase.Profile != "" })
}

// endedBehindTheSystem reports whether the phases have failed at a profile that follows the system and its secrets. The verdict
// then says nothing against those.
func (r Profiles) endedBehindTheSystem() bool {
	over := slices.IndexFunc(r.entries, is[Over])
	return over >= 0 && !r.Outcome().PhasesWentWell() && r.entries[over].phase.Profile != "" && job.Switch.Precedes(r.entries[over].phase)
}

// stoppedAt ends a deploy ahead of a profile that it has not touched.
func (r Profiles) stoppedAt(why string) finding {
	why += "; the profile " + r.Phase().Profile + " was not activated"
	if len(r.Switched()) == 0 && !r.System().HasStarted() && !happened[Finalized](r.Record) {
		return ends(verdict.NotStarted, why)
	}
	return ends(verdict.Partial, why).because(cause.ProfileLeft)
}

// stoppedAheadOfTheSystem ends a deploy between a profile that comes first and the system.
func stoppedAheadOfTheSystem(why string) finding {
	return ends(verdict.Partial, why+"; the system was not activated").because(cause.ProfileLeft)
}

// endOf is how a profile's part of the deploy has ended, and the profile as it was before and as it was last read.
func (r Profiles) endOf(t job.Target) (v verdict.Verdict, first host.Profile, last *host.Profile) {
	v, first = verdict.NotStarted, r.plan.Host.ProfileNamed(t.Name)
	if !t.Difference.Exists() {
		v = verdict.Unchanged
	}
	last = new(first)
	for _, entry := range r.entries {
		switch e := entry.event.(type) {
		case ProfileTaken:
			if e.Target.Name == t.Name {
				if v, first, last = e.decide(e.Target).Verdict, e.Before, e.After; !e.Started {
					last = &e.Before
				}
			}
		case ProfileReturned:
			if back := e.decide(e.Target).Verdict; e.Target.Name == t.Name && (e.Started || back.Good()) {
				if last = e.After; back.Good() {
					v = verdict.WentBack
				} else if back != verdict.WentBack { // which leaves the wanted one
					v = back
				}
			}
		}
	}
	return v, first, last
}

// Switched are the profiles that this deploy has activated and not put back, each with its last good generation.
func (r Profiles) Switched() (all []job.Target) {
	for _, t := range r.plan.Targets {
		if v, first, _ := r.endOf(t); v == verdict.Switched {
			if t.Wanted, t.Chosen = first.Package, first.Generation; first.Run != nil && first.Run.Open && first.Unproven() {
				t.Wanted, t.Chosen = first.Run.Since.System, first.Run.Since.Number
			}
			all = append(all, t)
		}
	}
	return all
}

// returnable are those of [Profiles.Switched] that had another package, the last one first.
func (r Profiles) returnable() []job.Target {
	all := slices.DeleteFunc(r.Switched(), func(old job.Target) bool { return old.Chosen == 0 || old.Wanted == r.plan.Target(old.Name).Wanted })
	slices.Reverse(all)
	return all
}

// anyStays reports whether a profile may be different from before the deploy.
func (r Profiles) anyStays() bool {
	return slices.ContainsFunc(r.entries, func(entry entry) bool {
		e, ok := entry.event.(ProfileTaken)
		if !ok || !e.Started {
			return false
		}
		v, _, _ := r.endOf(e.Target)
		return v != verdict.WentBack
	})
}

// unfinished names a profile that the plan activates, and that has not ended well; empty if there is none.
func (r Profiles) unfinished() string {
	for _, phase := range r.plan.Phases {
		if phase.Profile != "" {
			if v, _, _ := r.endOf(r.plan.Target(phase.Profile)); !v.Good() {
				return phase.Profile
			}
		}
	}
	return ""
}

// Open are the readings of the activations that wait to learn that their steps have succeeded.
func (r Profiles) Open() (all []host.Profile) {
	for _, t := range r.Switched() {
		if _, _, last := r.endOf(t); last != nil && last.Run.Open {
			all = append(all, *last)
		}
	}
	return all
}

// results names each profile's state.
func (r Profiles) results() (all []report.ProfileResult) {
	if !r.has(admitted) {
		return nil
	}
	for _, t := range r.plan.Targets {
		v, first, last := r.endOf(t)
		if v == verdict.NotStarted && r.End().Verdict.Good() && r.took(job.Copy) {
			v = verdict.Staged
		}
		result := report.ProfileResult{Name: t.Name, Kind: string(t.Kind), User: t.User, Verdict: v, Wanted: t.Wanted, From: first, To: last}
		if v == verdict.Switched || v == verdict.Unchanged {
			result.Proved = verdict.ProfileProof(t.Profile, v == verdict.Switched)
		}
		all = append(all, result)
	}
	return all
}
