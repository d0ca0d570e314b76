package job

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/secrets"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file connects a job to package secrets, which has the rules.

// SecretsLineage is the key of the secrets in [Known.Lineage].
const SecretsLineage = "secrets"

// secretsInputs gathers what the rules for secrets need. The plan must have decided on the system, the reboot and the work.
func (p *Plan) secretsInputs() secrets.Input {
	h := p.Host
	in := secrets.Input{
		Job: secrets.Job{
			Places:             p.PlacesSecrets(),
			Replaces:           p.Policy.ReplacesSecrets,
			Restores:           p.Policy.RestoresSecrets,
			ProtectsOthersWork: p.Policy.ProtectsOthersWork,
			Alone:              p.Goal == GoalSecrets,
			Unknown:            p.SecretsUnknown,
			NoSecrets:          p.NoSecrets,
			NoSteps:            p.NoSteps,
			Force:              p.Force,
			Overwrite:          p.Settings.Overwrites(),
			MayOverwrite:       p.mayOverwrite(),
		},
		Node: p.Node,
		Host: secrets.Host{
			SecretFacts:   h.SecretFacts,
			ProbedAt:      p.At,
			Secrets:       h.Secrets,
			Differences:   p.Differences,
			Running:       h.Running,
			Needs:         h.Needs,
			KeptFor:       h.OldSecrets,
			Failing:       h.Failing(),
			SystemRecords: h.Origins,
		},
		System: secrets.System{
			ToBoot:      p.ToBoot(),
			ToRun:       p.ToRun(),
			IsRunning:   h.BaseOf(h.Running) == p.ToBoot(),
			UpToDate:    p.IsUpToDate,
			Starts:      p.startsSystem(),
			Boots:       p.Goal.Boots(),
			Activates:   p.Activates,
			Reboots:     p.Reboot.IsDue(),
			CanRollBack: p.Work != steps.Nothing && p.OldSystem() != "",
			Needs:       strings.Fields(p.toActivate().Secrets),
		},
	}
	if in.Job.Restores {
		in.Job.NoMap = p.Rollback.NoMap
		in.Job.NamesGeneration = p.Rollback.Generation(p.Node.Name) != 0
		in.System.RollbackNeeds = h.ChosenNeeds
		in.System.RollbackMap = p.Source.mapOf(h, p.ToBoot())
	}
	if p.Source != nil {
		lineage := p.Lineage[SecretsLineage]
		in.Source = &secrets.Source{
			Deployer: p.Source.Deployer,
			Run:      p.RunRecord,
			Revision: p.Source.Revisions[p.Node.Name],
			Branch:   p.Source.Branch,
			Digests:  p.Ciphertexts,
			Ancestry: lineage.Ancestry,
			Matches:  lineage.Matches,
		}
		if lineage.CanPull {
			in.Source.PullIn = p.Source.Repository
		}
	}
	return in
}

// mapOf refers to the node map at the commit from which one of a host's systems was deployed; empty if that is unknown.
func (s *Source) mapOf(h host.Host, system string) string {
	if s == nil || s.MapAt == nil {
		return ""
	}
	deploy, _ := verdict.SystemHistory(h).DeployOf(system)
	if deploy.Run == nil || !(&host.Revision{Commit: deploy.Run.Commit}).Valid() {
		return ""
	}
	return s.MapAt(deploy.Run.Commit)
}

// LeavesSecrets reports whether the host's secrets are not compared with the node's.
func (o *Options) LeavesSecrets() bool { return o.NoSecrets || o.SecretsUnknown }

// AnswersForOldSecrets reports whether the activation counts the units that have failed with an earlier deploy's secrets. That
// is so with --no-secrets. Other deploys restart and judge them later, and a rollback must not be held up.
func (j *Job) AnswersForOldSecrets() bool {
	return j.LeavesSecrets() && j.Policy.ReplacesSecrets && !j.AcceptDegraded
}

// hasNoSecretsToPlace reports whether the verb secrets has nothing to do, whatever another deploy does meanwhile: neither the
// node nor its host has any.
func (j *Job) hasNoSecretsToPlace(h host.Host) bool {
	hostHasAny := len(h.Secrets) > 0 || h.SecretsOpen
	return j.Goal == GoalSecrets && len(j.Node.Secrets) == 0 && !hostHasAny
}
