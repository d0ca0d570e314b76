package status

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// rejected finds what the flake still has although the host has rolled back from it.
func (r Readings) rejected() (found advice.Rejected) {
	h, a, wanted := r.Plan.Host, r.Plan.Assessment, r.Node.Toplevel.String()
	if wanted != "" && wanted != h.Running {
		failedTrial := a.History != nil && a.History.Fates[wanted] == verdict.FateFailedTrial
		found.System = a.HasLeft(h, wanted)
		found.Unconfirmed = verdict.TimerUndid(h, wanted) || failedTrial
	}
	for _, want := range r.OutdatedProfiles() {
		pkg, run := want.Package.String(), h.ProfileNamed(want.Name).Run
		fate := verdict.ProfileHistory(r.ProfileHistories.ProfileNamed(want.Name)).Fates[pkg]
		wasUndone := run != nil && run.Package == pkg && run.Back != ""
		if wasUndone || fate == verdict.FateRolledBack || fate == verdict.FateFailed {
			found.Profiles = append(found.Profiles, want.Name)
		}
	}
	if verdict.RestoredSecrets(h) {
		found.Secrets = h.SecretsIn(host.SecretChanged, host.SecretMissing)
	}
	return found
}

// OutdatedProfiles are those whose histories should be read, because the host may have rolled back from the flake's package.
func (r Readings) OutdatedProfiles() []nodemap.Profile {
	return slices.DeleteFunc(slices.Clone(r.Plan.Profiles()), func(want nodemap.Profile) bool {
		has := r.Plan.Host.ProfileNamed(want.Name)
		return want.Package.IsZero() || has.Unread != "" || has.Has(want.Package.String())
	})
}
