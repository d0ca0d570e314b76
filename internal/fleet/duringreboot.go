package fleet

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// retryPause is the time between two tries of a step during a reboot.
const retryPause = 2 * time.Second

// recentLines is how many lines of a step are remembered: more than ssh prints about a wrong key.
const recentLines = 50

// downtime takes the steps of a node while its host is down. They run beside the wait for the host, because one may
// hang when it has done its work: an initrd that goes on to boot doesn't close its connections.
type downtime struct {
	d      *deployment
	work   conc.WaitGroup
	cancel context.CancelFunc // nil unless the steps have begun
	taken  []steps.Taken      // belongs to work while that runs
}

// duringReboot are the steps to take while the host is down.
func (d *deployment) duringReboot() []nodemap.Step {
	if d.fleet.NoSteps {
		return nil
	}
	return d.node.DuringReboot
}

func (d *deployment) foreseenDuringReboot() []steps.Planned {
	var all []steps.Planned
	for _, step := range d.duringReboot() {
		all = append(all, steps.Planned{Name: step.Name, Part: steps.DuringReboot, State: steps.Runs, Why: step.Why, Command: steps.DescribeAction(step)})
	}
	return all
}

// begin starts with the first step, unless the steps have begun.
func (w *downtime) begin(ctx context.Context) {
	if w.cancel != nil || len(w.d.duringReboot()) == 0 {
		return
	}
	ctx, w.cancel = context.WithCancel(ctx)
	w.taken = nil
	actor := w.d.actor()
	w.work.Go(func() {
		for _, step := range w.d.duringReboot() {
			if ctx.Err() == nil {
				w.taken = append(w.taken, w.d.repeat(ctx, actor, step))
			}
		}
	})
}

// stop ends a step that still runs, and waits for that.
func (w *downtime) stop() {
	if w.cancel != nil {
		w.cancel()
		w.work.Wait()
		w.cancel = nil
	}
}

// conclude adds the steps to the node's result, and returns a line about each that has not succeeded. If the host is
// back, such a step is no failure: somebody may have typed the passphrase at the console.
func (w *downtime) conclude(back bool) (lines []string) {
	w.stop()
	for i, step := range w.d.duringReboot() {
		t := steps.Taken{Name: step.Name, Part: steps.DuringReboot, State: steps.Skipped}
		if i < len(w.taken) {
			t = w.taken[i]
		}
		switch {
		case t.State != steps.Done && back:
			t.State = steps.Skipped
			lines = append(lines, fmt.Sprintf("the host was back before the step %q succeeded", t.Name))
		case t.State == steps.Failed:
			lines = append(lines, fmt.Sprintf("the step %q: %s", t.Name, t.Saw))
		}
		w.d.stepping.taken = append(w.d.stepping.taken, t)
	}
	return lines
}

// repeat tries a step until it succeeds or ctx ends. Most tries fail in the same way, so it leaves out the lines that
// it has just shown.
func (d *deployment) repeat(ctx context.Context, actor actor, step nodemap.Step) steps.Taken {
	taken := steps.Taken{Name: step.Name, Part: steps.DuringReboot, State: steps.Failed, Changed: true, Saw: "its first try had not ended"}
	d.progress(report.Reboot, step.Name+": "+steps.DescribeAction(step), false)
	var shown []string
	output := &report.Lines{Line: func(text string) {
		if same := spans.ReplaceAllString(text, ""); !slices.Contains(shown, same) {
			shown = append(shown[max(0, len(shown)-recentLines):], same)
			d.say(report.Progress{Phase: report.Reboot, Text: text, FromStep: true})
		}
	}}
	for ctx.Err() == nil {
		err := actor.Try(ctx, step, output)
		output.Flush()
		d.fleet.acted.Add(1)
		if err == nil {
			taken.State, taken.Saw = steps.Done, ""
			d.progress(report.Reboot, step.Name+": done", false)
			break
		}
		if ctx.Err() == nil {
			taken.Saw = err.Error()
		}
		select {
		case <-ctx.Done():
		case <-time.After(retryPause):
		}
	}
	return taken
}
