package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/await"
)

// LockOut deploys a system whose firewall drops new SSH connections. The deploy's own
// connection stays open, so only a new login can show the problem. The host must roll back.
//
// Maps: good and other; closed, whose firewall doesn't open the SSH port.
func LockOut(ctx context.Context, w World) error {
	return w.play(ctx, w.Targets[0], []step{
		{what: "before the lock-out", attribute: "good", want: verdict.Switched},
		{what: "a firewall that drops SSH", attribute: "closed", flags: "--confirm-timeout 20s --accept-danger firewall", want: verdict.RolledBack, code: 1, stays: true},
		// This needs a new login, so the old firewall rules must be back too.
		{what: "after the rollback", attribute: "other", want: verdict.Switched},
	})
}

// killOtherConnections kills the sshd processes of every connection except the one that runs
// the script. It fails if there is none.
const killOtherConnections = `set -- $SSH_CONNECTION
pids=$(ss -Htnp state established "( sport = :$4 and dport != :$2 )" | grep -o 'pid=[0-9]*' | cut -d= -f2 | sort -u)
[ -n "$pids" ] && { kill -KILL $pids || :; } # one process may end because of another
`

// Disconnect cuts the deploy's connection in the middle of the activation. The activation must
// run exactly once, and the deploy must reconnect, report all of its output and finish.
//
// Maps: slow, whose activation prints "takes its time: N of 8" each second. The target must be
// reached over SSH, and must not run that system yet.
func Disconnect(ctx context.Context, w World) error {
	t := w.Targets[0]
	// The log of an earlier deploy could pass for this one's.
	if _, err := say(ctx, t, "rm -rf /run/deploy-ssh/*-*"); err != nil {
		return err
	}
	cutCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	cut := make(chan error, 1)
	go func() {
		_, err := say(cutCtx, t, await.Function+`await "grep -a 'takes its time: 2' /run/deploy-ssh/*-*/*.log"`+"\n"+killOtherConnections)
		cut <- err
	}()
	got, err := w.Result(ctx, "slow", "", t.Node, "--settle-time 0.5s")
	cancel()
	cutErr := <-cut
	if err != nil {
		return err
	}
	if err := got.switched(ctx, t); err != nil {
		return err
	}
	if cutErr != nil {
		return fmt.Errorf("cutting the connection: %w", cutErr)
	}

	var steps []string
	for _, line := range got.HostLines {
		if _, step, ok := strings.Cut(line, "takes its time: "); ok {
			steps = append(steps, strings.TrimSuffix(step, " of 8"))
		}
	}
	if want := strings.Fields("1 2 3 4 5 6 7 8"); !slices.Equal(steps, want) {
		return fmt.Errorf("the activation's output has the steps %v, want %v", steps, want)
	}
	return nil
}

// switched checks that a deploy succeeded, and that the host runs and boots the new system.
func (r Result) switched(ctx context.Context, t Target) error {
	if r.Verdict != verdict.Switched || r.Code != 0 {
		return fmt.Errorf("%s (%s), exit code %d; want %s, exit code 0\n%s", r.Verdict, r.Reason.Whole(), r.Code, verdict.Switched, r.Stderr)
	}
	got, err := state(ctx, t)
	if err != nil {
		return err
	}
	if want := fmt.Sprintf("runs %s, boots %[1]s, lists []", r.Toplevel); got != want {
		return fmt.Errorf("a false success: the host %s; want: %s", got, want)
	}
	return nil
}
