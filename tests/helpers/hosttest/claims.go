package hosttest

import (
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// oracleClaim is something that a result may say about its host.
type oracleClaim struct {
	name        string
	made, holds func(hearing) bool
}

// asInADeploy translates the words of a rollback, so that the same claims apply.
var asInADeploy = strings.NewReplacer(
	"The host undid the rollback by itself.", "The host rolled back to its old system by itself.", "the rollback's target", "the new system",
	"starts the same system as before the rollback", "starts the previous system", "runs the system that you wanted to leave", "runs its old system",
)

// TextOf is all that a result says in words.
func TextOf(r report.Result) string {
	return strings.Join(append([]string{asInADeploy.Replace(r.Meaning), r.Next, r.Reason.Whole()}, r.Notes.Whole()...), "\n")
}

func (h hearing) says(phrases ...string) bool {
	text := strings.ToLower(TextOf(h.Result))
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(text, strings.ToLower(phrase)) })
}

// inWords is the claim of a result that has one of these phrases. It has the name of the first.
func inWords(holds func(hearing) bool, phrases ...string) oracleClaim {
	return oracleClaim{phrases[0], func(h hearing) bool { return h.says(phrases...) }, holds}
}

func (h hearing) good() bool        { return h.Class == verdict.Good }
func (h hearing) did(any deed) bool { return h.m.deeds&any != 0 }
func (h hearing) bootsWanted() bool {
	return h.is.BootEntry == h.Toplevel && h.is.Profile == h.Toplevel
}
func (h hearing) runsWanted() bool {
	return h.m.BaseOf(h.is.Running) == h.Toplevel || h.is.Running == h.Toplevel
}

// wrote reports whether the deploy has left the host other than it was.
func (h hearing) wrote() bool {
	lost := h.is.reboots != h.first.reboots
	return h.did(didActivate|didSetProfile|didMakeEntry|didSetFallback|didReboot) || len(h.m.stays) > 0 || h.changedProfiles() || h.did(didPlace) && !lost && !h.hasOldSecrets(true)
}

// hasOldSecrets reports whether no secret of the deploy has replaced an old one or, if only is set, is there at all.
func (h hearing) hasOldSecrets(only bool) bool {
	for name, now := range h.is.secrets {
		if was := h.first.secrets[name]; now != was && now != host.SecretMissing && (only || was != host.SecretMissing) {
			return false
		}
	}
	return true
}

func (h hearing) unitIsDown() bool {
	return len(h.is.FailedUnits) > 0 || h.m.FlawOf(h.is.Running) == FlawStops
}

// read reports whether the deploy has read this at a place of the history.
func (h hearing) read(systems *host.Systems, at int) bool {
	return h.m.Snapshots[at].Systems == host.Systems{Running: systems.Running, Profile: systems.Profile, BootEntry: systems.BootEntry, Generation: systems.Generation}
}

// ever reports whether the machine was so at some time of the run.
func (h hearing) ever(was func(Snapshot) bool) bool {
	return slices.ContainsFunc(h.m.Snapshots[h.m.Since:], was)
}

func (h hearing) switchedSystem() bool { return h.Verdict == verdict.Switched && !h.m.wants.NoSystem }

func (h hearing) hasRebooted() bool { return h.is.reboots != h.first.reboots }

// staysFailed reports whether the result warns of a failure that is older than the change which a rollback undoes.
func (h hearing) staysFailed() bool { return h.says("name the node to undo that") }

