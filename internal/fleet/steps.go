package fleet

import (
	"context"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/action"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// asker answers the questions of steps; see [question.Asker].
type asker interface {
	Ask(context.Context, []nodemap.Check) ([]steps.Answer, error)
	Await(ctx context.Context, check nodemap.Check, within time.Duration, progress func(saw string)) (steps.Answer, error)
}

// actor does what steps say; see [action.Actor].
type actor interface {
	Do(context.Context, nodemap.Step, io.Writer) error
	Try(context.Context, nodemap.Step, io.Writer) error
	Undo(context.Context, nodemap.Step, io.Writer) error
	Remember(context.Context) error
	Close(context.Context, ...host.OpenStep) error
	Contents(context.Context, []nodemap.Put) ([]action.Content, error)
}

// stepping is what a deploy knows about the steps of its node, and what it has done.
type stepping struct {
	// seen has what is known of each step, by its name.
	seen map[string]steps.Seen
	// read says of each step whose checks were read when that was.
	read map[string]moment
	// copied says that the host has the programs of the steps.
	copied bool
	// taken are the steps that the deploy has dealt with, in order.
	taken []steps.Taken
	// ceded says that another deploy is at work on the host, and has the steps now.
	ceded bool
	// printed is the end of what the last command printed, until a record has it.
	printed child.Tail
}

// moment is when something was read.
type moment struct {
	at    time.Time
	acted int64 // what [Fleet.acted] was
}

func (d *deployment) reading() moment { return moment{time.Now(), d.fleet.acted.Load()} }

// hasSteps reports whether the deploy deals with steps: it has to change what the host runs, and the
// map has some.
func (d *deployment) hasSteps() bool {
	return d.finishesSteps() && len(d.node.Before)+len(d.node.After) > 0
}

// work is what the deploy has to do on the host, as far as its steps depend on it.
func (d *deployment) work() steps.Work {
	switch {
	case d.upToDate() != "":
		return steps.Nothing
	case (d.reboots() || d.activates() && d.host.Running != d.toRun()) && !d.interrupted():
		return steps.Change
	case d.reboots(), d.activates() && d.needs(verdict.ActActivate):
		return steps.Repeat
	}
	return steps.Finish
}

// interrupted reports whether an earlier deploy has brought the host to the wanted system and not finished its
// steps. Those before the activation must not run again: a dump would replace that of the old database.
func (d *deployment) interrupted() bool {
	wanted := d.node.Toplevel.String()
	// After a reboot it may have ended before the specialisation; see [deployment.doubt].
	arrived := d.host.Running == d.toRun() || d.host.Running == wanted && verdict.Unproven(d.host) && d.host.Unproven.Before == d.toRun()
	return arrived && slices.ContainsFunc(d.host.OpenSteps, func(s host.OpenStep) bool { return s.System == wanted })
}

// due are the steps that the deploy takes if their guards hold.
func (d *deployment) due(part steps.Part) []nodemap.Step {
	if !d.hasSteps() {
		return nil
	}
	return steps.Due(d.withRedone(), part, d.work(), d.stepping.seen)
}

// withRedone is the node, whose steps before the activation are due in any case if another deploy has overwritten their work.
func (d *deployment) withRedone() nodemap.Node {
	node := d.node
	node.Before = slices.Clone(node.Before)
	for i, step := range node.Before {
		node.Before[i].Always = step.Always || slices.ContainsFunc(d.host.OpenSteps, func(s host.OpenStep) bool {
			return s.Name == step.Name && s.Part == host.Again
		})
	}
	return node
}

// idleSteps reports whether no step is due.
func (d *deployment) idleSteps() bool { return len(d.due(steps.Before))+len(d.due(steps.After)) == 0 }

// foreseen is what the deploy does about each step, by what is known now.
func (d *deployment) foreseen() []steps.Planned {
	if !d.hasSteps() {
		return nil
	}
	all := steps.Foresee(d.withRedone(), d.work(), d.stepping.seen)
	for i, p := range all {
		for _, step := range p.Part.Of(d.node) {
			if step.Name == p.Name && step.Acts() {
				all[i].Command = steps.DescribeAction(step)
			}
		}
	}
	return all
}

// readSteps asks the host what its steps depend on. Nothing is asked about a host that needs no step.
func (d *deployment) readSteps(ctx context.Context) outcome {
	if judged := d.judgeHost(); judged.end != nil {
		return outcome{} // the probe ends the deploy
	}
	if err := d.look(ctx); err != nil {
		return d.failure(ctx, err)
	}
	if why := steps.Refusal(d.foreseen()); why != "" {
		return end(verdict.Unmet, why)
	}
	return outcome{}
}

// look asks what is not known yet: the guards of steps that are due and whether the host has the programs for
// those before the activation, then the checks that can be read before it.
func (d *deployment) look(ctx context.Context) error {
	before, after := d.due(steps.Before), d.due(steps.After)
	wanted := agenda{guards: slices.Concat(before, after), checks: before, copied: d.stepping.copied}
	if d.work() < steps.Repeat {
		wanted.checks = wanted.guards
	}
	if !wanted.copied { // later, a missing program can't refuse the node any more
		wanted.programs = before
	}
	reading := d.reading()
	known := maps.Clone(d.stepping.seen)
	err := d.inquire(ctx, d.stepping.seen, wanted)
	for name, seen := range d.stepping.seen {
		if known[name].Check == nil && seen.Check != nil {
			step, _ := d.stepNamed(name)
			answer := d.forced(step, *seen.Check)
			seen.Check = &answer
			d.stepping.seen[name], d.stepping.read[name] = seen, reading
		}
	}
	return err
}

// forced is the answer to the checks of a step. With --force, a step that can act does so although they hold.
func (d *deployment) forced(step nodemap.Step, answer steps.Answer) steps.Answer {
	if d.fleet.Force && answer.Holds && step.Acts() {
		return steps.Answer{Saw: "as wanted already, and --force was given"}
	}
	return answer
}

// counts reports whether what a step's checks found needs no second look: it is not old, and no step of the
// run has acted since.
func (d *deployment) counts(step string) bool {
	read := d.stepping.read[step]
	return d.stepping.seen[step].Check != nil && read.acted == d.fleet.acted.Load() && time.Since(read.at) <= d.probeAge()
}

func (d *deployment) actor() actor {
	return d.access.actor(action.Actor{
		RunID: d.runID, Force: d.fleet.Force, Earlier: d.host.OpenSteps, Copied: d.stepping.copied,
		Variant: d.toRun(), FailedBefore: d.reviewing.baseline.Failed,
	})
}

// actor adds to what a deploy knows of itself.
func (a *access) actor(from action.Actor) actor {
	from.Node, from.Host, from.Local, from.OldSystem, from.Vault = a.reached(), a.remote, a.fleet.Local, a.host.Running, a.fleet.Vault
	if a.fleet.act != nil {
		return a.fleet.act(from)
	}
	return &from
}

// checkSteps ends the deploy before anything is written if a requirement doesn't hold.
//
// What was read before the node's turn counts, unless it is old or a step of the run has acted since: an
// earlier node may have been out of the pool.
func (d *deployment) checkSteps(ctx context.Context) outcome {
	if c := d.earlyCopy(); c != nil {
		<-c.done // it uses the connection, and may make a new one
	}
	if end := d.awaitActivation(ctx); end != nil {
		return outcome{end: end}
	}
	d.forgetOld()
	err := d.look(ctx)
	if err == nil {
		err = d.awaitRequirements(ctx)
	}
	if err != nil {
		return d.failure(ctx, err)
	}
	now := d.foreseen()
	if planned, ok := d.fleet.Planned[d.node.Name]; ok {
		compare := steps.Changed
		if d.work() == steps.Nothing { // perhaps because the plan was applied in part
			compare = steps.Unplanned
		}
		if why := compare(planned.Steps, now); why != "" {
			return end(verdict.Stale, why)
		}
	}
	if why := steps.Refusal(now); why != "" {
		return end(verdict.Unmet, why)
	}
	return outcome{}
}

// activationWait is how long a deploy with steps waits for another deploy's activation, unless its own limit is shorter.
const activationWait = 10 * time.Minute

// awaitActivation waits until no other deploy activates a system on the host. Which steps are due depends on what the host
// runs then, and a dump must not be made meanwhile.
func (d *deployment) awaitActivation(ctx context.Context) *verdict.Decision {
	limit := activationWait
	if own := d.settings().SwitchLimit(); own > 0 {
		limit = min(limit, own)
	}
	until := time.Now().Add(limit)
	for said := false; ; said = true {
		i := slices.IndexFunc(d.host.Runs, func(r host.Run) bool { return r.Name == string(activate.Test) && r.State == "running" })
		if i < 0 {
			return nil
		}
		other := "run " + d.host.Runs[i].ID + ", which activates " + d.host.Runs[i].System
		if time.Now().After(until) {
			return &verdict.Decision{Verdict: verdict.Locked, Reason: fmt.Sprintf("waited %v for %s", limit, other)}
		}
		if !said {
			d.progress(report.Checks, "waiting for "+other, false)
		}
		select {
		case <-ctx.Done():
			return d.failure(ctx, ctx.Err()).end
		case <-time.After(time.Second):
		}
		if p := d.judge(d.probeAgain(ctx)); p.end != nil {
			return p.end
		}
	}
}

// forgetOld forgets the answers that don't count any more, so that they are asked for again.
func (d *deployment) forgetOld() {
	refuses := map[string]bool{}
	for _, p := range d.foreseen() {
		refuses[p.Name] = p.Refuses
	}
	for name, s := range d.stepping.seen {
		if d.counts(name) && !(refuses[name] && time.Since(d.stepping.read[name].at) > freshAnswer) {
			continue
		}
		s.Check = nil
		if len(s.Obstacles) > 0 {
			s.Obstacles = nil
		}
		if s.Guard != nil && s.Guard.Err != nil {
			s.Guard = nil // a guard is read once, but this was no answer
		}
		d.stepping.seen[name] = s
	}
}

// othersWait is how long the first node of a run waits until the requirements of the others are known. It
// waits for no host that is slow to answer.
const othersWait = 3 * time.Second

// reportUnmet names the nodes whose requirements don't hold together, before any of them is deployed. Their
// results may come much later.
func (r *Run) reportUnmet(ctx context.Context, nodes []*deployment) {
	asks := func(d *deployment) bool {
		return d.hasSteps() && slices.ContainsFunc(d.node.Before, func(s nodemap.Step) bool {
			return s.Check != nil || s.When != nil || s.Put != nil || len(programsOf(s)) > 0
		})
	}
	nodes = nodes[:min(len(nodes), probesAhead)]
	if len(nodes) < 2 || !slices.ContainsFunc(nodes, asks) {
		return
	}
	<-nodes[0].early.done
	ctx, cancel := context.WithTimeout(ctx, othersWait)
	defer cancel()
	for _, d := range nodes {
		select {
		case <-d.early.done:
		case <-ctx.Done():
		}
	}
	ends := make([]*verdict.Decision, len(r.nodes))
	for _, d := range nodes {
		select {
		case <-d.early.done:
			ends[d.position] = d.early.asked.end
		default:
		}
	}
	r.reportTogether(report.Checks, verdict.Unmet, ends)
}

// freshAnswer is how old an answer may be that ends a deploy.
const freshAnswer = 5 * time.Second

// awaitRequirements waits for requirements that may take a while to hold.
func (d *deployment) awaitRequirements(ctx context.Context) error {
	for _, p := range d.foreseen() {
		step, _ := d.stepNamed(p.Name)
		if s := d.stepping.seen[p.Name]; p.Refuses && step.Within > 0 && s.Check != nil && s.Check.Err == nil {
			reading := d.reading()
			answer, err := d.await(ctx, p.Part, step)
			if err != nil {
				return err
			}
			s.Check = &answer
			d.stepping.seen[p.Name], d.stepping.read[p.Name] = s, reading
		}
	}
	return nil
}

// await waits until the checks of a step hold, for as long as the step says.
func (d *deployment) await(ctx context.Context, part steps.Part, step nodemap.Step) (steps.Answer, error) {
	checks, err := d.checksOf(ctx, step)
	if err != nil {
		return steps.Answer{Err: err}, nil
	}
	until := time.Now().Add(time.Duration(step.Within))
	answer := steps.Answer{Holds: true}
	said := ""
	for _, check := range checks {
		err := d.retry(ctx, func() (err error) {
			answer, err = d.asker().Await(ctx, check, max(0, time.Until(until)), func(saw string) {
				if same := spans.ReplaceAllString(saw, ""); same != said {
					said = same
					d.progress(phaseOf(part), step.Name+": waiting: "+saw, false)
				}
			})
			return err
		})
		if err != nil || !answer.Holds {
			return answer, err
		}
	}
	return answer, nil
}

// spans are time spans in what a command prints, such as "after 3 ms". They differ each time, and are no news.
var spans = regexp.MustCompile(`\b\d+(\.\d+)? ?(ms|milliseconds|s|seconds)\b`)

// phaseOf is the phase in which the steps of a part are taken.
func phaseOf(part steps.Part) report.PhaseName {
	if part == steps.Before {
		return report.Before
	}
	return report.After
}

// quoted lists the names of steps.
func quoted(names []string) string { return `"` + strings.Join(names, `", "`) + `"` }
