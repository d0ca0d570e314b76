// Package activate runs switch-to-configuration on a host under supervision.
//
// The switch is a transient unit of the host's systemd. It writes its output to one file, and
// systemd records its end in another. The connection only follows these files. So the switch goes
// on, and its result can be read afterwards, when the connection drops, when the switch restarts
// sshd, and when the deployer is killed.
package activate

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/guard"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Action is what switch-to-configuration is asked to do.
type Action string

const (
	// Test activates the system without a boot entry.
	Test Action = "test"
	// Boot makes the boot entry without an activation. The profile is set first.
	Boot Action = "boot"
	// DryActivate only prints what an activation would do.
	DryActivate Action = "dry-activate"
)

// Run describes one supervised run.
type Run struct {
	// ID names the deploy of one node. All its runs share the ID.
	ID     string
	Action Action
	// Toplevel is the wanted system's store path.
	Toplevel string
	// Base is the system that the host should boot; empty means Toplevel. They differ for a specialisation.
	Base string
	// InstallBootloader has a Boot run install the loader itself anew.
	InstallBootloader bool
	// InstallerOf, if not empty, is another system whose boot loader a Boot run installs. Toplevel is still the default entry.
	InstallerOf string
	// Present, if not 0, has a Boot run leave the profile at this generation, and delete those of Surplus. DeleteFirst are files
	// that it deletes before the installer runs. CanRestore lets it run the installer again after a failure, with all generations.
	Present     int
	Surplus     []int
	DeleteFirst []string
	CanRestore  bool
	// LeavesRoots says that a Boot run belongs to no deploy, so it neither makes nor removes garbage collector roots.
	LeavesRoots bool
	// NewGeneration has a Boot run make a generation even if the system has an older one.
	NewGeneration bool
	// BootID and Running are the host's boot id and running system when the deployer decided
	// on the run. Nothing starts on another boot; for Running see start.sh and profile.sh.
	BootID, Running string
	// Attempts is how often the lock is tried, Interval apart.
	Attempts int
	Interval time.Duration
	// Limit is systemd's RuntimeMaxSec for the run; 0 means none.
	Limit time.Duration
	// Deadline is how long to follow the run; 0 means to its end or, with a Limit, until a
	// while after that. The run itself goes on after the deadline.
	Deadline time.Duration
	// Silence is how long the host may send nothing meanwhile; 0 means 2 min.
	Silence time.Duration
	// Settle is how long a service that the run has started must stay up, when it doesn't say itself
	// that it is ready, before the host is probed. 0 means that none is waited for.
	Settle time.Duration
	// FreshBaseline says that the last deploy ended well, so that the units that have failed by
	// now count as old failures.
	FreshBaseline bool
	// Failing are the units that were failing before a Test run, and Inherited those of them that an earlier deploy has broken.
	Failing, Inherited []string
	// Blameless has those that a Test run doesn't start again after a failed deploy; see [host.Units.Blameless].
	Blameless []string
	// Watched is what the host notes about its services in a Test run, and in later ones that bring no list.
	Watched host.WatchList
	// Retracts takes back [Accept] for the running system, which a step has found bad.
	Retracts bool
	// Entry says that a Boot run follows a Test run that ends well. The host starts its unit early, which
	// waits until the Boot run is supervised, or until [Dismiss].
	Entry bool
	// Accepts has a Boot run tell the host first what [Accept] does, about the Test run of the same ID. So an
	// attached run, which has another deploy's ID, needs [Accept] itself, and has no Entry.
	Accepts bool
	// NoCheck skips the host's pre-switch checks.
	NoCheck bool
	// Generation is the generation of the system profile that leads to Toplevel; 0 has Boot
	// make one.
	Generation int
	// Confirm is how long after a Test run and its Settle the host waits for [Confirm] before it goes
	// back to Old by itself; 0 means that it never does.
	Confirm time.Duration
	// Stuck is how long the switch must be idle on a host that is cut off before the host stops it. It is at least Confirm.
	Stuck time.Duration
	// Old is the system that ran before. Only Confirm needs it.
	Old string
	// User is the login user, whose way in the host restores after it has gone back.
	User string
	// Restore is a script that the host runs before it goes back by itself; empty for none.
	Restore string
	// NoReboot is why the host must not reboot if that rollback leaves it cut off; empty if it may.
	NoReboot string
	// Keeps, if not nil, is the Boot run with which the guard may finish a Test run whose deployer is killed; see keep.sh.
	Keeps *Run
	// Settles is the guard whose steps the start of this run settles; empty for none.
	Settles string
	// Copies are the modules that have copied data for this system. The run starts only if their services have not run since.
	Copies []string
	// Lock is the deploy under whose lock a test login works.
	Lock string
	// Stamp is the line that the host keeps about this deploy; empty for none. Rollback says that it is about a rollback.
	Stamp    string
	Rollback bool
	// Change is what the run adds to the host's history, from [host.Change.JSON]; empty for nothing.
	Change string
	// Attach says that another deploy has started the run and this one only follows it.
	Attach bool
	// Window is how long to try new connections after one was lost.
	Window time.Duration
}

