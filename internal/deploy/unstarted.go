package deploy

import (
	"context"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file asks the host which upgraded services have not run yet, so that their older version can safely return.

// findUnstarted notes those of some services that only wait for their timer, for an automatic rollback.
func (w *Worker) findUnstarted(ctx context.Context, id string, services []string) {
	if len(services) > 0 {
		starts := w.startsSince(context.WithoutCancel(ctx), id, services)
		w.Record.Add(record.Unstarted(lists.Filter(services, starts.WaitsForTimer)))
	}
}

// startsSince asks about some services and the activation of a deploy. Without an answer, all may have run.
func (w *Worker) startsSince(ctx context.Context, id string, services []string) host.Starts {
	var answer strings.Builder
	program := probe.Scripts.Program("unstarted.sh", shell.Vars{"id": id, "names": strings.Join(services, " ")})
	script := remote.Script{Doing: "asking which upgraded services have run", Text: program.String(), Output: &answer, Timeout: historyLimit}
	if !w.Session.Alive() || w.Session.Run(ctx, script) != nil {
		return host.Starts{}
	}
	return host.ParseStarts(answer.String())
}

// mostAttempts bounds the search for the activation that has brought an upgrade, because each one costs the reading of a system.
const mostAttempts = 5

// neverStarted returns the services that the next system would downgrade, and whose newer version has never run.
func (w *Worker) neverStarted(ctx context.Context, running, next *system.System) []string {
	downgrades := danger.MajorDowngrades(running, next)
	if len(downgrades) == 0 {
		return nil
	}
	h, err := w.Session.Read(ctx, session.Reading(probe.ObserveAll("")))
	if err != nil {
		return nil
	}
	activations := job.ActivationsLeadingTo(h, running.Toplevel)
	var unstarted []string
	for _, activation := range activations[:min(len(activations), mostAttempts)] {
		systems, err := w.readSystems(ctx, thoroughly(true), activation.Before.Running)
		if err != nil {
			break
		}
		earlier := systems[activation.Before.Running]
		older := danger.MajorDowngrades(earlier, next)
		isOlder := func(u upgrade.Candidate) bool {
			return slices.ContainsFunc(older, func(o upgrade.Candidate) bool { return o.Program == u.Program })
		}
		brought := job.Upgraded{Activated: activation.System, Earlier: earlier, Running: running, Next: next}
		for _, u := range downgrades {
			if !isOlder(u) {
				brought.Services = append(brought.Services, u.Service)
			}
		}
		if len(brought.Services) > 0 {
			starts := w.startsSince(ctx, activation.Deploy, brought.ToAskAbout())
			unstarted = append(unstarted, w.job.Unstarted(brought, h, starts)...)
		}
		downgrades = lists.Filter(downgrades, isOlder)
		if len(downgrades) == 0 {
			break
		}
	}
	return unstarted
}
