package deploy

import (
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has what the verbs read and say of the profiles beside a NixOS system.

// reading is the script of the probe.
func (w *Worker) reading() remote.Script {
	e, system := &w.entry, w.entry.system
	switch {
	case e.script.Text != "":
		return e.script
	case w.system == nil:
		system = probe.WithoutSystem
	case system == "" && !w.job.Policy.ReplacesSecrets: // a rollback compares no values
		system = placement.AskMissing(w.job.Node) + w.system.Probe()
	case system == "":
		system = w.secrets.Ask() + w.system.Probe()
	}
	return session.Reading(w.profiles.Reading(w.job.Policy.ReadsHistory || e.history) + system)
}

// turnsOutAMac changes the job if a host that fails as NixOS is a Mac. A verb that evaluates no toplevel can't know that
// the node's is a nix-darwin system.
func (w *Worker) turnsOutAMac(ctx context.Context, h *host.Host, failure *cause.Failure) bool {
	node := w.job.Node
	if w.entry.script.Text != "" || w.system == nil || !node.Toplevel.IsZero() || h != nil && h.NixOS || h == nil && failure.Class != cause.BadAnswer {
		return false
	}
	if who, err := w.Session.Read(ctx, session.Identifying(false)); err != nil || !who.Darwin {
		return false
	}
	j := job.New(w.job.Options, node.AsDarwin(), w.job.Here)
	j.AssumesMac, j.Lockstep = true, w.job.Lockstep
	w.Record.Restart(j)
	w.equip(j)
	return true
}

// profileGenerations lists those of a profile. The note says what its marks can't.
func profileGenerations(want nodemap.Profile, has host.Profile) (p report.Profile, notes []string) {
	p = report.Profile{Name: want.Name, Generations: []report.Generation{}}
	runs := has.RunsItsLink()
	for _, g := range has.Generations {
		current := g.Number == has.Generation
		p.Generations = append(p.Generations, report.Generation{
			Number: g.Number, Time: g.Time, Path: g.System, Deployed: g.Details.Deployed, Revision: g.Details.Deployed.RevisionName(),
			Current: current, Runs: current && runs || !runs && g.System == has.Running,
		})
	}
	notes = tellHistory(&p, verdict.ProfileHistory(has))
	if why := verdict.CompareProfile(want.Kind, has.Package, has); why.Exists() && (has.Unread != "" || has.Package != "") {
		notes = append(notes, "the profile "+want.Name+" "+why.String())
	}
	return p, notes
}

// profilesBuilt reports whether the deployer's store has the packages of all profiles.
func profilesBuilt(node nodemap.Node) bool {
	return !slices.ContainsFunc(node.Profiles, func(p nodemap.Profile) bool { return !inStore(p.Package.String()) })
}
