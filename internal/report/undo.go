package report

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
)

// UndoOffer says how to take a whole run back.
type UndoOffer struct {
	// Nodes are those whose hosts the run has or may have changed, in list order.
	Nodes []string `json:"nodes"`
	// Line can be pasted into a shell on the deployer.
	Line string `json:"line"`
	// Downgrades are the services with data that the command would take back to their earlier versions, as far as the run knows them.
	Downgrades []upgrade.Upgrade `json:"downgrades,omitempty"`
	// Earlier is set after rollback --run: the offer is for an earlier run, which the undone one had continued.
	Earlier bool `json:"earlier,omitempty"`
}

// DowngradesOf returns what undoing the deploys of these results would downgrade, each once.
func DowngradesOf(results []Result) (all []upgrade.Upgrade) {
	for _, r := range results {
		for _, u := range r.Upgrades {
			if u.Before != "" && !u.Downgrade && !slices.Contains(all, u.Reversed()) {
				all = append(all, u.Reversed())
			}
		}
	}
	return all
}
