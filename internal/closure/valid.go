package closure

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// validityTimeout bounds a question to a store.
const validityTimeout = 5 * time.Minute

// Invalid returns the paths that the store of the runner's machine lacks. These include files that an interrupted
// copy has left there, which the store doesn't know.
func Invalid(ctx context.Context, runner child.Runner, paths []string) ([]string, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, validityTimeout, fmt.Errorf("no answer within %v", validityTimeout))
	defer cancel()
	result, err := runner.Run(ctx, child.Command{
		Name: "nix-store", Args: append([]string{"--check-validity", "--print-invalid"}, paths...),
		Subject: "asking the Nix store which paths it has",
	})
	if err != nil {
		return nil, err
	}
	return strings.Fields(string(result.Stdout)), nil
}
