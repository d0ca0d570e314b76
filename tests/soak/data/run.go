package data

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/history"
	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/oracle"
)

const (
	// confirmTimeout and limits are shorter than the program's own, so that faults reach them.
	confirmTimeout = 12 * time.Second
	limits         = "--keepalive-timeout 8s --reconnect-timeout 10s"
	// patience is how long a run may take, and a host to come to rest.
	patience = 5 * time.Minute
	// longestAbsence ends a suspension or a disconnection if the guard has not ended by then.
	longestAbsence = time.Minute
	// answerTimeout is how long a service may take to answer on a busy machine.
	answerTimeout = 10 * time.Second
)

// record is the little that the soak reads of the program's documented JSON.
type record struct {
	Phase  *struct{ Name string }
	Result *struct {
		Verdict, Reason string
		Commands        []struct{ Line string }
	}
}

// phaseMoments has the moment that the end of a phase stands for.
var phaseMoments = map[string]history.Moment{"copy": history.Copied, "before": history.Stepped, "switch": history.Switched}

// deploy runs apply or rollback, with the event's fault.
func (p *player) deploy(ctx context.Context, e history.Event) error {
	return p.run(ctx, e, fmt.Sprintf("deploy-ssh %s %s --json %s", e.Action, p.host.Name, limits))
}

// paste runs the first command of the last result, unless that accepts a danger.
func (p *player) paste(ctx context.Context) error {
	line := p.offered
	switch {
	case line == "" || strings.Contains(line, "--accept-danger"):
		return nil
	case strings.HasPrefix(line, "deploy-ssh apply"):
		return p.run(ctx, history.Event{Action: history.Apply}, line)
	case strings.HasPrefix(line, "deploy-ssh rollback"):
		return p.run(ctx, history.Event{Action: history.Rollback}, line)
	}
	_, err := p.look(ctx, line)
	return err
}

// look runs a command whose exit code says nothing about the service, and returns its output.
func (p *player) look(ctx context.Context, line string) (string, error) {
	var out strings.Builder
	_, err := p.call(ctx, line, &out)
	p.note("%s", out.String())
	return out.String(), err
}

// call runs a command line in the player's repository. The file `pid` beside that has its process.
func (p *player) call(ctx context.Context, line string, out io.Writer) (exit int, err error) {
	p.note("$ %s", line)
	ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("%s has not ended after %v", line, patience))
	defer cancel()
	result, err := p.rig.Deployer.Run(ctx, rig.Cmd{
		Args:   []string{"sh", "-c", "echo $$ >../pid; exec 2>&1 env " + line},
		Dir:    p.home + "/fleet",
		Env:    []string{"XDG_STATE_HOME=" + p.home + "/state"},
		Stdout: out,
	})
	return result.Code, err
}

// run adds a run to the episode.
func (p *player) run(ctx context.Context, e history.Event, line string) error {
	run := oracle.Run{Verb: e.Action}
	p.offered = ""
	p.deploys.Add(1)

	due := make(chan struct{})
	makeDue := sync.OnceFunc(func() { close(due) })
	reach := func(m history.Moment) {
		if e.Fault != "" && e.At.IsReachedBy(m) {
			makeDue()
		}
	}
	p.client.setWatch(watchMoments(p.reading, reach))
	defer p.client.setWatch(nil)

	ended := make(chan struct{})
	records, output := io.Pipe()
	var faultErr error
	var helpers conc.WaitGroup
	helpers.Go(func() { p.follow(records, &run, reach) })
	helpers.Go(func() {
		select {
		case <-due:
			run.Struck = true
			faultErr = p.strike(ctx, e.Fault)
		case <-ended:
		}
	})
	exit, err := p.call(ctx, line, output)
	close(ended)
	output.Close()
	helpers.Wait()

	run.Exit = exit
	run.Silent = exit == 0 && p.client.awaitAnswer(ctx, answerTimeout) == nil
	p.note("exit code %d", exit)
	p.episode.Runs = append(p.episode.Runs, run)
	return errors.Join(err, faultErr)
}

// watchMoments returns a function that finds the moments of a deploy in the shop's answers.
func watchMoments(before oracle.Host, reach func(history.Moment)) func(*answer) {
	return func(got *answer) {
		switch {
		case got == nil && before.Answers != nil:
			reach(history.Stopped)
		case got != nil && got.system != before.Runs:
			reach(history.Activated)
		}
	}
}

// follow reads a run's output as it comes. A pasted command may print text instead of JSON.
func (p *player) follow(output io.Reader, run *oracle.Run, reach func(history.Moment)) {
	lines := bufio.NewReader(output)
	for {
		line, err := lines.ReadString('\n')
		if err != nil {
			return
		}
		p.note("%s", strings.TrimSpace(line))
		var r record
		if json.Unmarshal([]byte(line), &r) != nil {
			continue
		}
		if r.Phase != nil && phaseMoments[r.Phase.Name] != "" {
			reach(phaseMoments[r.Phase.Name])
		}
		if r.Result != nil {
			run.Verdict = r.Result.Verdict
			run.Reason = r.Result.Reason
			if len(r.Result.Commands) > 0 {
				p.offered = r.Result.Commands[0].Line
			}
		}
	}
}

// strike causes a fault, and returns when that is over.
func (p *player) strike(ctx context.Context, fault history.Fault) error {
	p.note("fault: %s", fault)
	defer p.note("the fault is over")
	switch fault {
	case history.Kill:
		return p.signal(ctx, "KILL")
	case history.Suspend:
		return errors.Join(p.signal(ctx, "STOP"), p.disconnect(ctx), p.signal(ctx, "CONT"))
	case history.Disconnect:
		return p.disconnect(ctx)
	case history.Blip:
		err := p.host.Unplug(ctx)
		pause(ctx, 2*time.Second)
		return errors.Join(err, p.host.Plug(ctx))
	case history.HostReboot:
		return p.reboot(ctx)
	}
	return fmt.Errorf("unknown fault %q", fault)
}

// signal sends one to the program, which may just have ended.
func (p *player) signal(ctx context.Context, name string) error {
	_, err := p.onDeployer(ctx, `pkill "-$1" -x -F ../pid deploy-ssh || [ $? = 1 ]`, name)
	return err
}

// disconnect keeps the deployer away until the host's guard has done what it does on its own.
func (p *player) disconnect(ctx context.Context) error {
	if err := p.host.Unplug(ctx); err != nil {
		return err
	}
	pause(ctx, confirmTimeout)
	_, err := p.host.awaitIdle(ctx, longestAbsence, func(running string) bool { return !strings.Contains(running, "guard") })
	return errors.Join(err, p.host.Plug(ctx))
}

func (p *player) reboot(ctx context.Context) error {
	p.episode.Rebooted = true
	return p.host.Reboot(ctx)
}
