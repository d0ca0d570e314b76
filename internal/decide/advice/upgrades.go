package advice

import "github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"

// afterFailedDowngrade is the next step once an older version has failed on data that a newer one had opened.
func afterFailedDowngrade(downgrades []string) string {
	return "Units have failed since the host " + upgrade.Downgrading("d", downgrades) + ". The newer version has opened their data, " +
		"so an older system is unlikely to help. Deploy a fix for the newer version, or restore a backup."
}
