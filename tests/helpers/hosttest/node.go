package hosttest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
)

// Node is a node of a site: the way to its machine, and the scripts that the machine understands. The time of its calls
// is that of a bubble.
type Node struct {
	*Machine
	site *Site
	Name string
	// wants is its node in the present run.
	wants nodemap.Node
	// ConnectTime and CopyTime are how long these take, and Latency how long each call and each answer travel.
	ConnectTime, CopyTime, Latency time.Duration
	// Settles says that the wait for steady services takes its time. UnnoticedAsks says that the checks of steps take
	// none, and are not noted: where nodes work side by side, chance decides whether one is asked again.
	Settles, UnnoticedAsks bool
	// Refuses is why a connection is refused; nil when it isn't.
	Refuses   func() error
	CopyFails bool
	// RebootsInCopy is whether the machine reboots during a copy, which goes on afterwards.
	RebootsInCopy bool
	// Disconnected is whether the connection is gone, and Gone whether no new one can be made.
	Disconnected, Gone bool
	// DisconnectsAt is the program at which the connection is lost, once; NextMachineID is the
	// machine that answers from then on, empty for the same.
	DisconnectsAt, NextMachineID string
	Overheard                    []string // the scripts that the other one has got
	// DiskLocked is whether a boot waits in the initrd, and SharesKey whether that has the host's key.
	DiskLocked atomic.Bool
	SharesKey  bool
	inInitrd   bool // the connection leads there, and ends with it
	// Fault, if not nil, will strike the node.
	Fault *Fault
	// FailsNextCall says that the next call fails without an effect, and cutsLogin that the next login loses its answer.
	FailsNextCall, cutsLogin bool

	// prelude has the variables of hold.sh in the last script.
	prelude Vars

	// WatchReadings counts those after its deploys.
	WatchReadings int
	// InOutage says that late.service can't stay up for a reason elsewhere, and hadOutage that this has ever been so.
	InOutage, hadOutage bool

	witness
}

