package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// fakeRun is a supervised run on a machine, as the programs of package activate do it.
type fakeRun struct {
	// state and status are as a probe prints them.
	id, name, toplevel, state, status string
	// vars are the inputs of its program, and limit is its RuntimeMaxSec.
	vars  shellVars
	limit time.Duration
	// by is the member whose deploy has started it; nil for a stranger's.
	by *member
	// locks says that it has the lock, and read that a deployer has its result.
	locks, read bool
	tries       int
	// log is its output, and result what log.sh says about its end.
	log, result string
}

func (r *fakeRun) over() bool { return r.state == "ended" || r.state == "confirmed" }

// end ends the run with an exit code, and more lines for who follows it.
func (r *fakeRun) end(status int, more string) {
	r.state, r.status, r.locks = "ended", strconv.Itoa(status), false
	r.result = fmt.Sprintf("ended yes\nservice-result success\nexit-code exited\nexit-status %d\n%stries %d\n", status, more, r.tries)
}

// did notes that the run has changed the machine, for the oracle.
func (r *fakeRun) did(what deed) {
	if r.by != nil {
		r.by.deeds |= what
	}
}

func (m *machine) runOf(id, name string) *fakeRun {
	for _, r := range m.supervised {
		if r.id == id && r.name == name {
			return r
		}
	}
	return nil
}

// start is start.sh up to the unit's start. It returns what the script says if no run begins.
func (m *machine) start(by *member, session shellVars) (refusal string) {
	id, name, toplevel := session["id"], session["name"], session["toplevel"]
	switch {
	case m.runOf(id, name) != nil || session["boot_id"] != m.bootID():
		return ""
	case session.is("again") && m.runs != session["running"]:
		return "superseded yes\n"
	}
	if session.is("accepts") {
		m.accept(id)
	}
	if name == "test" && m.collects > 0 {
		m.collects--
		delete(m.valid, toplevel)
	}
	switch {
	case !m.stores(toplevel) && name != "dry-activate":
		return "collected yes\n"
	case m.unscheduled:
		return "not-scheduled Failed to start transient service unit\n"
	}
	vars := inputsOf(session["run_script"])
	r := &fakeRun{id: id, name: name, toplevel: toplevel, state: "running", vars: vars, limit: session.seconds("limit"), by: by}
	m.supervised = append(m.supervised, r)
	if session["back_unit"] != "" {
		back := &fakeRun{id: id, name: "back", toplevel: session["old"], state: "waiting", by: by}
		back.vars = inputsOf(session["back_script"])
		m.supervised = append(m.supervised, back)
		m.awaitConfirmation(r, back, time.Duration(session.number("settle"))*time.Millisecond)
	}
	m.try(r)
	return ""
}

// awaitConfirmation takes the machine back unless a login comes in time after the activation.
func (m *machine) awaitConfirmation(test, back *fakeRun, settle time.Duration) {
	if !test.over() {
		m.after(time.Second, func() { m.awaitConfirmation(test, back, settle) })
		return
	}
	m.after(settle+back.vars.seconds("confirm"), func() { m.giveUp(back) })
}

// giveUp lets a way back begin that waits for a login.
func (m *machine) giveUp(back *fakeRun) {
	if back.state == "waiting" && m.runOf(back.id, "test").over() {
		back.state = "running"
		m.try(back)
	}
}

// confirm is confirm.sh.
func (m *machine) confirm(id string) (answer string) {
	answer = "confirmed"
	for _, back := range m.supervised {
		test, own := m.runOf(back.id, "test"), back.id == id
		switch {
		case back.name != "back" || back.state == "confirmed" || !own && (back.over() || !test.over()):
		case back.state == "waiting":
			back.end(0, "")
			back.state, back.status = "confirmed", ""
		case own:
			answer = "back"
		case answer == "confirmed" && (m.runs == test.toplevel || m.runs == back.toplevel):
			answer = "taken-back"
		}
	}
	return answer
}

// try begins the work of a run as soon as it gets the lock.
func (m *machine) try(r *fakeRun) {
	r.tries++
	holder := m.lockHolder
	for _, other := range m.supervised {
		if other.locks {
			holder = "deploy-ssh run " + other.id
		}
	}
	switch {
	case holder != "" && r.tries >= r.vars.number("attempts"):
		r.end(75, "locked "+holder+"\n")
	case holder != "":
		m.after(time.Second, func() { m.try(r) })
	case r.name == "dry-activate":
		r.log = "would restart the following units: app.service\n"
		r.end(0, "")
	case r.name == "boot":
		m.makeEntry(r)
	case r.name == "test":
		earlier := m.unproven
		m.baseline(r)
		m.stamp(r)
		m.activate(r)
		if earlier == nil && r.over() && r.status == "1" { // forget_baseline of baseline.sh
			m.unproven = nil
		}
	case m.runs != r.vars["undone"] && m.runs != r.toplevel:
		r.log = "Error: somebody has switched to another system meanwhile, so the host stays there\n"
		r.end(76, "")
	default:
		if r.vars["restore"] != "" {
			m.restoreSecrets(r.toplevel)
			m.badKey = m.badKey && m.secrets["sshd"] == host.SecretSame
		}
		m.activate(r)
	}
}

