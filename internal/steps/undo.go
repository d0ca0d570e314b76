package steps

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Back is a host that runs its old system after a failed deploy; see [Reverts]. An undo would return it to its pool,
// even if its services are down. Harm that is older than this deploy counts only if an earlier one has left steps open.
type Back struct {
	End verdict.Verdict
	// Before is the host at the probe, Last when it was last seen.
	Before, Last host.Host
	// LostSecrets says that an unexpected reboot has removed the node's secrets.
	LostSecrets bool
	// Unrestored says that the old secrets could not be brought back.
	Unrestored bool
	// Units use the node's secrets, and Unstarted are those that stayed inactive when the way back started them.
	Units, Unstarted []string
}

func (b Back) inherited() bool { return len(b.Before.OpenSteps) > 0 }

// Unfit says why no step may be undone; empty if they may. No undo repairs such a host.
func (b Back) Unfit() string {
	switch {
	case len(b.Last.Lists) > 0 && (b.inherited() || b.End.Row().HostChanged != verdict.No):
		return "a switch was not finished"
	case b.LostSecrets && (b.inherited() || !b.Before.LacksSecrets()):
		return "the host lacks its secrets"
	case b.inherited() && b.Before.LacksSecrets():
		return "the host had no secrets before this deploy"
	}
	return ""
}

// Unhealthy says why no step on the deployer may be undone; empty if they may. The undos on the host still run, because
// one of them may repair a service.
func (b Back) Unhealthy() string {
	switch down := b.down(); {
	case len(down) > 0:
		return "these units need the node's secrets and don't run: " + strings.Join(down, ", ")
	case b.Unrestored && (b.inherited() || b.End.Row().HostChanged != verdict.No):
		return "the host did not get its old secrets back"
	case b.inherited() && b.Before.SecretsUnproven:
		return "no deploy has checked that the host works with its secrets"
	}
	return ""
}

// down are the units that have failed, or that the way back has left down.
func (b Back) down() []string {
	idle := b.Last.Units.ByName()
	return lists.Union(lists.Filter(b.Units, func(name string) bool {
		stayedDown := idle[name].Active == "inactive" && slices.Contains(b.Unstarted, name)
		old := !b.inherited() && (slices.Contains(b.Before.FailedUnits, name) || slices.Contains(b.Before.Restarting, name))
		return !old && (stayedDown || slices.Contains(b.Last.FailedUnits, name))
	}))
}

// Undo undoes the steps in the given order, but those on the deployer only while unhealthy is empty. A step that it holds back
// gets a second chance after the undos on the host. It returns the steps that stay, in the order in which they were taken, and why.
func Undo(due []nodemap.Step, unhealthy func() string, undo func(nodemap.Step)) (held []string, why string) {
	var waiting []nodemap.Step
	outdated := true // the host may have changed since unhealthy was asked
	for _, step := range due {
		if step.OnDeployer() && outdated && why == "" {
			why, outdated = unhealthy(), false
		}
		if step.OnDeployer() && why != "" {
			waiting = append(waiting, step)
			continue
		}
		undo(step)
		outdated = outdated || !step.OnDeployer()
	}
	if len(waiting) > 0 && outdated {
		why = unhealthy()
	}
	for _, step := range waiting {
		if why == "" {
			undo(step)
		} else {
			held = slices.Insert(held, 0, step.Name)
		}
	}
	return held, why
}
