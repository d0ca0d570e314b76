package status

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file says how far the flake is ahead of the host.

func (r Readings) runsOtherSystem() bool {
	return !r.Node.Toplevel.IsZero() && r.Node.Toplevel.String() != r.Plan.Host.BaseOf(r.Plan.Host.Running)
}

// OtherDeploys returns the deploy records of what the host runs, unless that is known to be what the flake has.
func (r Readings) OtherDeploys() (all []*host.Stamp) {
	h := r.Plan.Host
	if r.Node.Toplevel.String() != h.BaseOf(h.Running) {
		all = append(all, runningOrigin(h).Deployed)
	}
	for _, want := range r.Plan.Profiles() {
		if has := h.ProfileNamed(want.Name); want.Package.IsZero() || !has.Has(want.Package.String()) {
			all = append(all, has.Deployed)
		}
	}
	return slices.DeleteFunc(all, func(s *host.Stamp) bool { return s == nil || s.Revision == nil })
}

// findLackedCommits says that the host may be ahead of the flake, and not behind it.
func (r Readings) findLackedCommits(s *report.Status) {
	for _, commit := range lists.Distinct(r.LackedCommits) {
		s.Find(report.Fine, "your checkout lacks its commit "+report.ShortRevision(commit))
	}
}

// differs reports whether the flake has another system, profile, secret or managed file than the host.
func (r Readings) differs() bool {
	hasOtherFile := slices.ContainsFunc(drift.Differing(r.Beside), func(item drift.Item) bool { return item.File != "" }) // it may be a repair
	return r.runsOtherSystem() || hasOtherFile || len(r.OutdatedProfiles())+len(r.Plan.Host.SecretsIn(host.SecretChanged, host.SecretExtra, host.SecretLate)) > 0
}

// hasFlake reports whether a comparison has shown that the host has the flake's system, profiles and secrets.
func (r Readings) hasFlake() bool {
	isCompared := (r.Node.NoSystem || !r.Node.Toplevel.IsZero()) && !r.SecretsUnread && len(r.Node.LeftOut) == 0
	for _, want := range r.Plan.Profiles() {
		isCompared = isCompared && !want.Package.IsZero() && r.Plan.Host.ProfileNamed(want.Name).Unread == ""
	}
	return isCompared && !r.differs() && len(r.Plan.Host.SecretsIn(host.SecretMissing))+len(r.Plan.Host.SecretFacts.Missing) == 0
}

// isUndeployed reports whether an item is a check that has come with changes which the host doesn't have yet. That takes a deploy
// record which names its checks.
func (r Readings) isUndeployed(item drift.Item) bool {
	step, _ := r.Plan.Step(item.Step)
	return step.Check != nil && r.differs() && lacksCheck(r.Plan.Host, step)
}

// lacksCheck reports whether the host's deploy records show that they were made without a step's check.
func lacksCheck(h host.Host, step nodemap.Step) bool {
	deployed, isKnown := deployedChecks(h)
	return isKnown && !slices.ContainsFunc(colleagues.CheckDigests(step), func(digest uint32) bool { return slices.Contains(deployed, digest) })
}

// hasExactCheck reports whether the host's deploy records have a step's check as it is written now.
func hasExactCheck(h host.Host, step nodemap.Step) bool {
	deployed, _ := deployedChecks(h)
	return !slices.ContainsFunc(colleagues.CheckDigests(step), func(digest uint32) bool { return !slices.Contains(deployed, digest) })
}

// deployedChecks returns the digests in the host's deploy records. They are known if the record of its system names its checks or,
// on a node without a system, that of a profile.
func deployedChecks(h host.Host) (digests []uint32, isKnown bool) {
	if record := runningOrigin(h).Deployed; record != nil {
		digests, isKnown = record.Checks, record.Checks != nil
	}
	for _, profile := range h.Profiles {
		if record := profile.Deployed; record != nil && record.Checks != nil {
			digests = slices.Concat(digests, record.Checks)
			isKnown = isKnown || h.NoSystem
		}
	}
	return digests, isKnown
}