var oracleClaims = []oracleClaim{
	// Good verdicts, and so the exit code 0.
	{"its class is that of its verdict", func(hearing) bool { return true }, func(h hearing) bool { return h.Class == h.Verdict.Row().Class }},
	{"runs what was asked for", func(h hearing) bool { return (h.good() && h.runs) || h.switchedSystem() }, func(h hearing) bool {
		return h.runsWanted() && (h.specialisation == nil || (*h.specialisation == "") == (h.is.Running == h.Toplevel))
	}},
	{"boots what was asked for", func(h hearing) bool { return (h.good() && h.boots && !h.staysFailed()) || h.switchedSystem() }, hearing.bootsWanted},
	{"a rollback has left it alone", hearing.staysFailed, func(h hearing) bool { return h.Rollback && h.Verdict == verdict.Unchanged && h.m.deeds == 0 }},
	{"stores what was asked for", func(h hearing) bool { return h.good() && h.goal == job.GoalPush && !h.m.wants.NoSystem }, func(h hearing) bool {
		return h.m.stores(h.Toplevel) || slices.Contains(h.m.site.NodeCalls[h.Node], "FAULT: "+string(FaultGarbage))
	}},
	{"has its secrets", func(h hearing) bool { return h.good() && h.secrets && !h.lenient }, func(h hearing) bool {
		return !slices.ContainsFunc(slices.Collect(maps.Keys(h.m.wants.Secrets)), func(name string) bool { return h.is.secrets[name] != host.SecretSame })
	}},
	{"names each unit that has failed", func(h hearing) bool { return h.good() && h.did(didActivate|didReboot) }, func(h hearing) bool {
		return !slices.ContainsFunc(h.is.FailedUnits, func(unit string) bool {
			return !slices.Contains(h.first.FailedUnits, unit) && !h.m.wants.Ignores(unit) && !h.says(unit)
		})
	}},
	{"a new login has worked since the last change", hearing.good, func(h hearing) bool { return h.m.untested == "" && !h.m.turnedAway }},
	{"the deploy has locked nobody out", func(h hearing) bool { return h.good() && h.m.deeds != 0 }, func(h hearing) bool {
		return h.is.letsIn || h.m.Faulted
	}},
	{"the rollback lets people in again", func(h hearing) bool { return h.Verdict == verdict.WentBack || h.Verdict == verdict.RolledBack }, func(h hearing) bool {
		return h.is.letsIn || h.m.LockedOut || h.m.down // no rollback undoes a step or a fault
	}},
	{"a login has failed", func(h hearing) bool { return h.Verdict == verdict.NoLogin }, func(h hearing) bool {
		return h.m.turnedAway || !h.is.letsIn || h.m.Faulted
	}},
	{"the host will not roll back", hearing.good, func(h hearing) bool {
		return h.says("rolls the host back") || !h.runs || !slices.ContainsFunc(h.m.supervised, func(r *supervisedRun) bool { return r.state == "waiting" })
	}},
	{"leaves no guard of steps or profiles", hearing.good, func(h hearing) bool { return !h.m.hasWaitingGuard() || h.m.Faulted || len(h.m.Nodes) > 1 }},
	{"the host will not reboot by itself", func(h hearing) bool { return h.good() && (h.runs || h.boots) }, func(h hearing) bool { return !h.m.Trial.ticking }},
	{"leaves nothing of its trial boot", func(h hearing) bool {
		return h.Verdict != verdict.Unknown && slices.Contains(h.m.site.NodeCalls[h.Node], "stage") && len(h.m.Nodes) == 1
	}, func(h hearing) bool {
		return h.m.Trial.Staged == "" || h.says("may be left in /boot", "could not reboot into its old system")
	}},
	{"has freed the host", func(h hearing) bool { return h.good() && !h.m.Faulted && !h.m.Disconnected }, func(h hearing) bool { return !h.m.ownsHold() || !h.m.held() }},
	{"wrote only with the hold", func(hearing) bool { return true }, func(h hearing) bool { return !h.m.trespassed }},
	{"labels no other system with its revision", func(h hearing) bool { return len(h.m.stamped) > 0 }, func(h hearing) bool {
		return !slices.ContainsFunc(h.m.stamped, func(system string) bool { return h.m.BaseOf(system) != h.m.wants.Toplevel.String() })
	}},
	{"spoke to one machine", func(hearing) bool { return true }, func(h hearing) bool { return !h.m.strayed }},
	{"went no further than the goal", func(hearing) bool { return true }, func(h hearing) bool {
		return (h.runs || h.profiles || !h.did(didActivate|didReboot|didStep)) && (h.boots || !h.did(didRunLoader))
	}},

	// Fields. An initrd answers that no system runs, which the history does not have.
	{"hostChanged is no", func(h hearing) bool { return h.HostChanged == verdict.No }, func(h hearing) bool { return !h.wrote() }},
	{"hostChanged is yes", func(h hearing) bool { return h.HostChanged == verdict.Yes }, func(h hearing) bool {
		// Nobody knows how far a call came that has failed.
		return h.m.deeds != 0 || h.m.Faulted || h.is.Systems != h.first.Systems || !slices.Equal(h.is.open, h.first.open) || h.followed()
	}},
	{"from was read", func(h hearing) bool { return h.From != nil && h.From.Running != "" }, func(h hearing) bool {
		return len(h.m.readings) == 0 || slices.ContainsFunc(h.m.readings, func(at int) bool { return h.read(h.From, at) })
	}},
	{"to is the last reading", func(h hearing) bool { return h.To != nil && h.To.Running != "" }, func(h hearing) bool { return h.read(h.To, h.m.lastReading()) }},
	{"rebooted is true", func(h hearing) bool { return h.Rebooted }, hearing.hasRebooted},
	{"rebooted is false", func(h hearing) bool { return !h.Rebooted && h.did(didReboot) }, func(h hearing) bool {
		return h.m.Snapshots[h.m.lastReading()].reboots < h.m.Reboots || h.Verdict == verdict.Unknown
	}},
	{"removedGenerations are gone", func(h hearing) bool { return len(h.RemovedGenerations) > 0 }, func(h hearing) bool {
		return !slices.ContainsFunc(h.RemovedGenerations, func(n int) bool { return h.is.generations[n] != "" })
	}},
	{"steps are undone", func(h hearing) bool { return len(h.Steps) > 0 }, func(h hearing) bool {
		return !slices.ContainsFunc(h.Steps, func(t steps.Taken) bool { return t.State == steps.Undone && !slices.Contains(h.m.undone, t.Name) })
	}},

	// Words about what the deploy has not done.
	inWords(func(h hearing) bool { return !h.did(didSetProfile | didMakeEntry) }, "boot entry was not touched", "boot entry were not touched"),
	inWords(func(h hearing) bool { return !h.did(didMakeEntry) }, "the boot entry was not made"),
	inWords(func(h hearing) bool {
		return !h.did(didMakeEntry) || h.says("unless the reason says otherwise") && strings.Contains(h.Reason.Whole(), "boot")
	}, "boot entry is the old one"),
	inWords(func(h hearing) bool { return !h.did(didActivate) }, "nothing was activated"),
	inWords(func(h hearing) bool { return !h.wrote() || h.Verdict == verdict.WrongHost && h.seemsAnother() }, "host was not changed", "host was not touched", "nothing was written", "nothing was changed", "before anything was changed", "before the host was changed"),
	inWords(func(h hearing) bool { return h.m.deeds == 0 && h.From == nil }, "host was not contacted"),
	inWords(func(h hearing) bool { return !h.did(didReboot) }, "host was not rebooted", "and it was not rebooted", "requested reboot did not start"),

	// Words about the host.
	inWords(func(h hearing) bool {
		from := h.first.Systems
		if h.From != nil {
			from = *h.From
		}
		return !h.did(didActivate|didMakeEntry) && (len(h.m.Nodes) > 1 || h.From == nil || h.is.Running == from.Running && h.is.BootEntry == from.BootEntry)
	}, "runs and boots what it did before"),
	{"the host runs the new system", func(h hearing) bool {
		return strings.HasPrefix(h.Meaning, "The host runs the new system")
	}, hearing.runsWanted},
	inWords(func(h hearing) bool { return !h.runsWanted() || h.m.Systems[h.Toplevel].Specialisation != "" }, "does not run the new system"),
	inWords(func(h hearing) bool {
		return h.did(didActivate|didReboot) && (h.is.Running != RivalSystem || h.From.Running == RivalSystem || h.first.Running == RivalSystem)
	}, "rolled back to its old system"),
	inWords(func(h hearing) bool {
		return h.is.BootEntry != h.Toplevel || h.says("unless a note says otherwise") && h.says("already points to the new system", "a reboot starts the new system")
	}, "a reboot starts another system"),
	inWords(func(h hearing) bool {
		return h.is.BootEntry != h.Toplevel && h.is.BootEntry == h.From.BootEntry
	}, "a reboot starts the previous system"),
	inWords(func(h hearing) bool { return h.is.BootEntry != h.Toplevel && h.is.BootEntry != h.From.BootEntry }, "a reboot starts neither"),
	inWords(func(h hearing) bool { return h.is.Running == h.From.Running }, "the host runs its old system"),
	inWords(func(h hearing) bool { return h.is.Running != h.From.Running }, "the host runs another system"),
	inWords(func(h hearing) bool { return h.is.BootEntry == h.Toplevel },
		"is set to boot the new system", "the host boots this system", "the boot entry is made;", "the boot entry is made,", "new system, which it boots", "a reboot starts the new system"),
	inWords(func(h hearing) bool {
		return h.is.BootEntry != h.Toplevel || h.says("starts the same system\n", "a reboot starts the same system", "a reboot starts the new system")
	},
		"if you can't reach the host, reboot it"),
	inWords(func(h hearing) bool { return h.hasRebooted() && h.is.Running == h.is.BootEntry && !h.runsWanted() }, "the host is back on"),
	inWords(func(h hearing) bool { return h.is.BootEntry != h.Toplevel }, "so a power cycle starts that", "a reboot starts the system that the host had booted before"),
	inWords(hearing.hasRebooted, "the host rebooted", "the host had rebooted", "the host has rebooted"),
	inWords(func(h hearing) bool {
		return h.m.Lock.ID == "rival" || h.ever(Snapshot.hasRivalProfile) || h.ever(func(s Snapshot) bool {
			return s.by == unprompted && s.Running != h.first.Running && h.m.BaseOf(s.Running) != h.Toplevel && s.reboots == h.is.reboots
		}) ||
			h.ever(func(s Snapshot) bool { return s.Running == RivalSystem }) || slices.ContainsFunc(h.m.supervised, func(r *supervisedRun) bool { return r.name == "back" && r.tries > 0 })
	}, "somebody else has since switched the host"),
	inWords(func(h hearing) bool { return h.m.turnedAway || !h.is.letsIn }, "new ssh logins fail"),
	inWords(func(h hearing) bool {
		named := func(s State) bool {
			return slices.ContainsFunc(s.FailedUnits, func(unit string) bool { return strings.Contains(h.Reason.Whole(), unit) }) || h.m.FlawOf(s.Running) == FlawStops
		}
		// After a rollback they are those of the new system.
		return named(h.is) || (h.Verdict == verdict.WentBack && h.ever(func(s Snapshot) bool { return named(s.State) }))
	}, "fix these units"),
	inWords(func(h hearing) bool {
		return h.runsWanted() && slices.Contains(slices.Collect(maps.Values(h.is.secrets)), host.SecretChanged)
	}, "the old ones were restored"),
	inWords(hearing.unitIsDown, "some units are down"),
	inWords(func(h hearing) bool {
		return h.hasOldSecrets(false) || h.hasRebooted() || h.m.Faulted || h.says("earlier deploy that did not succeed")
	}, "has its old secrets again"),
}
