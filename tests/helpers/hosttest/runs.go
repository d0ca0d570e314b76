package hosttest

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// supervisedRun is a supervised run on a machine, as the programs of package activate do it.
type supervisedRun struct {
	// state and status are as a probe prints them.
	id, name, toplevel, state, status string
	// vars are the inputs of its program, and limit is its RuntimeMaxSec.
	vars  Vars
	limit time.Duration
	// by is the node whose deploy has started it; nil for a stranger's.
	by *Node
	// locks says that it has the lock, and read that a deployer has its result.
	locks, read bool
	tries       int
	// log is its output, and result what log.sh says about its end.
	log, result string
	// holder is the deploy under whose lock a guard was started, and atEnd gives that lock back.
	holder string
	atEnd  func()
}

func (r *supervisedRun) over() bool { return r.state == "ended" || r.state == "confirmed" }

// end ends the run with an exit code, and more lines for who follows it.
func (r *supervisedRun) end(status int, more string) {
	r.state, r.status, r.locks = "ended", strconv.Itoa(status), false
	r.result = fmt.Sprintf("ended yes\nservice-result success\nexit-code exited\nexit-status %d\n%stries %d\n", status, more, r.tries)
	if r.atEnd != nil {
		r.atEnd()
	}
}

// did notes that the run has changed the machine, for the oracle.
func (r *supervisedRun) did(what deed) {
	if r.by != nil {
		r.by.deeds |= what
	}
}

func (m *Machine) runOf(id, name string) *supervisedRun {
	for _, r := range m.supervised {
		if r.id == id && r.name == name {
			return r
		}
	}
	if g := m.guardOf(id); g != nil && name == "back" {
		return g.supervisedRun
	}
	return nil
}

// hasEndedActivation is true for a guard that has none, too.
func (m *Machine) hasEndedActivation(id string) bool {
	test := m.runOf(id, "test")
	return test == nil || test.over()
}

// StartRun is start.sh up to the unit's start. It returns what the script says if no run begins.
func (m *Machine) StartRun(by *Node, session Vars) (refusal string) {
	id, name, toplevel := session["id"], session["name"], session["toplevel"]
	switch {
	case m.runOf(id, name) != nil || session["boot_id"] != m.BootID():
		return ""
	case session.is("again") && m.Running != session["running"]:
		return "superseded yes\n"
	}
	if earlier := strings.TrimPrefix(session["settles"], "/run/deploy-ssh/"); m.order("settle", earlier) == "acted" {
		return "not-scheduled the steps before it had cut the host off\n"
	}
	if session.is("accepts") {
		m.accept(id)
	}
	if name == "test" && m.Collects > 0 {
		m.Collects--
		delete(m.Valid, toplevel)
	}
	switch {
	case !m.stores(toplevel) && name != "dry-activate":
		return "collected yes\n"
	case m.Unscheduled:
		return "not-scheduled Failed to start transient service unit\n"
	}
	vars := inputsOf(session["run_script"])
	r := &supervisedRun{id: id, name: name, toplevel: toplevel, state: "running", vars: vars, limit: session.seconds("limit"), by: by}
	m.supervised = append(m.supervised, r)
	if session["back_unit"] != "" {
		back := &supervisedRun{id: id, name: "back", toplevel: session["old"], state: "waiting", by: by, holder: m.Lock.ID}
		back.vars = inputsOf(session["back_script"])
		m.supervised = append(m.supervised, back)
		m.awaitConfirmation(r, back, time.Duration(session.number("settle"))*time.Millisecond)
	}
	m.try(r)
	return ""
}

// awaitConfirmation takes the machine back unless a login comes in time after the activation.
func (m *Machine) awaitConfirmation(test, back *supervisedRun, settle time.Duration) {
	if !test.over() {
		m.After(time.Second, func() { m.awaitConfirmation(test, back, settle) })
		return
	}
	m.After(settle+back.vars.seconds("confirm"), func() { m.giveUp(back) })
}

// giveUp lets a way back begin that waits for a login.
func (m *Machine) giveUp(back *supervisedRun) {
	if back.state == "waiting" && m.hasEndedActivation(back.id) {
		back.state = "running"
		m.try(back)
	}
}

