package hosttest

import (
	"cmp"
	"time"
)

// Trial is what package trial has put on a machine.
type Trial struct {
	// Obstacle rules out a trial boot, and passphrase says that a disk is encrypted. LateObstacle shows only when the files are copied.
	Obstacle, LateObstacle string
	Passphrase             bool
	// Loaders are the builds of GRUB that systems install, and loader is the system whose installer ran last before a trial.
	Loaders map[string]string
	loader  string
	// NewKind is the kind of loader that the wanted system has, if that is not GRUB.
	NewKind string
	// ignored says that the loader ignores one-time entries, and Full that only one more kernel fits.
	ignored, Full bool
	// Staged is the system whose files are in /boot, and timer the one on its command line.
	Staged string
	timer  time.Duration
	// armed says that the next boot starts it, and ticking that this boot's timer runs.
	armed, ticking bool
	timers         int
	// fallback is the one that the staged command line names, and bootedWith the one on that of this boot.
	fallback, bootedWith string
	// lastResort follows the fallback once its entry is written. chain are the systems that the next boots start in place of the default.
	lastResort string
	chain      []string
	// BootHangs is a system that answers, but whose boot deploy-ssh never gets to read to its end.
	BootHangs string
	// Rival is a system that somebody makes the default while the trial boot is being checked.
	Rival string
	// log is what postmortem.sh finds.
	log string
}

// stage is stage.sh.
func (m *Machine) stage(vars Vars, f *factLines) (status int) {
	toplevel := vars["toplevel"]
	switch obstacle := cmp.Or(m.Trial.Obstacle, m.Trial.LateObstacle); {
	case toplevel != "" && obstacle != "":
		f.say("obstacle", obstacle)
	case toplevel != "" && (!m.stores(toplevel) || (m.FlawOf(toplevel) == FlawCheck && !vars.is("no_check"))):
		return 1
	default:
		m.removeTrial()
		m.Trial.Staged, m.Trial.fallback, m.Trial.timer = cmp.Or(toplevel, vars["fallback"]), vars["fallback"], vars.seconds("seconds")
		f.say("staged", "yes")
	}
	return 0
}

// armTrial is arm_trial, and also notes which loader the runs of this boot have installed.
func (m *Machine) armTrial(asked bool) {
	t := &m.Trial
	for _, r := range m.supervised {
		if r.name == "boot" && r.status == "0" {
			t.loader = cmp.Or(r.vars["installer_of"], r.toplevel)
		}
	}
	t.armed = asked && t.Staged != ""
	if t.armed && t.lastResort != "" {
		t.chain = []string{t.fallback, t.lastResort}
	}
}

// bootOnTrial starts the staged system or a fallback in place of the default, unless the loader ignores the request.
func (m *Machine) bootOnTrial() {
	t := &m.Trial
	armed := t.armed && t.Staged != t.fallback
	t.armed, t.ticking, t.bootedWith = false, false, ""
	if m.SystemProfile != t.fallback { // an installer has rewritten the menu
		t.chain = nil
	}
	switch {
	case m.FlawOf(t.loader) == FlawLoader:
		m.LockedOut = true
	case armed && (t.ignored || m.FlawOf(t.Staged) == FlawFallback):
		t.chain, t.log = nil, "ignored-by grub\n"
	case armed:
		m.startTrial()
	case len(t.chain) == 2:
		m.startPrevious()
	case len(t.chain) == 1:
		m.Booted, m.BootEntry = t.chain[0], t.chain[0]
	}
	if flaw := m.FlawOf(m.Booted); flaw == FlawOffline || flaw == FlawUpgrades {
		m.LockedOut = true
	}
}

func (m *Machine) startTrial() {
	t := &m.Trial
	m.Booted, t.bootedWith, t.ticking = t.Staged, t.fallback, t.timer > 0
	switch flaw := m.FlawOf(t.Staged); {
	case t.timer == 0 || flaw == FlawNoBoot:
	case flaw == FlawPanics:
		t.log += "error " + Private + "\n"
		m.After(m.RebootTime+7*time.Second, m.Reboot)
	case flaw == FlawUpgrades:
		t.log = "own-switch yes\n"
		fallthrough
	default:
		m.setTrialTimer(m.RebootTime + t.timer)
	}
}

// startPrevious is watch_previous of watch.sh.
func (m *Machine) startPrevious() {
	t := &m.Trial
	m.Booted, t.chain = t.chain[0], t.chain[1:]
	switch flaw := m.FlawOf(m.Booted); {
	case flaw != FlawOffline && flaw != FlawPanics && flaw != FlawNoBoot:
		m.After(m.RebootTime+10*time.Second, func() { t.chain = nil })
	case t.timer == 0 || flaw == FlawNoBoot:
	case flaw == FlawPanics:
		t.log += "error " + Private + "\n"
		m.After(m.RebootTime+7*time.Second, m.Reboot)
	default:
		t.log += "previous-failed it had no default route\n"
		m.After(m.RebootTime+t.timer, m.Reboot)
	}
}

// setTrialTimer replaces the timer of this boot.
func (m *Machine) setTrialTimer(wait time.Duration) {
	m.Trial.timers++
	timer := m.Trial.timers
	m.After(wait, func() {
		if timer != m.Trial.timers || !m.Trial.ticking {
			return
		}
		m.Trial.ticking = false
		if m.SystemProfile != m.Booted && m.Running == m.Booted {
			m.Reboot()
		}
	})
}

// removeTrial is remove_trial.
func (m *Machine) removeTrial() {
	t := &m.Trial
	if len(t.chain) == 1 && m.BootEntry == t.chain[0] {
		m.BootEntry = m.SystemProfile
	}
	t.Staged, t.armed, t.lastResort, t.chain, t.log = "", false, "", nil, ""
}

// clearTrial is clear.sh.
func (m *Machine) clearTrial() {
	m.removeTrial()
	m.Trial.ticking = false
	if m.Trial.Rival != "" {
		m.SetProfile(m.Trial.Rival, 0)
		m.BootEntry = m.Trial.Rival
	}
}

// sayTrial is trial_facts of trial.sh.
func (m *Machine) sayTrial(f *factLines, toplevel string) {
	t, base := &m.Trial, m.BaseOf(m.Booted)
	f.say("trial", "obstacle "+cmp.Or(t.Obstacle, "none"))
	f.sayIf(t.Passphrase, "trial", "passphrase")
	f.sayIf(base != "", "trial", "booted 946000000 "+base)
	f.sayIf(t.bootedWith == m.SystemProfile, "trial", "was-fallback")
	for _, line := range []string{
		"system " + base + " 9000000 /a 1 /b", "system " + toplevel + " 9000000 /c 1 /d",
		"installer " + toplevel + " read", "partition /boot 1 15000000 own", "complete",
	} {
		f.sayIf(t.Full, "boot-layout", line)
	}
	f.say("trial", "booted-loader grub "+t.Loaders[base])
	f.say("trial", "wanted-loader "+cmp.Or(t.NewKind, "grub")+" "+t.Loaders[toplevel])
}
