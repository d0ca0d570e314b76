package advice

import (
	"maps"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the advice about profiles beside a NixOS system. The result names the state of each one itself.

const fixProfile = "Fix what the activation's output names, then run again."

func init() {
	maps.Copy(byCause, map[cause.Kind]row{
		cause.UnfitProfile:     {"", "Correct the profile or its user, then run again.", []command{explain, again}},
		cause.ProfileFailed:    {"", fixProfile, []command{again}},
		cause.ProfileServices:  {"", "Fix these services, roll the profile back, or list them in ignoreUnits.", []command{journal, again}},
		cause.ProfileReturned:  {"", fixProfile, []command{again}},
		cause.ProfileLate:      {"", "Fix what hangs, then run again. If the activation is only slow, raise --switch-timeout.", []command{again, longer}},
		cause.ProfileBusy:      {"", "Wait until the other activation has ended, then run again.", []command{status, again}},
		cause.ProfileUnknown:   {"", "Run the same command again: it follows an activation that is still under way.", []command{status, again}},
		cause.ProfileLeft:      {"", "Run again: it continues with the remaining profiles.", []command{again}},
		cause.WhichProfile:     {"", "Name one profile as NODE.PROFILE.", nil},
		cause.ProfilesReturned: {"", "Correct the new profiles, then run again.", []command{again}},
		cause.FilesInTheWay: {"",
			"Add --backup-extension backup (or set deploy.backupExtension) to have these files renamed to FILE.backup, as home-manager switch -b does. " +
				"That doesn't work for symbolic links, so move those yourself.",
			[]command{backUp}},
		cause.BackupInTheWay: {"", "Remove the old backups on the host, or choose another --backup-extension.", []command{again}},
	})
	maps.Copy(meanings, map[cause.Kind]string{
		cause.NoGeneration:     "The host has no usable generation to roll back to, so nothing was changed.",
		cause.UnfitProfile:     "{runs}, but a profile can't be activated there. {boots}",
		cause.ProfileFailed:    "{runs}, but a profile failed and may be half activated. {boots}",
		cause.ProfileServices:  "{runs}, but services of a profile have failed. {boots}",
		cause.ProfileLate:      "{runs}, but a profile took too long and may be half activated. {boots}",
		cause.ProfileReturned:  "{runs}, but a profile failed and was rolled back to its old generation. {boots}",
		cause.ProfileBusy:      "{runs}, but another deploy is activating one of its profiles. {boots}",
		cause.ProfileUnknown:   "The activation of a profile may still be running, and may have succeeded or failed.",
		cause.ProfileLeft:      "{runs}, but not all of its profiles were activated. {boots}",
		cause.WhichProfile:     "A rollback works on one profile at a time, so nothing was changed.",
		cause.ProfilesReturned: "Something failed after the activation, so the profiles were rolled back to their old generations.",
		cause.FilesInTheWay:    "{runs}, but existing files are in the way of home-manager. {boots}",
		cause.BackupInTheWay:   "{runs}, but earlier backups are in the way of home-manager. {boots}",
	})
}

// backUp repeats the call with backups, unless it has asked for them already.
func backUp(c Case) report.Command {
	if len(c.Call.only("backup-extension").Flags) > 0 {
		return again(c)
	}
	return c.repeat("again", "--backup-extension", "backup")
}
