// Package probe has the scripts that read what a host is, runs and boots. Package host reads
// their answers.
package probe

import (
	"embed"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/standin"
)

//go:embed *.sh
var files embed.FS

// Scripts has the programs that read a host, and the functions that they share with the scripts of other packages.
var Scripts = shell.NewLibrary("host/probe", files, standin.Scripts)

var (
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
	//go:embed restarts.sh
	restartFunctions string
)

var (
	// Identify is a script that reads only who a host is. It needs no root.
	Identify = Scripts.Program("identify.sh", nil).String()
	// HostKeys, in front of a script that reads a host, adds its public keys.
	HostKeys = Scripts.Program("hostkeys.sh", nil).String()
)

// Functions is shell text that defines observe, clock and what they need. UnitFunctions needs it,
// and defines unit_states, unit_changes and await_steady.
var (
	Functions     = Scripts.Program("observe.sh", nil).String() + shell.WithoutComments(restartFunctions)
	UnitFunctions = shell.WithoutComments(unitFunctions + steadyFunctions + userFunctions)
	// HoldFunctions is the part of Functions that reads which deploy holds the host.
	HoldFunctions = Scripts.Program("hold.sh", nil).String()
	// SecretFunctions is the part of Functions that compares secrets.
	SecretFunctions = Scripts.Program("secrets.sh", nil).String()
)

// LongestRetry is how long a host waits at most, beyond the settle time, for services that systemd restarts; see await_steady.
const LongestRetry = 110 * time.Second

// Observe is a script that reads a host on its way to toplevel.
func Observe(toplevel string) string {
	return Scripts.Program("askhost.sh", shell.Vars{"toplevel": toplevel}).String()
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
	return Scripts.Program("askhost.sh", shell.Vars{"toplevel": toplevel}).Then(Scripts.Program("askhistory.sh", nil)).String()
}

// ObserveGenerations is a script that reads a host and the details of its generations.
func ObserveGenerations() string {
	return Scripts.Program("askhost.sh", shell.Vars{"toplevel": ""}).Then(Scripts.Program("askhistory.sh", shell.Vars{"with_details": "yes"})).String()
}

// ObserveEarlier is [ObserveAll] on the way to the target of a rollback: the system if that is not empty, else the generation,
// and for 0 the likely one.
func ObserveEarlier(generation int, system string) string {
	return Scripts.Program("askearlier.sh", shell.Vars{"generation": generation, "chosen": system}).String()
}

// BootEntry is a script that reads the default boot entry from the loaders' files in any tree
// whose profile has the given system; an empty root is the host itself. It prints "loader NAME" and
// "boot-entry TOPLEVEL", as an observation has them, and nothing where it can't judge.
func BootEntry(root, profile string) string {
	return Scripts.Program("bootentry.sh", shell.Vars{"root": root, "in_profile": profile}).Call("boot_entry").String()
}

// ObserveBooted is [ObserveUnits] after a reboot: it first waits for the end of the boot, and then until
// services are steady, which one that says nothing about itself is after the time settle.
func ObserveBooted(toplevel string, settle time.Duration) string {
	return shell.Assign(shell.Vars{"toplevel": toplevel, "settle": settle.Milliseconds()}) + Functions + UnitFunctions + bootedScript
}

// Failures is a script that reads only who a host is and which units have failed. Services in a crash loop count as failed.
var Failures = Functions + UnitFunctions + "scope=recent toplevel=\nunits\nfailures\n" + Identify

// Secrets is a script that reads only who a host is, and compares the secrets that the variables in front of it describe.
var Secrets = Scripts.Program("asksecrets.sh", nil).Then(Scripts.Program("identify.sh", nil)).String()

// ObserveSteady is [Observe] when services are steady, or at once if settle is 0. Services in a crash loop count as failed.
// It also waits for those whose slow start began in the time since.
func ObserveSteady(toplevel string, settle, since time.Duration) string {
	recent := fmt.Sprintf("%.2f", (since + settle + 12*time.Second).Minutes())
	return shell.Assign(shell.Vars{"toplevel": toplevel, "settle": settle.Milliseconds(), "recent": recent}) + Functions + UnitFunctions + settledScript
}

// WithoutSystem is a script that reads any Linux or Mac, but for its NixOS system.
var WithoutSystem = Scripts.Program("nosystem.sh", nil).Then(Scripts.Program("identify.sh", nil)).String()
