package fleet

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// diagnosisLimit is short, because the node's result and the stop rules wait for the answer.
const diagnosisLimit = 10 * time.Second

// diagnose asks the host why the node has failed. It changes no verdict, and makes no new connection.
func (d *deployment) diagnose(ctx context.Context, decision verdict.Decision) verdict.Decision {
	if decision.Verdict.Row().Class != verdict.Failed || decision.Verdict == verdict.WrongHost || !d.answered || d.remote == nil || !d.remote.Alive() {
		return decision
	}
	ask := func(script string) string {
		var answer bytes.Buffer
		// Part of an answer still helps, and without one the reason stays as it is.
		_ = d.remote.Run(ctx, remote.Script{Doing: "asking the host for the cause", Text: script, Output: &answer, Timeout: diagnosisLimit})
		return answer.String()
	}
	failed := slices.DeleteFunc(slices.Clone(decision.Units), func(unit string) bool {
		return d.after == nil || !slices.Contains(d.after.FailedUnits, unit)
	})
	switch {
	case len(failed) > 0:
		d.journal = diagnosis.Journal(failed, ask(diagnosis.JournalScript(failed)))
	case decision.Cause.Kind == 0 && diagnosis.MayLackRoom(decision):
		decision.Cause.Kind = diagnosis.Room(decision, ask(diagnosis.RoomScript))
	}
	return decision
}

// advise says what to do after a decision.
func (d *deployment) advise(decision verdict.Decision) advice.Advice {
	decision.Cause = d.causeOf(decision)
	c := advice.Case{Decision: decision, Node: d.node.Name, Call: d.fleet.Call, Root: d.host.UID == 0, Chosen: d.host.ChosenGeneration}
	if d.after != nil && d.fleet.Goal != GoalSecrets {
		good := verdict.LastGood(d.host, d.toRun())
		c.Left, c.Rebooted = d.after.Running != good, d.after.BootID != d.host.BootID
		if base := d.host.BaseOf(good); base == d.host.Profile && base != d.host.UnmadeEntry {
			c.Back = d.host.Generation
			if name := d.host.AsSpecialisation(good).Name; name != d.variant().Name || name != "" {
				c.BackTo = &name
			}
		}
	}
	return advice.For(c)
}

// causeOf adds the causes that follow from the whole deploy.
func (d *deployment) causeOf(decision verdict.Decision) cause.Cause {
	v := decision.Verdict
	killed := (v == verdict.EvalFailed || v == verdict.BuildFailed || v == verdict.CopyFailed) && diagnosis.Killed(decision.Reason)
	switch {
	case decision.Cause.Kind != 0:
	case killed && d.answered:
		return cause.Cause{Kind: cause.HostMemory}
	case killed && d.buildHost() != nil:
		return cause.Cause{Kind: cause.BuildHostMemory, Subject: d.buildHost().Name}
	case killed:
		return cause.Cause{Kind: cause.DeployerMemory}
	case v == verdict.BuildFailed && !d.buildsOnHost() && diagnosis.ForeignPlatform(decision.Reason) != "":
		return cause.Cause{Kind: cause.NoBuilder, Subject: diagnosis.ForeignPlatform(decision.Reason)}
	case v == verdict.BuildFailed && len(d.node.LeftOut) > 0:
		return cause.Cause{Kind: cause.UntrustedBuild}
	case v == verdict.Unfinalized && d.host.Container != "":
		manager, _, _ := strings.Cut(d.host.Container, " ") // the host must not write our advice
		return cause.Cause{Kind: cause.ContainerBoot, Subject: manager}
	case v == verdict.Degraded && d.keptSecrets() && d.work() == steps.Nothing:
		return cause.Cause{Kind: cause.NewSecrets}
	}
	return decision.Cause
}
