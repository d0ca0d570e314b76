package job

import (
	"github.com/deploy-ssh/deploy-ssh/internal/decide/containers"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/freeze"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/stale"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file gives the small subjects their inputs. The others have a file each.

func (p *Plan) decideFreeze() freeze.Plan {
	return freeze.Decide(freeze.Input{
		Freeze:   p.Host.Freeze,
		JobObeys: p.Policy.ObeysFreeze,
		HasBegun: p.Holds || p.PassedFreeze || p.Nested,
	})
}

func (p *Plan) decideContainers() containers.Plan {
	return containers.Decide(containers.Input{
		FailsForLosses: p.Policy.AnswersForContainers, IsUrgent: p.Policy.IsUrgent,
		SettleTime: p.Settings.SettleTime(), ConfirmTime: p.Settings.ConfirmTime(),
		System: p.ToBoot(), StartsSystem: p.MakesRun(),
		FinishesRotation: p.Goal == GoalSecrets && p.Host.SecretsOpen,
		EarlierLosses:    p.Assessment.GuestRecords,
	})
}

func (p *Plan) decideStale() stale.Plan {
	hasSystem := !p.Node.NoSystem
	in := stale.Input{
		Setting: p.Settings.RestartStale, Activates: hasSystem && p.Goal.Activates(), Reboots: p.Reboot.IsDue(),
		Found: p.Host.Stale, OwnService: p.Host.DeployerService,
		MayBeGuarded: hasSystem && p.CanHaveGuard() && p.Policy.KeepsOldSecrets,
		Running:      p.Host.Running, Next: p.ToRun(),
		BringsMajorUpgrade: p.Comparison.BringsMajorUpgrade(), PlacesSecrets: p.Secrets.Due,
	}
	if p.SystemDue && p.Activates && p.Needs(verdict.ActActivate) {
		in.SwitchesFrom = p.OldSystem()
	}
	for name, secret := range p.Node.Secrets {
		in.Secrets = append(in.Secrets, stale.Secret{Name: name, Units: secret.Restart, IsChanged: p.Secrets.Touches(name)})
	}
	return stale.Decide(in)
}
