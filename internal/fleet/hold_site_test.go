package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/process"
)

// fakeHold is the line of hold.sh.
type fakeHold struct {
	id, who string
	until   time.Time
	reboot  time.Duration
}

// boots begins another boot.
func (h *fakeHold) boots(now time.Time) { h.until, h.reboot = now.Add(h.reboot), 0 }

// heldBy gives the machine to somebody else's deploy.
func (m *machine) heldBy(user string, lease time.Duration) {
	who := host.Hold{Deployer: host.Deployer{User: user, Machine: "elsewhere"}}
	m.hold = fakeHold{id: user, who: who.Line(), until: time.Now().Add(lease)}
}

func (m *machine) held() bool { return m.hold.until.After(time.Now()) }

func (m *machine) sayHold() string {
	if m.hold.id == "" {
		return ""
	}
	left := (time.Until(m.hold.until) + time.Second - 1) / time.Second
	if m.hold.until.IsZero() {
		left = 0
	}
	return fmt.Sprint(m.hold.id, " ", m.hold.until.Unix(), " ", int(left), " ", m.hold.who)
}

var errTaken = &remote.ExitError{Doing: "talking to the host", Status: 75, Words: "another deploy has taken the host"}

// takeHold is the function hold.
func (m *member) takeHold() error {
	v := m.prelude
	if v == nil {
		m.trespassed = m.os == "" && !m.user // only root on NixOS can take the lock
		return nil
	}
	if h := m.hold; h.id != "" && h.id != v["hold_id"] && !strings.HasPrefix(fmt.Sprint(h.id, " ", h.until.Unix(), "."), v["hold_after"]) {
		return errTaken
	}
	// All runs of a test have one process. A killed one has ended, but nobody can tell that of one on another machine.
	holder := endedProcess
	if strings.Contains(v["hold_who"], `"machine":"elsewhere"`) {
		holder = "elsewhere:1"
	}
	m.hold = fakeHold{id: v["hold_id"], who: strings.Replace(v["hold_who"], process.Name(), holder, 1), until: time.Now().Add(v.seconds("hold_lease"))}
	return nil
}

// endedProcess has an id above the largest that a kernel gives.
var endedProcess = strings.Split(process.Name(), ":")[0] + ":2147483647"

func (m *member) ownsHold() bool { return m.hold.id != "" && m.hold.id == m.prelude["hold_id"] }

func (m *member) renewHold() {
	if m.ownsHold() && !m.hold.until.IsZero() {
		m.hold.until = time.Now().Add(m.prelude.seconds("hold_lease"))
	}
}

func (m *member) releaseHold() {
	if m.ownsHold() {
		m.hold.until, m.hold.reboot = time.Time{}, 0
	}
}

// guard checks the hold ahead of a call that writes.
func (m *member) guard(call string) error {
	verb, _, _ := strings.Cut(call, " ")
	if !slices.Contains([]string{"do", "undo", "close", "remember", "place", "settle", "restore", "tidy", "reboot", "rebooted", "doubt", "stage", "clear"}, verb) {
		return nil
	}
	err := m.takeHold()
	if err == nil && verb == "reboot" {
		m.hold.reboot = m.prelude.seconds("hold_reboot")
	}
	return err
}

// holdScript takes the functions of hold.sh from the front of a script, and runs one that only calls one of them.
func (m *member) holdScript(ctx context.Context, text string) (rest string, handled bool, err error) {
	front, rest, armed := strings.Cut(text, "eval \"$hold_script\"\n")
	if !armed {
		return text, false, nil
	}
	begin := strings.Index(front, "hold_script='") // an attended script has more in front
	outer := inputsOf(front[begin:])
	m.touch(func() { m.prelude = inputsOf(outer["hold_script"]) })
	switch call := strings.TrimSpace(rest); call {
	case "renew_hold":
		m.touch(func() {
			if !m.dead {
				m.renewHold()
			}
		})
	case "hold":
		m.site.aside(m.name, " "+call)
		err = m.exchange(ctx, "", m.takeHold)
	case "release_hold":
		m.site.aside(m.name, " "+call)
		err = m.exchange(ctx, "", func() error { m.releaseHold(); return nil })
	default:
		return front[:begin] + rest, false, nil
	}
	return "", true, err
}

// exited makes an exit status of the errors that stand for one.
func exited(err error) (int, error) {
	if exit, ok := errors.AsType[*remote.ExitError](err); ok {
		return exit.Status, nil
	} else if err != nil {
		return 0, errors.New("gone")
	}
	return 0, nil
}
