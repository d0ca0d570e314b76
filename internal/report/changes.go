package report

import "github.com/deploy-ssh/deploy-ssh/internal/compare/units"

// OthersNotRestarted begins the note that counts those of [Changes.NotRestarted] that are not stale.
const OthersNotRestarted = "changed units that need no restart, such as systemd's own: "

// Changes lists what a successful deploy did on a host. The units are those that the switch named in its log, those
// that restarted with them, and those that were restarted for a changed secret.
type Changes struct {
	Restarted []string `json:"restarted,omitempty"`
	Reloaded  []string `json:"reloaded,omitempty"`
	Started   []string `json:"started,omitempty"`
	Stopped   []string `json:"stopped,omitempty"`
	// NotRestarted units have changed, but keep running because they have restartIfChanged = false.
	NotRestarted []string `json:"notRestarted,omitempty"`
	// UserUnits are those of users' own service managers.
	UserUnits []units.UserUnit `json:"userUnits,omitempty"`
	// Secrets were added or changed, by deploy-ssh or by sops-nix. These are names, never contents.
	Secrets        []string `json:"secrets,omitempty"`
	RemovedSecrets []string `json:"removedSecrets,omitempty"`
}
