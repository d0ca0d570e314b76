package fleet

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// slowLogin is how long a host may take from the first packet to its first answer
// before a note says so. A logind that hangs takes 25 s or two minutes.
const slowLogin = 10 * time.Second

// access is the one way into a node's host, for every verb: it connects, probes the host and
// makes sure that the host is the machine that the node means.
type access struct {
	fleet *Fleet
	node  nodemap.Node
	// announced is the map's toplevel. The probe of a rollback changes node.Toplevel, perhaps while the node's turn begins.
	announced string
	// question is the script that probes the host.
	question remote.Script
	// requires, if not nil, is called before the host is contacted; its error refuses the node.
	requires func() error
	// asks, if not nil, asks a host that has answered what the verb wants to know beside the probe.
	asks func(context.Context) outcome

	// The node's place in the run. begun is closed when its turn has come, or when it never
	// will; lifetime ends when release is called, or with the run.
	position int // in the list, from 0
	begun    chan struct{}
	lifetime context.Context
	release  context.CancelFunc
	early    earlyProbe
	trial    sync.Once // of its elevation, which must be over before it connects
	scouting once      // of [access.identify] for another node's copy; likewise
	pinned   []*access // nodes of the same wave whose host key is pinned

	// The connection. remote runs things over it and is nil until there is one; connection is
	// nil where it doesn't lead over SSH.
	remote     *remote.Runner
	connection *ssh.Connection
	latest     atomic.Pointer[ssh.Connection] // stays when it is closed
	reconnects int                            // that replaced a lost connection since a record said so

	// The host as last probed, if it ever answered.
	host     host.Host
	answered bool
	machine  string    // the id in its first answer, which may come before the probe
	triedAt  time.Time // when the last try to connect or to probe ended
	lost     bool      // the connection was lost since the last probe, as when the host reboots
	// overtaken says that the probe no longer counts, whatever its age: a host which this one depends on has
	// changed, or the copy took long. Only the turn uses it.
	overtaken bool
}

func (a *access) identity() *ssh.Identity { return a.fleet.Identities[a.node.Name] }

// connect connects to the host, unless a requirement forbids it.
func (a *access) connect(ctx context.Context) outcome {
	defer func() { a.triedAt = time.Now() }()
	a.trial.Do(func() {})
	a.scouting.Do(func() {})
	if why := a.node.Refusal(false); why != "" {
		return end(verdict.Refused, why).because(cause.Cause{Kind: cause.Unhonoured})
	}
	if a.requires != nil {
		if err := a.requires(); err != nil {
			return end(verdict.Refused, err.Error())
		}
	}
	s := a.requirePin()
	if s.end == nil {
		s = a.open(ctx)
	}
	if id := a.identity(); id != nil {
		s.notes = slices.Concat(id.Notes, s.notes) // where the connection fails they may say why
		if s.end != nil && id.NotHere != "" {
			s.notes = append(s.notes, id.NotHere)
		}
	}
	return s
}

func (a *access) open(ctx context.Context) outcome {
	if a.fleet.Open != nil {
		connection, err := a.fleet.Open(ctx, a.node)
		if err != nil {
			return a.unconnected(ctx, err)
		}
		a.use(connection, remote.Settings{})
		return outcome{detail: "connected"}
	}
	id := a.identity()
	if a.isHere() {
		a.use(id.Here, id.Settings.Remote)
		return outcome{detail: "this machine, without ssh"}
	}
	conn, err := id.Connect(ctx)
	if err != nil {
		return a.unconnected(ctx, err)
	}
	a.use(conn, id.Settings.Remote)
	a.connection = conn
	a.latest.Store(conn)
	return outcome{detail: "connected" + prefixed(" to ", conn.Address()) + ", host key " + id.Trust(), notes: conn.Notes}
}

// use makes a connection the way to the host.
func (a *access) use(c remote.Connection, s remote.Settings) {
	a.remote = remote.New(c, s)
	a.remote.Vet(a.vet)
}

// requirePin ends a node whose host key is not pinned where pins are required.
func (a *access) requirePin() outcome {
	id := a.identity()
	switch {
	case !a.fleet.RequirePins || a.isHere() || id != nil && id.Pinned && len(id.Weakened) == 0:
		return outcome{}
	case id == nil:
		return end(verdict.Unpinned, "the host key is not pinned")
	case id.Pinned:
		return end(verdict.Unpinned, "the host key is "+id.Trust())
	}
	return end(verdict.Unpinned, "the host key is not pinned, but "+id.Trust())
}

// probe reads the host and compares it with what the node expects.
func (a *access) probe(ctx context.Context) outcome {
	defer func() { a.triedAt = time.Now() }()
	var h host.Host
	err := a.retry(ctx, func() (err error) {
		h, err = a.readExpected(ctx, a.question)
		return err
	})
	if err != nil {
		return a.failure(ctx, err)
	}
	a.host, a.answered, a.lost = h, true, false
	if why := cmp.Or(a.notMeant(h), a.ledBack(h)); why != "" {
		// Its machine id stays out of account: it belongs to another node, whose fault this is not.
		return end(verdict.WrongHost, why)
	}
	if why := a.notPlanned(h); why != "" {
		return end(verdict.Stale, why)
	}
	if o := a.claimed(ctx, h); o.end != nil {
		return o
	}
	if h.MachineID != "" {
		a.fleet.machines.answered(h.MachineID, a.candidate())
	}
	return outcome{notes: a.slowLoginNote()}
}

