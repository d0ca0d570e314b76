package hosttest

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// actionGuard is the part of a guard that has steps and profiles; see actions.sh in package activate.
type actionGuard struct {
	*supervisedRun
	actions []guardedAction
	// settled is how many of them a test login has followed.
	settled int
	// heard is when the deployer last gave a sign.
	heard time.Time
}

// guardedAction has the inputs of give.sh.
type guardedAction struct {
	kind, name, undo string
	// letIn says that logins worked before it.
	letIn bool
}

// undoTime is how long a guard's undos take.
const undoTime = 20 * time.Second

func (m *Machine) guardOf(id string) *actionGuard {
	for _, g := range m.guards {
		if g.id == id {
			return g
		}
	}
	return nil
}

// give is give.sh.
func (m *Node) give(vars Vars) (state string) {
	id := strings.TrimPrefix(vars["dir"], "/run/deploy-ssh/")
	if vars.number("number") == 1 && m.guardOf(id) == nil {
		run := &supervisedRun{id: id, name: "back", toplevel: vars["old"], state: "waiting", vars: inputsOf(vars["back_script"]), by: m, holder: m.Lock.ID}
		m.guards = append(m.guards, &actionGuard{supervisedRun: run, heard: m.Now})
		m.awaitSilence(m.guardOf(id))
	}
	if g := m.guardOf(id); g != nil && g.state == "waiting" {
		kind, name, _ := strings.Cut(vars["action_name"], " ")
		g.actions = append(g.actions[:vars.number("number")-1], guardedAction{kind, name, vars["undo"], m.LetsIn()})
	}
	return m.guardState(id)
}

// hearDeployer notes a sign of the node's deployer.
func (m *Node) hearDeployer() {
	for _, g := range m.guards {
		if g.by == m && g.holder == m.prelude["hold_id"] {
			g.heard = m.Now
		}
	}
}

func (m *Machine) awaitSilence(g *actionGuard) {
	switch left := g.heard.Add(g.vars.seconds("silence")).Sub(m.Now); {
	case g.state != "waiting" || slices.Contains(m.supervised, g.supervisedRun):
	case m.activatesProfile():
		m.After(g.vars.seconds("silence"), func() { m.awaitSilence(g) })
	case left > 0:
		m.After(left, func() { m.awaitSilence(g) })
	default:
		m.decideOnEvidence(g)
	}
}

func (m *Machine) activatesProfile() bool {
	for _, p := range m.Profiles {
		if r := p.run(0); r != nil && r.State == "running" {
			return true
		}
	}
	return false
}

// decideOnEvidence undoes the actions after which logins have stopped working, as far as the host can see that.
func (m *Machine) decideOnEvidence(g *actionGuard) {
	if g.state != "waiting" || m.activatesProfile() || slices.Contains(m.supervised, g.supervisedRun) {
		return
	}
	var culprits []guardedAction
	for _, action := range g.actions[g.settled:] {
		isProfileAtFault := action.kind == "profile" && m.Profiles[action.name] != nil && m.Flaws[m.Profiles[action.name].Running] == FlawLocksOut
		if action.letIn && (isProfileAtFault || action.name == m.lockedOutBy) {
			culprits = append(culprits, action)
		}
	}
	if len(culprits) == 0 {
		g.settle()
		return
	}
	m.undoActions(g, culprits)
}

func (r *supervisedRun) settle() {
	r.end(0, "")
	r.state, r.status = "confirmed", ""
}

// undoActions is undo.sh.
func (m *Machine) undoActions(g *actionGuard, culprits []guardedAction) {
	g.state = "running"
	returnHold := m.seizeHold(g.holder)
	m.After(undoTime, func() {
		m.Rescue = []string{"run " + g.id + " " + g.toplevel, "deploy " + g.vars["deploy"], "event the host was cut off: by an action"}
		for _, action := range slices.Backward(culprits) {
			if action.undo != "" {
				m.Rescue = append(m.Rescue, g.by.undoAction(action))
			}
		}
		if g.vars["restore"] != "" && !g.vars.is("secrets_settled") && g.settled == 0 {
			m.restoreSecrets(inputsOf(g.vars["restore"])["next"])
			m.BadKey = m.BadKey && m.SecretStates["sshd"] == host.SecretSame
			m.Rescue = append(m.Rescue, "undid secrets")
		}
		m.After(m.SwitchTime/4, func() { // for a profile's activation
			g.end(0, "")
			returnHold()
		})
	})
}

// undoAction runs an undo, and returns the line of the guard's record.
func (m *Node) undoAction(action guardedAction) string {
	if action.kind == "profile" {
		p, vars := m.Profiles[action.name], inputsOf(inputsOf(action.undo)["to_undo"])
		vars["number"] = strconv.Itoa(len(p.Runs) + 1)
		m.BeginProfileRun(m, p, vars)
		return "undid profile " + action.name
	}
	m.site.saw(m.Name, "undo "+action.name)
	if m.undoStep(action.name) != nil {
		return "not-undone step " + action.name
	}
	return "undid step " + action.name
}

// guardState is guard_state of guardstate.sh.
func (m *Machine) guardState(id string) string {
	switch r := m.runOf(id, "back"); {
	case r == nil || r.state == "confirmed":
		return "over"
	case r.state != "waiting":
		return "acted"
	case m.activatesProfile() || !m.hasEndedActivation(id):
		return "busy"
	}
	return "waiting"
}

// order is order.sh.
func (m *Machine) order(order, id string) (state string) {
	r := m.runOf(id, "back")
	switch state := m.guardState(id); {
	case state == "over" || order == "report":
	case order == "stop" || (order == "settle" && state != "acted"):
		r.settle()
	case state == "acted":
	case order == "pass":
		m.guardOf(id).settled = len(m.guardOf(id).actions)
	case order == "undo":
		m.undoActions(m.guardOf(id), m.guardOf(id).actions[m.guardOf(id).settled:])
	}
	return m.guardState(id)
}

// guardRestarts is restarts.sh, at the end of the restarts.
func (m *Node) guardRestarts(script string) {
	vars := inputsOf(script)
	id := strings.TrimPrefix(vars["dir"], "/run/deploy-ssh/")
	back := m.runOf(id, "back")
	if back == nil {
		back = &supervisedRun{id: id, name: "back", toplevel: vars["old"], state: "waiting", vars: inputsOf(vars["back_script"]), by: m, holder: m.Lock.ID}
	}
	if !slices.Contains(m.supervised, back) {
		m.supervised = append(m.supervised, back)
		m.After(back.vars.seconds("confirm"), func() { m.giveUp(back) })
	}
}

// sayGuards is guards.sh.
func (m *Machine) sayGuards(f *factLines) {
	say := func(r *supervisedRun, kind string) {
		f.sayIf(r.name == "back" && r.state == "waiting", "guard", r.id+" "+kind+" waiting")
		f.sayIf(r.name == "back" && r.state == "running", "guard", r.id+" "+kind+" acting")
	}
	for _, r := range m.supervised {
		say(r, "system")
	}
	for _, g := range m.guards {
		if !slices.Contains(m.supervised, g.supervisedRun) {
			say(g.supervisedRun, "actions")
		}
	}
	f.say("rescue", m.Rescue...)
}

// hasWaitingGuard reports whether one may still undo steps or profiles.
func (m *Machine) hasWaitingGuard() bool {
	return slices.ContainsFunc(m.guards, func(g *actionGuard) bool { return !g.over() })
}
