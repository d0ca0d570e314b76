package probe

import (
	_ "embed"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/standin"
)

var (
	//go:embed steps.sh
	stepsFunction string
	//go:embed ownsteps.sh
	ownStepsFunction string
)

// OpenSteps is shell text that defines open_steps, which prints the facts open-step and failed-before-steps. It needs
// nothing else, and works on any host and for any user.
var OpenSteps = standin.State + shell.WithoutComments(stepsFunction+ownStepsFunction)