// NewID returns the ID of a new deploy, which can be part of paths and unit names.
func NewID(now time.Time) string {
	b := make([]byte, 4)
	_, _ = rand.Read(b) // never fails, see crypto/rand
	return now.UTC().Format("20060102T150405") + "-" + hex.EncodeToString(b)
}

func (r Run) unit() string { return "deploy-ssh-" + r.ID + "-" + string(r.Action) + ".service" }

// goesBack reports whether the host goes back by itself when no login confirms the run.
func (r Run) goesBack() bool { return r.Action == Test && r.Confirm > 0 && r.Old != "" }

// Sink receives what happens during a run.
type Sink struct {
	// Log receives each byte of the run's output once.
	Log io.Writer
	// Waiting, if not nil, receives every half minute the jobs that the host's systemd still
	// works on, each as "start of UNIT", and how long the run has been followed.
	Waiting func(jobs []string, since time.Duration)
	// Progress, if not nil, receives what else the run waits for.
	Progress func(text string)
	// Running, if not nil, is called every few seconds while the host reports that the run has not ended.
	Running func()
	// Lost, if not nil, is called when the connection is lost, before a new one is tried.
	Lost func()
	// CutOff, if not nil, is called every few seconds while the host believes that nobody can log in; see [ProveReachable]. It must not block.
	CutOff func(evidence string)
	// Settling, if not nil, is called when the wait for services begins, and when it has more to say about it.
	Settling func(what string)
	// Crashed, if not nil, receives each service that has failed and may yet recover, before every wait for it. It must not block.
	Crashed func(unit string)
	// Steady, if not nil, is called after a good end, before the host is probed. It is called again when
	// services were not steady yet by then, and after a lost connection. The last call counts. It must not
	// block.
	Steady func()
}

// Outcome is what is known about a run and about the host after it.
type Outcome struct {
	Switch verdict.Switch
	// ProfileError is why the system profile could not be set; else empty.
	ProfileError string
	// Host is the host after the run, if Seen.
	Host host.Host
	// Begun says that the run is known to have started.
	Begun bool
	// Seen is whether the host reported its state after the run.
	Seen bool
	// Reconnects is how often a lost connection was replaced.
	Reconnects int
}

// Conn is what a run needs of a connection to the host.
type Conn interface {
	Run(context.Context, remote.Script) error
	Reopen(context.Context) error
}

// Supervise starts a run and follows it to its end. When the connection is lost it makes a new
// one.
//
// The error is nil when the end of the run and the host's state after it are known. Otherwise it
// says why they are not, and the outcome has what was known until then. The run may still go on.
func Supervise(ctx context.Context, conn Conn, r Run, sink Sink) (Outcome, error) {
	if r.Deadline == 0 && r.Limit > 0 {
		r.Deadline = r.Limit + stopping
	}
	return follow(ctx, conn, r, r.unit(), sink, func(offset int64, again, begun bool) string {
		if begun || r.Attach {
			return followScript(r, offset)
		}
		return startScript(r, again)
	})
}

// Return follows the host on its way back to the old system, after a switch that no fresh login
// confirmed.
func Return(ctx context.Context, conn Conn, r Run, sink Sink) (Outcome, error) {
	r.Deadline, r.Settle = r.RescueTime()+r.Settle+backPatience, 0
	return follow(ctx, conn, r, r.guard().Unit(), sink, func(offset int64, _, _ bool) string { return backScript(r, offset) })
}

