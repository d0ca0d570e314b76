package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// fakeTrial is what package trial has put on a machine.
type fakeTrial struct {
	// obstacle rules out a trial boot, and passphrase says that a disk is encrypted. lateObstacle shows only when the files are copied.
	obstacle, lateObstacle string
	passphrase             bool
	// staged is the system whose files are in /boot, and timer the one on its command line.
	staged string
	timer  time.Duration
	// armed says that the next boot starts it, and ticking that this boot's timer runs.
	armed, ticking bool
	timers         int
	// fallback is the one that the staged command line names, and bootedWith the one on that of this boot.
	fallback, bootedWith string
}

// stage is stage.sh.
func (m *machine) stage(vars shellVars, f *factLines) (status int) {
	m.trial.staged, m.trial.armed = "", false
	switch obstacle := cmp.Or(m.trial.obstacle, m.trial.lateObstacle); {
	case obstacle != "":
		f.say("obstacle", obstacle)
	case !m.stores(vars["toplevel"]), m.flawOf(vars["toplevel"]) == flawCheck && !vars.is("no_check"):
		return 1
	default:
		m.trial.staged, m.trial.fallback, m.trial.timer = vars["toplevel"], vars["fallback"], vars.seconds("seconds")
		f.say("staged", "yes")
	}
	return 0
}

// bootOnTrial starts the staged system in place of the default, unless the loader ignores the request.
func (m *machine) bootOnTrial() {
	t := &m.trial
	once := t.armed && m.flawOf(t.staged) != flawFallback
	t.armed, t.ticking, t.bootedWith = false, once && t.timer > 0, ""
	if !once {
		return
	}
	m.booted, t.bootedWith = t.staged, t.fallback
	switch flaw := m.flawOf(t.staged); {
	case t.timer == 0 || flaw == flawNoBoot:
	case flaw == flawPanics:
		m.after(m.restarts+7*time.Second, m.reboot)
	default:
		m.setTrialTimer(m.restarts + t.timer)
	}
}

// setTrialTimer replaces the timer of this boot.
func (m *machine) setTrialTimer(wait time.Duration) {
	m.trial.timers++
	timer := m.trial.timers
	m.after(wait, func() {
		if timer != m.trial.timers || !m.trial.ticking {
			return
		}
		m.trial.ticking = false
		if m.profile != m.booted && m.runs == m.booted {
			m.reboot()
		}
	})
}

// clearTrial is clear.sh.
func (m *machine) clearTrial() { m.trial.staged, m.trial.armed, m.trial.ticking = "", false, false }

// sayTrial is trial_facts of trial.sh.
func (m *machine) sayTrial(f *factLines) {
	f.say("trial-obstacle", cmp.Or(m.trial.obstacle, "none"))
	f.sayIf(m.trial.passphrase, "trial-passphrase", "yes")
	base, newest := m.baseOf(m.booted), 0
	for _, number := range slices.Sorted(maps.Keys(m.generations)) {
		if m.generations[number] == base {
			newest = number
		}
	}
	f.sayIf(base != "", "trial-booted", fmt.Sprint(newest, " ", base))
	f.sayIf(m.trial.bootedWith == m.profile, "trial-fallback", "yes")
	f.sayIf(m.systems[base].kernel == m.systems[m.profile].kernel, "trial-same-kernel", "yes")
}