// confirm is confirm.sh.
func (m *Machine) confirm(id, lock string) (answer string) {
	answer = "confirmed"
	for _, back := range m.supervised {
		own := back.id == id
		switch {
		case back.name != "back" || back.state == "confirmed" || !own && (back.over() || !m.hasEndedActivation(back.id)):
		case back.state == "waiting" && !own && m.Lock.ID != lock:
		case back.state == "waiting":
			back.settle()
		case own:
			answer = "back"
		case answer == "confirmed" && (m.Running == back.vars["undone"] || m.Running == back.toplevel):
			answer = "taken-back"
		}
	}
	return answer
}

// try begins the work of a run as soon as it gets the lock.
func (m *Machine) try(r *supervisedRun) {
	r.tries++
	holder := m.LockHolder
	for _, other := range m.supervised {
		if other.locks {
			holder = "deploy-ssh run " + other.id
		}
	}
	switch {
	case holder != "" && r.tries >= r.vars.number("attempts"):
		r.end(75, "locked "+holder+"\n")
	case holder != "":
		m.After(time.Second, func() { m.try(r) })
	case r.name == "dry-activate":
		r.log = "would restart the following units: app.service\n"
		r.end(0, "")
	case r.name == "boot":
		m.makeEntry(r)
	case r.name == "test":
		earlier := m.Unproven
		m.Rescue = nil
		m.baseline(r)
		m.stamp(r)
		m.activate(r)
		if earlier == nil && r.over() && r.status == "1" { // forget_baseline of baseline.sh
			m.Unproven = nil
		}
	case m.Running != r.vars["undone"] && m.Running != r.toplevel:
		r.log = "Error: somebody has switched to another system meanwhile, so the host stays there\n"
		r.end(76, "")
	default:
		r.atEnd = m.seizeHold(r.holder)
		if r.vars["restore"] != "" {
			m.restoreSecrets(r.toplevel)
			m.BadKey = m.BadKey && m.SecretStates["sshd"] == host.SecretSame
		}
		m.activate(r)
	}
}

// activate is switch-to-configuration test.
func (m *Machine) activate(r *supervisedRun) {
	flaw, takes := m.FlawOf(r.toplevel), m.SwitchTime
	if flaw == FlawCheck && !r.vars.is("no_check") {
		r.log = Private + "\nPre-switch check 'disk' failed\nPre-switch checks failed\n"
		r.end(1, "reached "+m.Running+"\n")
		return
	}
	r.locks, r.log, m.halfway = true, "activating the configuration...\n", false
	if r.name != "back" || r.toplevel != m.Running { // the guard of a rotation activates the running system again
		r.did(didActivate)
	}
	if flaw == FlawEarly {
		r.log += "Failed to run activate script " + Private + "\n"
		r.end(2, "reached "+m.Running+"\n")
		return
	}
	if m.SetRunning(r.toplevel); flaw == FlawHangs {
		takes = time.Hour
	}
	if m.Crashes {
		m.Reboots++
		m.supervised, m.guards = nil, nil
		return
	}
	if r.limit > 0 && takes > r.limit {
		m.After(r.limit, func() {
			r.end(0, "")
			r.status, m.halfway = "TERM", true
			r.result = "ended yes\nservice-result timeout\nexit-code killed\nexit-status TERM\njob start app.service\ntries 1\n"
		})
		return
	}
	m.After(takes, func() {
		r.by.risks("the activation of " + r.toplevel)
		status := 0
		switch {
		case flaw == FlawKilled:
			status, m.halfway = 137, true
		case flaw == FlawSnippet:
			status, r.log = 2, r.log+Private+"\nActivation script snippet 'users' failed (1)\n"
		case flaw == FlawSecret:
			status, r.log = 4, r.log+Private+"\nActivation script snippet 'secrets' failed (1)\nwarning: the following units failed: app.service\n"
		case len(m.FailedUnits) > 0:
			status, r.log = 4, r.log+"warning: the following units failed: "+strings.Join(m.FailedUnits, ", ")+"\n"
		}
		r.end(status, "reached "+m.Running+"\n")
	})
}

