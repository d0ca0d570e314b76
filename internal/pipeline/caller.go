package pipeline

import (
	"errors"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

// CallerVariable has the command by which people start a front-end that calls us, such as "tofu apply". It lacks our prefix,
// because an earlier release would refuse it as misspelt.
const CallerVariable = "DEPLOY_CALLER"

// parseEnvironment reads our variables. A front-end sets the overlay itself, so its users know that one as its input.
func parseEnvironment(d Deployer) (settings.Environment, error) {
	env, err := settings.ParseEnvironment(d.Env)
	rename := func(source *string) {
		if caller := d.Getenv(CallerVariable); caller != "" && *source == settings.KeyOverlay {
			*source = "the input of " + caller
		}
	}
	for i := range env.Maps {
		rename(&env.Maps[i].Source)
	}
	if wrong := new(settings.Error); errors.As(err, &wrong) {
		for i := range wrong.Problems {
			rename(&wrong.Problems[i].Source)
		}
	}
	return env, err
}
