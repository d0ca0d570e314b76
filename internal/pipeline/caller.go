package pipeline

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

// CallerVariable has the command by which people start a front-end that calls us, such as "tofu apply". It lacks our prefix,
// because an earlier release would refuse it as misspelt.
const CallerVariable = "DEPLOY_CALLER"

// callerWaitVariable is a front-end's --wait-for-host. Earlier releases ignore it, where they would refuse the flag.
const callerWaitVariable = "DEPLOY_CALLER_WAIT"

func callerWait(d Deployer) (time.Duration, error) {
	wait, err := time.ParseDuration(cmp.Or(d.Getenv(callerWaitVariable), "0"))
	if err != nil {
		return 0, fmt.Errorf("%s: %w", callerWaitVariable, err)
	}
	return wait, nil
}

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
