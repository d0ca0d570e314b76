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
		m.trial.staged, m.trial.timer = vars["toplevel"], vars.seconds("seconds")
		f.say("staged", "yes")
	}
	return 0
}

// bootOnTrial starts the staged system in place of the default, unless the loader ignores the request.
func (m *machine) bootOnTrial() {
	t := &m.trial
	once := t.armed && m.flawOf(t.staged) != flawFallback
	t.armed, t.ticking = false, once && t.timer > 0
	if !once {
		return
	}
	m.booted = t.staged
	switch flaw := m.flawOf(t.staged); {
	case t.timer == 0 || flaw == flawNoBoot:
	case flaw == flawPanics:
		m.after(m.restarts+7*time.Second, m.reboot)
	default:
		m.after(m.restarts+t.timer, func() {
			if m.trial.ticking && m.profile != m.booted && m.runs == m.booted {
				m.reboot()
			}
			m.trial.ticking = m.trial.ticking && m.down
		})
	}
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
	f.sayIf(m.systems[base].kernel == m.systems[m.profile].kernel, "trial-same-kernel", "yes")
}
