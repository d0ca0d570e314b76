package probe

import (
	_ "embed"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

var (
	//go:embed trial.sh
	trialFunctions string
	//go:embed asktrial.sh
	askTrial string
)

var (
	// TrialFunctions needs [Functions], and defines trial_obstacle and find_trial_loader.
	TrialFunctions = shell.WithoutComments(trialFunctions)
	// Trial, behind a script that observes a host, adds whether the host can boot that system on trial.
	Trial = TrialFunctions + shell.WithoutComments(askTrial)
)