// passTime waits, unless ctx ends first. It makes no timer that is already due: in a synctest bubble, Go 1.26's race detector
// can crash if several goroutines run such timers at once.
func passTime(ctx context.Context, wait time.Duration) error {
	if wait == 0 {
		return nil
	}
	select {
	case <-time.After(wait):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

var errGone = &remote.Error{Kind: remote.Lost, Doing: "talking to the host", Words: "gone"}

var errDenied = &remote.ExitError{Doing: "talking to the host", Status: 1, Words: "Input/output error " + Private}

// Update does something on the machine as it is by now.
func (m *Node) Update(do func()) {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	m.catchUp()
	do()
	m.remember(prompted)
}

// exchange is one call over the connection. A fault can strike before its effect, or between that and the answer.
func (m *Node) exchange(ctx context.Context, call string, effect func() error) (err error) {
	if err := passTime(ctx, m.Latency); err != nil {
		return err
	}
	m.meets(call, false)
	m.Update(func() {
		if err = errGone; !m.Disconnected {
			m.site.saw(m.Name, call)
			m.hearDeployer()
			asksWho := call == "identify" || call == "probe" || (call == "" && m.Watched)
			m.strayed = m.strayed || m.knownAs != "" && m.knownAs != m.ID && !asksWho
			if err = errDenied; !m.FailsNextCall {
				if err = m.guard(call); err == nil {
					err = effect()
				}
			}
			m.FailsNextCall = false
		}
	})
	m.meets(call, true)
	if err := passTime(ctx, m.Latency); err != nil {
		return err
	}
	m.Update(func() {
		if m.Disconnected && m.struck || m.Killed {
			err = errGone
		}
		m.struck = false
	})
	return err
}

// seam is an exchange for what tests put in the place of a package. That goes past [remote.Runner], which would send
// nothing over a new connection to another machine.
func (m *Node) seam(ctx context.Context, call string, effect func() error) error {
	m.Update(func() { m.Disconnected = m.Disconnected || m.knownAs != "" && m.knownAs != m.ID })
	return m.exchange(ctx, call, effect)
}

// Connection is one more open connection to the node.
func (m *Node) Connection() *remotetest.Host {
	m.site.Mu.Lock()
	defer m.site.Mu.Unlock()
	m.site.OpenConnections++
	m.site.MaxConnections = max(m.site.MaxConnections, m.site.OpenConnections)
	return &remotetest.Host{
		OnScript: m.RunScript, OnCommand: m.command, OnLogin: m.login, OnReopen: m.Reopen,
		IsAlive: func() (alive bool) {
			m.Update(func() { alive = !m.Disconnected })
			return alive
		},
		Key: func() string {
			m.Mu.Lock()
			defer m.Mu.Unlock()
			return "ssh-ed25519 " + m.ID
		},
		OnClose: func() {
			m.site.Mu.Lock()
			defer m.site.Mu.Unlock()
			m.site.OpenConnections--
		},
	}
}

// Reopen replaces a lost connection.
func (m *Node) Reopen(ctx context.Context) (err error) {
	if err := passTime(ctx, m.Latency); err != nil {
		return err
	}
	m.site.saw(m.Name, "reopen")
	m.Update(func() {
		if m.Gone || !m.LetsIn() {
			err = ErrRefused
		} else if m.inInitrd = m.DiskLocked.Load() && m.Reboots > 0; m.inInitrd && !m.SharesKey {
			err = &remote.Error{Kind: remote.HostKeyRefused, Doing: "connecting"}
		} else {
			m.Disconnected, m.untested = false, ""
		}
	})
	return err
}

func (m *Node) command(_ context.Context, _ string, stdout, _ io.Writer) (int, error) {
	m.site.aside(m.Name, "exec")
	var runs string
	m.Update(func() { runs = m.Running })
	_, err := io.WriteString(stdout, "on "+runs)
	return 0, err
}

// connectTimeout is how long ssh waits for a host that drops its packets.
const connectTimeout = 10 * time.Second

// login is a fresh login, which knows only confirm.sh and identify.sh.
func (m *Node) login(ctx context.Context) (_ remote.Connection, err error) {
	if err := passTime(ctx, 3*m.Latency); err != nil {
		return nil, err
	}
	m.meets("login", false)
	m.site.aside(m.Name, "login")
	m.Update(func() {
		if m.CrashesLater {
			m.CrashesLater, m.Running = false, m.BootEntry
			m.Reboots++
		}
		if m.LoginFails || m.Gone && m.Disconnected || !m.LetsIn() {
			m.turnedAway = true
			err = &remote.Error{Kind: remote.Unreachable, Doing: "connecting", Words: "nobody answers"}
		}
	})
	if err != nil && m.DropsPackets {
		m.meets("hanging login", true)
		err = cmp.Or(passTime(ctx, connectTimeout), err)
	}
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return nil, err
	}
	return &remotetest.Host{OnScript: func(ctx context.Context, text string, output io.Writer) (int, error) {
		script := remotetest.Parse(text)
		vars := script.Inputs
		if !script.Runs(GuardScripts+"confirm.sh", ProbeScripts+"identify.sh") {
			panic(fmt.Sprint("a fresh login does not expect ", script.Programs))
		}
		answer := ""
		m.Update(func() {
			switch {
			case m.FailsNextCall: // the login shell, or sudo, fails
				m.FailsNextCall, m.turnedAway = false, true
				return
			case script.Runs(ProbeScripts + "identify.sh"):
				answer = strings.TrimSpace(m.identified())
			case vars["boot_id"] == m.BootID():
				answer = m.confirm(vars["id"], vars["lock"])
			}
			m.turnedAway, m.untested = false, ""
		})
		m.meets("login", true)
		var cut bool
		if m.Update(func() { cut, m.cutsLogin = m.cutsLogin, false }); cut {
			return 0, errors.New("gone")
		}
		if err := passTime(ctx, m.Latency); err != nil || answer == "" {
			return 1, err
		}
		_, err := io.WriteString(output, answer+"\n")
		return 0, err
	}}, nil
}

// BeginOutage makes late.service fail, also after a restart, until InOutage is cleared.
func (m *Node) BeginOutage() {
	m.InOutage, m.hadOutage = true, true
	m.FailUnit("late.service")
}
