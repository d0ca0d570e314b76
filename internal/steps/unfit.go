package steps

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Back is a host that runs its old system after a failed deploy; see [Reverts].
type Back struct {
	End verdict.Verdict
	// Before is the host at the probe, Last when it was last seen.
	Before, Last host.Host
	// LostSecrets says that an unexpected reboot has removed the node's secrets.
	LostSecrets bool
	// Unrestored says that the old secrets could not be brought back.
	Unrestored bool
}

// Unfit says why services may be down on the host; empty if nothing suggests that. An undo would return such a host to
// its pool. Harm that is older than this deploy counts only if an earlier one has left the host out of the pool.
func (b Back) Unfit() string {
	inherited, switched := len(b.Before.OpenSteps) > 0, b.End.Row().HostChanged != verdict.No
	switch {
	case len(b.Last.Lists) > 0 && (inherited || switched):
		return "a switch was not finished"
	case b.LostSecrets && (inherited || !b.Before.LacksSecrets()):
		return "the host lacks its secrets"
	case b.Unrestored && (inherited || switched):
		return "the host has not got its old secrets back"
	case inherited && (b.Before.LacksSecrets() || b.Before.SecretsUnproven):
		return "no deploy has seen the host work with its secrets"
	}
	return ""
}

// Down are those of the units whose failure keeps the host out of its pool; as for [Back.Unfit], an older one may not. An undo
// on the host can repair them, so they hold back only the undos on the deployer.
func (b Back) Down(units []string) []string {
	return slices.DeleteFunc(slices.Clone(b.Last.FailedUnits), func(unit string) bool {
		return !slices.Contains(units, unit) || len(b.Before.OpenSteps) == 0 && slices.Contains(b.Before.FailedUnits, unit)
	})
}
