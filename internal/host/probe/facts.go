// Package probe has the scripts that read what a host is, runs and boots. Package host reads
// their answers.
package probe

import (
	_ "embed"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

var (
	//go:embed clock.sh
	clockFunction string
	//go:embed lock.sh
	lockFunctions string
	//go:embed hold.sh
	holdFunctions string
	//go:embed observe.sh
	observeFunctions string
	//go:embed restarts.sh
	restartFunctions string
	//go:embed exits.sh
	exitFunctions string
	//go:embed jobs.sh
	jobFunctions string
	//go:embed switchjobs.sh
	switchJobFunctions string
	//go:embed origin.sh
	originFunctions string
	//go:embed secrets.sh
	secretFunctions string
	//go:embed bootentry.sh
	bootEntryFunctions string
	//go:embed bootparts.sh
	bootPartFunctions string
	//go:embed installer.sh
	installerFunction string
	//go:embed specialisations.sh
	specialisationFunctions string
	//go:embed generation.sh
	generationFunction string
	//go:embed history.sh
	historyFunction string
	//go:embed details.sh
	detailsFunction string
	//go:embed booted.sh
	bootedScript string
	//go:embed settled.sh
	settledScript string

	//go:embed units.sh
	unitFunctions string
	//go:embed steady.sh
	steadyFunctions string
	//go:embed users.sh
	userFunctions string

	// Identify is a script that reads only who a host is. It needs no root.
	//
	//go:embed identify.sh
	Identify string
	// HostKeys, in front of a script that reads a host, adds its public keys.
	//
	//go:embed hostkeys.sh
	HostKeys string
)

// Functions is shell text that defines observe, clock and what they need. UnitFunctions needs it,
// and defines unit_states, unit_changes and await_steady.
var (
	Functions     = shell.WithoutComments(clockFunction + lockFunctions + holdFunctions + observeFunctions + stepsFunction + restartFunctions + exitFunctions + jobFunctions + switchJobFunctions + originFunctions + secretFunctions + installerFunction + bootEntryFunctions + bootPartFunctions + specialisationFunctions)
	UnitFunctions = shell.WithoutComments(unitFunctions + steadyFunctions + userFunctions)
	// HoldFunctions is the part of Functions that reads which deploy holds the host.
	HoldFunctions = shell.WithoutComments(clockFunction + holdFunctions)
	// SecretFunctions is the part of Functions that compares secrets.
	SecretFunctions = shell.WithoutComments(secretFunctions)
)

// LongestRetry is how long a host waits at most, beyond the settle time, for services that systemd restarts; see await_steady.
const LongestRetry = 110 * time.Second

// Observe is a script that reads a host on its way to toplevel.
func Observe(toplevel string) string {
	return shell.Assign(shell.Vars{"toplevel": toplevel}) + Functions + "restarts &\nobserve \"$toplevel\"\n"
}

// ObserveUnits is [Observe] with the units that don't run.
func ObserveUnits(toplevel string) string {
	return shell.Assign(shell.Vars{"toplevel": toplevel}) + Functions + UnitFunctions + "look all\nunits\nobserve \"$toplevel\"\n"
}

// ObserveChanges is [Observe] with what has happened to the units since an activation that has not ended well.
func ObserveChanges(toplevel string) string {
	return shell.Assign(shell.Vars{"toplevel": toplevel}) + Functions + UnitFunctions +
		"[ -r $units_note ] || ! unseen_boot || units_note=/nix/var/deploy-ssh-reboot\nunit_changes\nobserve \"$toplevel\"\n"
}

// ObserveAll is [Observe] with the generations and the history of the system profile.
func ObserveAll(toplevel string) string {
	return shell.Assign(shell.Vars{"toplevel": toplevel}) + Functions + historyFunction + "restarts &\nobserve \"$toplevel\"\nhistory\n"
}

// ObserveGenerations is a script that reads a host and the details of its generations.
func ObserveGenerations() string {
	return shell.Assign(shell.Vars{"with_details": "yes"}) + detailsFunction + ObserveAll("")
}

// ObserveEarlier is [ObserveAll] on the way to the target of a rollback: the system if that is not empty, else the generation,
// and for 0 the likely one.
func ObserveEarlier(generation int, system string) string {
	return shell.Assign(shell.Vars{"generation": generation, "chosen": system}) + Functions + shell.WithoutComments(generationFunction+historyFunction) +
		"examine_generation \"$generation\" \"$chosen\"\nrestarts &\nobserve \"$chosen\"\nhistory\n"
}

// BootEntry is a script that reads the default boot entry from the loaders' files in any tree
// whose profile has the given system; an empty root is the host itself. It prints "loader NAME" and
// "boot-entry TOPLEVEL", as an observation has them, and nothing where it can't judge.
func BootEntry(root, profile string) string {
	return shell.Assign(shell.Vars{"root": root, "in_profile": profile}) + Functions + "boot_entry\n"
}

// ObserveBooted is [ObserveUnits] after a reboot: it first waits for the end of the boot, and then until
// services are steady, which one that says nothing about itself is after the time settle.
func ObserveBooted(toplevel string, settle time.Duration) string {
	return shell.Assign(shell.Vars{"toplevel": toplevel, "settle": settle.Milliseconds()}) + Functions + UnitFunctions + bootedScript
}

// Failures is a script that reads only who a host is and which units have failed. Services in a crash loop count as failed.
var Failures = Functions + UnitFunctions + "scope=recent toplevel=\nunits\nfailures\n" + Identify

// Secrets is a script that reads only who a host is, and compares the secrets that the variables in front of it describe.
var Secrets = Functions + "secret_states\n" + Identify

// ObserveSteady is [Observe] when services are steady, or at once if settle is 0. Services in a crash loop count as failed.
// It also waits for those whose slow start began in the time since.
func ObserveSteady(toplevel string, settle, since time.Duration) string {
	recent := fmt.Sprintf("%.2f", (since + settle + 12*time.Second).Minutes())
	return shell.Assign(shell.Vars{"toplevel": toplevel, "settle": settle.Milliseconds(), "recent": recent}) + Functions + UnitFunctions + settledScript
}