// follow runs a script and, after a lost connection, runs it again over a new one. Each script
// goes on at the byte of the log where the last one stopped. script makes the text: again says
// that it is not the first one, and begun that the run is known to have started.
func follow(ctx context.Context, conn Conn, r Run, unit string, sink Sink, text func(offset int64, again, begun bool) string) (Outcome, error) {
	answer := newAnswer(unit, sink)
	watch, ctx, stop := newWatch(ctx, r, sink, answer)
	defer stop()
	script := remote.Script{
		Doing:   fmt.Sprintf("following the host's run (%s)", r.Action),
		Text:    text(0, false, false),
		Most:    -1, // answer keeps little of it
		Timeout: -1, // see watch
	}
	err := watch.session(ctx, conn, script)
	reconnects := 0
	// Contact counts as restored only when the host has sent news of the run.
	var lostAt time.Time
	var newsBefore int64
	for answer.resumable(err) && ctx.Err() == nil {
		now := time.Now()
		if reconnects == 0 || answer.news > newsBefore {
			lostAt = now
		}
		newsBefore = answer.news
		left := r.Window - now.Sub(lostAt)
		if left <= 0 {
			return answer.outcome(reconnects), fmt.Errorf("no answer over a new connection within %v: %w", r.Window, err)
		}
		if reconnects > 0 {
			wait.For(ctx, time.Second) // or a host that ends every session at once is flooded with logins
		}
		if sink.Lost != nil {
			sink.Lost()
		}
		watch.report(fmt.Sprintf("lost contact with the host; reconnecting for up to %v", left.Round(time.Second)))
		if err := reopen(ctx, conn, left); err != nil {
			return answer.outcome(reconnects), err
		}
		watch.report("connected again")
		reconnects++
		answer.restart()
		script.Text = text(answer.logged, true, answer.begun)
		err = watch.session(ctx, conn, script)
	}
	if err == nil {
		err = answer.finish()
	}
	return answer.outcome(reconnects), err
}

// FreshLogin runs scripts over a login of their own, which shares nothing with the open
// connection.
type FreshLogin interface {
	RunAfterLogin(context.Context, remote.Script) error
}

// Answer is how a fresh login found the host.
type Answer string

const (
	// Confirmed means that the host stays as it is.
	Confirmed Answer = "confirmed"
	// GoesBack means that the host had already decided to go back to its old system.
	GoesBack Answer = "back"
	// TakenBack means that it goes back because of another deploy.
	TakenBack Answer = "taken-back"
	// unheard means that the login has confirmed nothing, because its input did not arrive.
	unheard Answer = "unheard"
)

// Accept tells the host that the activation went well: units that failed before it no longer matter to
// the next deploy.
func Accept(ctx context.Context, conn Conn, r Run) error {
	return conn.Run(ctx, remote.Script{Doing: "noting on the host that the activation went well", Text: acceptScript(r)})
}

// Dismiss ends the waiting unit of a Boot run that does not come, see [Run.Entry]. Otherwise it gives up after a while.
func Dismiss(ctx context.Context, conn Conn, r Run) error {
	return conn.Run(ctx, remote.Script{Doing: "ending the unit that would have made the boot entry", Text: dismissScript(r), Timeout: 5 * time.Second})
}

// Reject takes back what [Accept] has told the host, since units have failed afterwards. failedBefore are those that
// had failed before the activation.
func Reject(ctx context.Context, conn Conn, r Run, failedBefore []string) error {
	return conn.Run(ctx, remote.Script{Doing: "noting on the host which units had failed before the activation", Text: rejectScript(r, failedBefore)})
}

// Confirm tries a fresh login and confirms the run over it. It tries twice or, when the host would go back
// by itself, for as long as a login can still prevent that: the host began to count before this call.
func Confirm(ctx context.Context, login FreshLogin, r Run) (Answer, error) {
	if r.goesBack() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, r.Confirm, fmt.Errorf("no new SSH connection succeeded within %v of the activation", r.Confirm))
		defer cancel()
	}
	script := remote.Script{Doing: message.TestLogin, Text: guard.ConfirmScript(r.ID, r.BootID, r.Lock), Attended: true}
	var failed error
	for try := 0; try < 2 || r.goesBack(); try++ {
		if try > 0 {
			wait.For(ctx, 2*time.Second)
		}
		if ctx.Err() != nil {
			if failed == nil {
				failed = context.Cause(ctx)
			}
			return "", failed
		}
		var out bytes.Buffer
		script.Input, script.Output = strings.NewReader("\n"), &out
		err := login.RunAfterLogin(ctx, script)
		if err == nil {
			switch answer := Answer(strings.TrimSpace(out.String())); answer {
			case Confirmed, GoesBack, TakenBack:
				return answer, nil
			case unheard:
				err = fmt.Errorf("%s: it succeeds, but its shell passes no standard input to commands", script.Doing)
			default:
				err = message.Quoting(script.Doing+": something else writes into its answer", fmt.Sprintf("%.80q", answer))
			}
		}
		if way := (*remote.Error)(nil); errors.As(err, &way) && way.Final {
			return "", err
		}
		if failed == nil || ctx.Err() == nil {
			failed = err // the error of a try that our own time limit has ended says less
		}
	}
	return "", failed
}

// reopen tries to connect again until the window has passed. It goes on after a refused host key
// or login, because the host may still be booting.
func reopen(ctx context.Context, conn Conn, window time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, window, fmt.Errorf("no new connection within %v", window))
	defer cancel()
	err := remote.Reconnect(ctx, conn, func(error) bool { return true })
	if err != nil {
		return fmt.Errorf("%w: %w", context.Cause(ctx), err)
	}
	return nil
}