// makeEntry sets the profile, and is switch-to-configuration boot.
func (m *Machine) makeEntry(r *supervisedRun) {
	surplus := strings.Fields(r.vars["surplus"])
	if m.Running != r.vars["running"] || len(surplus) > 0 && m.SystemProfile != r.toplevel {
		r.end(76, "superseded yes\n")
		return
	}
	if m.UnmadeEntry = r.toplevel; m.ProfileFails && m.SystemProfile != r.toplevel {
		r.end(76, "profile-error error: No space left on device\n")
		return
	}
	entry := didMakeEntry
	if m.Trial.Staged != "" && m.Trial.Staged != r.toplevel {
		entry = didSetFallback
	}
	if r.did(didRunLoader); m.SystemProfile != r.toplevel {
		r.did(didSetProfile)
	}
	generation := r.vars.number("generation")
	if m.StartsNewest {
		generation = 0
	}
	m.SetProfile(r.toplevel, generation)
	if m.stamp(r); m.FlawOf(m.Running) == FlawLateUnit {
		m.FailUnit("late.service")
	}
	r.locks = true
	m.After(m.InstallTime, func() {
		if m.LoaderFails {
			r.log = Private + "\nFailed to install bootloader\n"
			r.end(1, "")
			return
		}
		if (!m.LoaderLies || m.Container != "") && m.BootEntry != r.toplevel {
			m.BootEntry = r.toplevel
			r.did(entry)
		}
		for _, word := range surplus {
			if number, _ := strconv.Atoi(word); number != m.Generation {
				delete(m.Generations, number)
			}
		}
		m.UnmadeEntry = ""
		r.end(0, "")
	})
}

// removeOldRuns forgets the deploys whose runs are all finished, but for this one.
func (m *Machine) removeOldRuns(id string) {
	stay := map[string]bool{id: true}
	for _, r := range m.supervised {
		stay[r.id] = stay[r.id] || !r.read && r.state != "confirmed" || m.Unproven != nil && r.name == "back" && r.state == "ended"
	}
	m.supervised = slices.DeleteFunc(m.supervised, func(r *supervisedRun) bool { return !stay[r.id] })
}

// baseline notes the failed units before an activation; see baseline.sh.
func (m *Machine) baseline(r *supervisedRun) {
	m.activated = r.id
	fresh := r.vars.is("fresh") && m.Running == r.vars["running"]
	if r.vars.is("retracts") && m.Unproven == nil && m.accepted != nil && slices.Index(m.accepted.Systems, m.Running) == len(m.accepted.Systems)-1 {
		m.Unproven, m.accepted, fresh = m.accepted, nil, false
	}
	note := cmp.Or(m.Unproven, m.unseenBoot())
	switch {
	case fresh || note == nil:
		note = &Baseline{m.Running, []string{r.toplevel}, m.FailedUnits}
	case note.Systems[len(note.Systems)-1] != r.toplevel:
		note = &Baseline{note.Before, append(slices.Clone(note.Systems), r.toplevel), note.FailedUnits}
	}
	m.Unproven = note
}

// accept is accept.sh.
func (m *Machine) accept(id string) {
	if m.activated != id && m.activated != "" {
		return
	}
	m.Unproven, m.accepted = nil, cmp.Or(m.Unproven, m.accepted)
	if m.UnseenReboot != nil && (m.UnseenReboot.Systems[0] == m.BaseOf(m.Running) || m.UnseenReboot.Systems[0] != m.SystemProfile) {
		m.UnseenReboot = nil
	}
}

// noteOf is the note that doubt.sh and reboot.sh write.
func noteOf(vars Vars) *Baseline {
	note := &Baseline{Before: vars["old"], Systems: []string{vars["toplevel"]}}
	for unit := range strings.SplitSeq(vars["failed"], "\n") {
		if strings.Contains(unit, " ") {
			break
		}
		note.FailedUnits = append(note.FailedUnits, unit)
	}
	return note
}

// stamp is leave_stamp of stamp.sh, and the line of the history.
func (m *Machine) stamp(r *supervisedRun) {
	m.RecordChange(r.name, r.vars["change"])
	switch stamp := r.vars["stamp"]; {
	case stamp == "":
	case r.vars.is("rollback"):
		m.DeployRecords[r.toplevel+" rolled-back"] = stamp
	default:
		for key := range m.DeployRecords {
			if key == r.toplevel+" rolled-back" || r.name == "boot" && strings.HasSuffix(key, " rolled-back") {
				delete(m.DeployRecords, key)
			}
		}
		m.DeployRecords[r.toplevel+" deployed"] = stamp
		if r.by != nil {
			r.by.stamped = append(r.by.stamped, r.toplevel)
		}
	}
}
