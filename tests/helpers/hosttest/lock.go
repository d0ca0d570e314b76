package hosttest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/process"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Lock is the line of hold.sh.
type Lock struct {
	ID, Who string
	Until   time.Time
	reboot  time.Duration
}

// boots begins another boot.
func (h *Lock) boots(now time.Time) { h.Until, h.reboot = now.Add(h.reboot), 0 }

// LockFor gives the machine to somebody else's deploy.
func (m *Machine) LockFor(user string, lease time.Duration) {
	who := host.Hold{Deployer: host.Deployer{User: user, Machine: "elsewhere"}}
	m.Lock = Lock{ID: user, Who: who.Line(), Until: time.Now().Add(lease)}
}

func (m *Machine) held() bool { return m.Lock.Until.After(time.Now()) }

func (m *Machine) sayHold() string {
	if m.Lock.ID == "" {
		return ""
	}
	left := (time.Until(m.Lock.Until) + time.Second - 1) / time.Second
	if m.Lock.Until.IsZero() {
		left = 0
	}
	return fmt.Sprint(m.Lock.ID, " ", m.Lock.Until.Unix(), " ", int(left), " ", m.Lock.Who)
}

var errTaken = &remote.ExitError{Doing: "talking to the host", Status: 75, Words: "another deploy has taken the host"}

// takeHold is the function hold.
func (m *Node) takeHold() error {
	v := m.prelude
	if v == nil {
		m.trespassed = m.OS == "" && !m.NonRoot // only root on NixOS can take the lock
		return nil
	}
	if m.Lock.ID == v["hold_id"]+"-guard" && m.held() {
		return nil
	}
	if h := m.Lock; h.ID != "" && h.ID != v["hold_id"] && !strings.HasPrefix(fmt.Sprint(h.ID, " ", h.Until.Unix(), "."), v["hold_after"]) {
		return errTaken
	}
	if v.is("hold_obeys_freeze") && m.Freeze != "" && strings.TrimSuffix(m.Lock.ID, "-guard") != v["hold_id"] {
		return errTaken
	}
	// All runs of a test have one process. A killed one has ended, but nobody can tell that of one on another machine.
	holder := EndedProcess
	if strings.Contains(v["hold_who"], `"machine":"elsewhere"`) {
		holder = "elsewhere:1"
	}
	m.Lock = Lock{ID: v["hold_id"], Who: strings.Replace(v["hold_who"], process.Name(), holder, 1), Until: time.Now().Add(v.seconds("hold_lease"))}
	return nil
}

// seizeHold gives the lock to the guard of a deploy, until the returned function is called.
func (m *Machine) seizeHold(deploy string) (giveBack func()) {
	earlier := m.Lock
	m.Lock = Lock{ID: deploy + "-guard", Who: "{}", Until: m.Now.Add(24 * time.Hour)}
	return func() {
		switch {
		case m.Lock.ID != deploy+"-guard":
		case earlier.ID != deploy:
			m.Lock.Until = time.Time{}
		case earlier.Until.IsZero():
			m.Lock = earlier
		default:
			m.Lock = Lock{ID: deploy, Who: earlier.Who, Until: m.Now.Add(15 * time.Second)}
		}
	}
}

// EndedProcess has an id above the largest that a kernel gives.
var EndedProcess = strings.Split(process.Name(), ":")[0] + ":2147483647"

func (m *Node) ownsHold() bool { return m.Lock.ID != "" && m.Lock.ID == m.prelude["hold_id"] }

func (m *Node) renewHold() {
	if !m.Disconnected {
		m.hearDeployer()
	}
	if m.ownsHold() && !m.Lock.Until.IsZero() {
		m.Lock.Until = time.Now().Add(m.prelude.seconds("hold_lease"))
	}
}

func (m *Node) releaseHold() {
	if m.ownsHold() {
		m.Lock.Until, m.Lock.reboot = time.Time{}, 0
	}
}

// guard checks the hold ahead of a call that writes.
func (m *Node) guard(call string) error {
	verb, _, _ := strings.Cut(call, " ")
	if !slices.Contains([]string{"do", "undo", "close", "remember", "place", "settle", "restore", "tidy", "reboot", "rebooted", "doubt", "stage", "clear", "guard"}, verb) {
		return nil
	}
	err := m.takeHold()
	if err == nil && verb == "reboot" {
		m.Lock.reboot = m.prelude.seconds("hold_reboot")
	}
	return err
}

// holdScript takes the functions of hold.sh from the front of a script, and runs one that only calls one of them.
func (m *Node) holdScript(ctx context.Context, text string) (rest string, handled bool, err error) {
	if !strings.Contains(text, shell.Label+"deploy/hold.sh") { // far quicker than the next search
		return text, false, nil
	}
	front, rest, armed := strings.Cut(text, "eval \"$hold_script\"\n")
	if !armed {
		return text, false, nil
	}
	begin := strings.Index(front, "hold_script='") // an attended script has more in front
	outer := inputsOf(front[begin:])
	m.Update(func() { m.prelude = inputsOf(outer["hold_script"]) })
	switch call := strings.TrimSpace(rest); call {
	case "renew_hold":
		m.Update(func() {
			if !m.Disconnected {
				m.renewHold()
			}
		})
	case "hold":
		m.site.aside(m.Name, " "+call)
		err = m.exchange(ctx, "", m.takeHold)
	case "release_hold":
		m.site.aside(m.Name, " "+call)
		err = m.exchange(ctx, "", func() error { m.releaseHold(); return nil })
	default:
		return front[:begin] + rest, false, nil
	}
	return "", true, err
}
