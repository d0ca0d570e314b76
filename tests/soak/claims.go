package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// What a result can say about the boot entry, in the program's words.
var (
	bootsWanted = []string{
		"runs the new system and boots it", "is set to boot the new system", "already points to the new system", "a reboot starts the new system",
		"the host boots this system", "which it boots", "the boot entry is made", "the boot entry was made before that",
		"after the reboot into the new system", "the rest of the deploy is done",
	}
	bootsAsBefore = []string{
		"boot entry was not touched", "boot entry were not touched", "starts the previous system", "boots what it did before",
		"boot entry was not made", "before the boot entry was made",
	}
	bootsAnother = []string{"a reboot starts another system", "a reboot starts neither"}
	bootsUnread  = []string{"can't tell which system a reboot starts"}
)

// asInADeploy translates the words of a rollback, so that the same claims apply.
var asInADeploy = strings.NewReplacer(
	"The host undid the rollback by itself.", "The host rolled back to its old system by itself.", "the rollback's target", "the new system",
	"starts the same system as before the rollback", "starts the previous system", "runs the system that you wanted to leave", "runs its old system",
)

func mentions(text string, phrases ...string) bool {
	text = strings.ToLower(asInADeploy.Replace(text))
	return slices.ContainsFunc(phrases, func(words string) bool { return strings.Contains(text, words) })
}

// falseClaims compares the words and the fields of a result with its host.
func (d *deploy) falseClaims() (broken findings) {
	r, before, after := d.result, d.before, d.after
	text := d.said() + "; " + r.Meaning
	same, wanted, saysWanted := after.Boots == before.Boots || before.Busy, d.wanted(after.Boots), mentions(text, bootsWanted...)

	broken.unless(wanted || !saysWanted, "the result says that the host boots the new system")
	broken.unless(same || !mentions(text, bootsAsBefore...), "the result says that the boot entry is as before")
	broken.unless(!wanted || saysWanted || !mentions(text, bootsAnother...) && r.Verdict != verdict.Unfinalized, "the result hides that the host boots the new system")
	// Otherwise a new wording would pass unchecked.
	known := slices.Concat(bootsWanted, bootsAsBefore, bootsAnother, bootsUnread)
	broken.unless(!mentions(r.Meaning, "boot entry", "reboot starts", " boots") || mentions(r.Meaning, known...), "claims.go doesn't know what this means for the boot entry: "+r.Meaning)

	broken.unless(!d.wanted(after.Runs) || !mentions(r.Meaning, "does not run the new system"), "the result denies that the host runs the new system")
	isAboutUnits := mentions(r.Next, "these units", "fix the units")
	broken.unless(!isAboutUnits || strings.Contains(r.Reason.Whole(), ".service"), "the advice is about units, and the reason names none")
	broken.unless(!r.Rebooted || d.rebooted(), "the result says that the host has rebooted")
	broken.unless(r.Toplevel == "" || d.wanted(r.Toplevel), "the result is about another system than the wanted one")
	if to := r.To; to != nil && d.definite() && !d.cut() && !before.Busy {
		broken.unless(to.Running == after.Runs && to.Profile == after.Profile && to.BootEntry == after.Boots, fmt.Sprintf("the host is not as the result shows it: %+v", *to))
	}
	return broken
}
