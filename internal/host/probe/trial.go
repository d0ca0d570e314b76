package probe

import (
	_ "embed"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

var (
	//go:embed loader.sh
	loaderFunctions string
	//go:embed trial.sh
	trialFunctions string
	//go:embed asktrial.sh
	askTrial string
)

var (
	// TrialFunctions needs [Functions], and defines trial_obstacle and find_trial_loader.
	TrialFunctions = PassphraseFunction + shell.WithoutComments(loaderFunctions+trialFunctions)
	// Trial, behind a script that observes a host, adds whether the host can boot that system on trial.
	Trial = TrialFunctions + shell.WithoutComments(askTrial)
	// Loader prints "loader KIND BUILD" for the system in $toplevel; see [host.ParseBootLoader]. The lines of its
	// boot layout follow.
	Loader = strings.TrimPrefix(LoaderOf(""), "toplevel=''\n")
)

// LoaderOf is [Loader] for a system.
func LoaderOf(toplevel string) string {
	return Scripts.Program("askloader.sh", shell.Vars{"toplevel": toplevel}).String()
}