// readExpected is read, but a host that is not the expected one gets no password, and no digests from which it could
// guess secrets: the result then only says who it is.
func (a *access) readExpected(ctx context.Context, script remote.Script) (host.Host, error) {
	confides := a.remote.HasPassword() || len(a.node.Secrets) > 0
	if confides && (a.node.Expect != (nodemap.Expect{}) || !a.node.Taken.Empty() || a.plannedMachine() != "") {
		h, err := a.meet(ctx, identifying)
		// Before the first full answer, the known id is one that the login user has seen.
		hidden := a.answered && onlyRootKnows(a.remote, err)
		if err != nil && !hidden || a.notMeant(h) != "" || a.notPlanned(h) != "" {
			return h, err
		}
	}
	return a.meet(ctx, script)
}

// meet is read for a probe. The first machine id that one shows must hold from then on.
func (a *access) meet(ctx context.Context, script remote.Script) (host.Host, error) {
	h, err := a.read(ctx, script)
	a.machine = cmp.Or(a.machine, h.MachineID)
	return h, err
}

// read runs a script that describes the host. If another machine answers than the one that was
// probed before, the error is an [otherMachineError].
func (a *access) read(ctx context.Context, script remote.Script) (host.Host, error) {
	return a.readOver(ctx, a.remote, script)
}

func (a *access) readOver(ctx context.Context, r *remote.Runner, script remote.Script) (host.Host, error) {
	var out bytes.Buffer
	script.Output = &out
	if len(a.node.Taken.Keys) > 0 {
		script.Text = probe.HostKeys + script.Text
	}
	if err := r.Run(ctx, script); err != nil {
		return host.Host{}, err
	}
	h, err := host.Parse(out.Bytes())
	if newer, ok := errors.AsType[*host.NewerStateError](err); ok {
		return host.Host{}, newer
	}
	if err != nil {
		return host.Host{}, &remote.Error{Kind: remote.Noise, Doing: script.Doing, Words: err.Error()}
	}
	return h, a.sameMachine(h.MachineID)
}

// reading is a script that reads the host's state.
func reading(text string) remote.Script {
	return remote.Script{Doing: "reading the host's state", Text: text}
}

// compare ends the probe of a node if its host is another node's machine. Call it in the node's
// turn, when the hosts of other nodes have answered, too.
func (a *access) compare(p performed) performed {
	if p.name != report.Probe || p.end != nil {
		return p
	}
	why, notes := a.assignMachine()
	p.notes = slices.Concat(p.notes, notes)
	if why != "" {
		p.end = &verdict.Decision{Verdict: verdict.WrongHost, Reason: why}
	}
	return p
}

// assignMachine gives the node the machine that answered, unless it belongs to another node: then
// why says so.
func (a *access) assignMachine() (why string, notes []string) {
	if a.host.MachineID == "" {
		return "", nil
	}
	return a.fleet.machines.assign(a.host.MachineID, a.candidate())
}

func (a *access) candidate() candidate { return candidateOf(&a.node, a.position, a.identity()) }

// failure judges an error of connecting to the host or reading it, before anything was changed there.
func (a *access) failure(ctx context.Context, err error) outcome {
	if ctx.Err() != nil {
		return end(verdict.NotStarted, "interrupted before the host was changed")
	}
	if taken, ok := errors.AsType[*ssh.TakenError](err); ok {
		return end(verdict.WrongHost, a.node.Taken.Refusal("", taken.Key))
	}
	why := cause.Of(err)
	if limit := (*remote.LimitError)(nil); errors.As(err, &limit) && limit.Late {
		why.Kind = cause.LoginHangs
	}
	return end(verdictOf(err), err.Error()).because(why)
}

func verdictOf(err error) verdict.Verdict {
	var other *otherMachineError
	if errors.As(err, &other) {
		return verdict.WrongHost
	}
	var way *remote.Error
	if errors.As(err, &way) {
		switch way.Kind {
		case remote.HostKeyRefused:
			return verdict.HostKeyRefused
		case remote.LoginRefused:
			return verdict.LoginRefused
		case remote.ElevationRefused:
			return verdict.ElevationRefused
		case remote.Noise:
			return verdict.Unusable
		}
	}
	var exit *remote.ExitError
	var limit *remote.LimitError
	if errors.As(err, &exit) || errors.As(err, new(*host.NewerStateError)) || way == nil && errors.As(err, &limit) {
		return verdict.Unusable
	}
	return verdict.Unreachable
}

// close ends the connection.
func (a *access) close() {
	if a.remote != nil {
		a.remote.Close()
	}
	a.remote, a.connection = nil, nil
}

func (a *access) slowLoginNote() []string {
	if a.connection != nil {
		if took := a.connection.LoginTime + a.remote.FirstAnswer(); took >= slowLogin {
			return []string{fmt.Sprintf("slow login: %.0f s until the host's first answer", took.Seconds())}
		}
	}
	return nil
}

// notMeant says why the map rules this host out for the node; empty if it doesn't.
func (a *access) notMeant(h host.Host) string {
	return cmp.Or(unexpected(h, a.node.Expect), a.node.Taken.Refusal(h.MachineID, h.HostKeys...))
}

// unexpected says how a host differs from what its node expects; empty when it doesn't.
func unexpected(h host.Host, want nodemap.Expect) string {
	var wrong []string
	if want.MachineID != "" && h.MachineID != want.MachineID {
		wrong = append(wrong, fmt.Sprintf("its machine id is %s, expected %s", orUnreadable(h.MachineID), want.MachineID))
	}
	if want.HostName != "" && h.HostName != want.HostName {
		wrong = append(wrong, fmt.Sprintf("its host name is %s, expected %s", orUnreadable(h.HostName), want.HostName))
	}
	return strings.Join(wrong, "; ")
}

func orUnreadable(s string) string {
	if s == "" {
		return "unreadable"
	}
	return s
}
