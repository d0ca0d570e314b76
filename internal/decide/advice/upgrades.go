package advice

import "github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"

// newerVersionOrBackup is the next step for a service that has failed since an earlier downgrade.
const newerVersionOrBackup = "The newer version may have migrated its data. Deploy that version again, or restore a backup and run again."

// afterFailedDowngrade is the next step once an older version has failed on data that a newer one had opened.
func afterFailedDowngrade(downgrades []string) string {
	return "Units have failed since the host " + upgrade.Downgrading("d", downgrades) + ". The newer version has opened their data, " +
		"so an older system is unlikely to help. Deploy a fix for the newer version, or restore a backup."
}
