// Package probe has the scripts that read what a host is, runs and boots. Package host reads
// their answers.
package probe

import (
	"embed"
	"fmt"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/standin"
)

//go:embed *.sh
var files embed.FS

// Scripts has the programs that read a host, and the functions that they share with the scripts of other packages.
var Scripts = shell.NewLibrary("probe", files, redact.Scripts, standin.Scripts)

// LongestRetry is how long a host waits at most, beyond the settle time, for services that systemd restarts; see await_steady.
const LongestRetry = 110 * time.Second

var (
	identify = Scripts.Program("identify.sh", nil)

	// Identify is a script that reads only who a host is. It needs no root.
	Identify = identify.String()
	// HostKeys, in front of a script that reads a host, adds its public keys.
	HostKeys = script("hostkeys.sh", nil)
	// WithoutSystem is a script that reads any Linux or Mac, but for its NixOS system.
	WithoutSystem = script("nosystem.sh", nil, identify)
	// Failures is a script that reads only who a host is and which units have failed. Services in a crash loop count as failed.
	Failures = script("askfailures.sh", nil, identify)
	// Stale is a script that reads only who a host is and which services are stale.
	Stale = script("askstale.sh", nil, identify)
	// Moves is a script that reads the receipts for copies of data, and searches their folders for later writes.
	Moves = script("askmoves.sh", nil)
	// Freezes is a script that reads the history of a host's freezes.
	Freezes = script("askfreezes.sh", nil)
	// Secrets is a script that reads only who a host is, and compares the secrets that the variables in front of it describe.
	Secrets = script("asksecrets.sh", nil, identify)
)

// script returns the text of a file's program, followed by more programs.
func script(name string, vars shell.Vars, more ...shell.Program) string {
	program := Scripts.Program(name, vars)
	for _, next := range more {
		program = program.Then(next)
	}
	return program.String()
}

// Observe is a script that reads a host on its way to toplevel.
func Observe(toplevel string, extras ...Extra) string {
	return script("askhost.sh", shell.Vars{"toplevel": toplevel}, extras...)
}

// ObserveForDeploy is [Observe] with the lines of the history that show how the toplevel has fared on the host.
func ObserveForDeploy(toplevel string, extras ...Extra) string {
	lastChange := Scripts.Program("lastchange.sh", shell.Vars{"toplevel": toplevel})
	return Observe(toplevel, append([]Extra{lastChange}, extras...)...)
}

// ObserveAll is [Observe] with the generations and the history of the system profile.
func ObserveAll(toplevel string, extras ...Extra) string {
	history := Scripts.Program("askhistory.sh", nil)
	return Observe(toplevel, append([]Extra{history}, extras...)...)
}

// ObserveGenerations is a script that reads a host and the details of its generations.
func ObserveGenerations() string {
	return Observe("", Scripts.Program("askhistory.sh", shell.Vars{"with_details": "yes"}))
}

// ObserveEarlier is [ObserveAll] on the way to the target of a rollback: the system if that is not empty, else the generation,
// and for 0 the likely one.
func ObserveEarlier(generation int, system string, extras ...Extra) string {
	return script("askearlier.sh", shell.Vars{"generation": generation, "chosen": system}, extras...)
}

// ObserveForCommit is [ObserveEarlier] with the deploy record of each generation, which may be all that is left of a commit.
func ObserveForCommit(system string, extras ...Extra) string {
	return script("askearlier.sh", shell.Vars{"generation": 0, "chosen": system, "with_details": "yes"}, extras...)
}

// ObserveUnits is [Observe] with the units that don't run.
func ObserveUnits(toplevel string) string {
	return script("askunits.sh", shell.Vars{"toplevel": toplevel})
}

// ObserveChanges is [Observe] with what has happened to the units since an activation that has not ended well.
func ObserveChanges(toplevel string) string {
	return script("askchanges.sh", shell.Vars{"toplevel": toplevel})
}

// ObserveBooted is [ObserveUnits] after a reboot: it first waits for the end of the boot, and then until
// services are steady, which one that says nothing about itself is after the time settle.
func ObserveBooted(toplevel string, settle time.Duration) string {
	return script("booted.sh", shell.Vars{"toplevel": toplevel, "settle": settle.Milliseconds()})
}

// ObserveSteady is [Observe] when services are steady, or at once if settle is 0. Services in a crash loop count as failed.
// It also waits for those whose slow start began in the time since.
func ObserveSteady(toplevel string, settle, since time.Duration) string {
	recent := fmt.Sprintf("%.2f", (since + settle + 12*time.Second).Minutes())
	return script("settled.sh", shell.Vars{"toplevel": toplevel, "settle": settle.Milliseconds(), "recent": recent})
}

// Watch is a script that reads what a host runs and which units have failed, some time after its deploy.
// Services in a crash loop count as failed.
func Watch() string { return script("watch.sh", nil, WithMissingSecrets(), identify) }

// Guests is a script that reads only who a host is, its containers and guests, and which of these services run compose.
func Guests(services []string) string {
	return script("askguests.sh", shell.Vars{"services": strings.Join(services, " ")}, identify)
}

// LoaderOf is a script that prints "loader KIND BUILD" for a system; see [host.ParseBootLoader]. The lines of its boot layout follow.
func LoaderOf(toplevel string) string {
	return script("askloader.sh", shell.Vars{"toplevel": toplevel})
}

// BootEntry is a script that reads the default boot entry from the loaders' files in any tree
// whose profile has the given system; an empty root is the host itself. It prints "loader NAME" and
// "boot-entry TOPLEVEL", as an observation has them, and nothing where it can't judge.
func BootEntry(root, profile string) string {
	return Scripts.Program("bootentry.sh", shell.Vars{"root": root, "in_profile": profile}).Call("boot_entry").String()
}