// activate is switch-to-configuration test.
func (m *machine) activate(r *fakeRun) {
	flaw, takes := m.flawOf(r.toplevel), m.switches
	if flaw == flawCheck && !r.vars.is("no_check") {
		r.log = "Pre-switch check 'disk' failed\nPre-switch checks failed\n"
		r.end(1, "reached "+m.runs+"\n")
		return
	}
	r.locks, r.log, m.halfway = true, "activating the configuration...\n", false
	r.did(didActivate)
	if flaw == flawEarly {
		r.log += "Failed to run activate script\n"
		r.end(2, "reached "+m.runs+"\n")
		return
	}
	if m.enter(r.toplevel); flaw == flawHangs {
		takes = time.Hour
	}
	if m.crashes {
		m.reboots++
		m.supervised = nil
		return
	}
	if r.limit > 0 && takes > r.limit {
		m.after(r.limit, func() {
			r.end(0, "")
			r.status, m.halfway = "TERM", true
			r.result = "ended yes\nservice-result timeout\nexit-code killed\nexit-status TERM\njob start app.service\ntries 1\n"
		})
		return
	}
	m.after(takes, func() {
		r.by.risks("the activation of " + r.toplevel)
		status := 0
		switch {
		case flaw == flawKilled:
			status, m.halfway = 137, true
		case flaw == flawSnippet:
			status, r.log = 2, r.log+"Activation script snippet 'users' failed (1)\n"
		case flaw == flawSecret:
			status, r.log = 4, r.log+"Activation script snippet 'secrets' failed (1)\nwarning: the following units failed: app.service\n"
		case len(m.failed) > 0:
			status, r.log = 4, r.log+"warning: the following units failed: "+strings.Join(m.failed, ", ")+"\n"
		}
		r.end(status, "reached "+m.runs+"\n")
	})
}

// makeEntry sets the profile, and is switch-to-configuration boot.
func (m *machine) makeEntry(r *fakeRun) {
	surplus := strings.Fields(r.vars["surplus"])
	if m.runs != r.vars["running"] || len(surplus) > 0 && m.profile != r.toplevel {
		r.end(76, "superseded yes\n")
		return
	}
	if m.unmade = r.toplevel; m.profileFails && m.profile != r.toplevel {
		r.end(76, "profile-error error: No space left on device\n")
		return
	}
	entry := didMakeEntry
	if m.trial.staged != "" && m.trial.staged != r.toplevel {
		entry = didSetFallback
	}
	if r.did(didRunLoader); m.profile != r.toplevel {
		r.did(didSetProfile)
	}
	m.install(r.toplevel, r.vars.number("generation"))
	if m.stamp(r); m.flawOf(m.runs) == flawLateUnit {
		m.fail("late.service")
	}
	r.locks = true
	m.after(m.installs, func() {
		if m.loaderFails {
			r.log = "Failed to install bootloader\n"
			r.end(1, "")
			return
		}
		if (!m.loaderLies || m.container != "") && m.boots != r.toplevel {
			m.boots = r.toplevel
			r.did(entry)
		}
		for _, word := range surplus {
			if number, _ := strconv.Atoi(word); number != m.generation {
				delete(m.generations, number)
			}
		}
		m.unmade = ""
		r.end(0, "")
	})
}

// removeOldRuns forgets the deploys whose runs are all finished, but for this one.
func (m *machine) removeOldRuns(id string) {
	stay := map[string]bool{id: true}
	for _, r := range m.supervised {
		stay[r.id] = stay[r.id] || !r.read && r.state != "confirmed" || m.unproven != nil && r.name == "back" && r.state == "ended"
	}
	m.supervised = slices.DeleteFunc(m.supervised, func(r *fakeRun) bool { return !stay[r.id] })
}

// baseline notes the failed units before an activation; see baseline.sh.
func (m *machine) baseline(r *fakeRun) {
	m.activated = r.id
	fresh := r.vars.is("fresh") && m.runs == r.vars["running"]
	if r.vars.is("retracts") && m.unproven == nil && m.accepted != nil && slices.Index(m.accepted.systems, m.runs) == len(m.accepted.systems)-1 {
		m.unproven, m.accepted, fresh = m.accepted, nil, false
	}
	note := cmp.Or(m.unproven, m.unseenBoot())
	switch {
	case fresh || note == nil:
		note = &failedBefore{m.runs, []string{r.toplevel}, m.failed}
	case note.systems[len(note.systems)-1] != r.toplevel:
		note = &failedBefore{note.before, append(slices.Clone(note.systems), r.toplevel), note.failed}
	}
	m.unproven = note
}

// accept is accept.sh.
func (m *machine) accept(id string) {
	if m.activated != id && m.activated != "" {
		return
	}
	m.unproven, m.accepted = nil, cmp.Or(m.unproven, m.accepted)
	if m.unseen != nil && (m.unseen.systems[0] == m.baseOf(m.runs) || m.unseen.systems[0] != m.profile) {
		m.unseen = nil
	}
}

// noteOf is the note that doubt.sh and reboot.sh write.
func noteOf(vars shellVars) *failedBefore {
	note := &failedBefore{before: vars["old"], systems: []string{vars["toplevel"]}}
	for unit := range strings.SplitSeq(vars["failed"], "\n") {
		if strings.Contains(unit, " ") {
			break
		}
		note.failed = append(note.failed, unit)
	}
	return note
}

// stamp is leave_stamp of stamp.sh, and the line of the history.
func (m *machine) stamp(r *fakeRun) {
	m.recordChange(r.name, r.vars["change"])
	switch stamp := r.vars["stamp"]; {
	case stamp == "":
	case r.vars.is("rollback"):
		m.origins[r.toplevel+" rolled-back"] = stamp
	default:
		for key := range m.origins {
			if key == r.toplevel+" rolled-back" || r.name == "boot" && strings.HasSuffix(key, " rolled-back") {
				delete(m.origins, key)
			}
		}
		m.origins[r.toplevel+" deployed"] = stamp
		if r.by != nil {
			r.by.stamped = append(r.by.stamped, r.toplevel)
		}
	}
}
