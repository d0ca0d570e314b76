package scenario_test

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
)

// paste runs the command that a result suggests for a purpose. It must end with the code and print the text.
func paste(ctx context.Context, w scenario.World, got scenario.Result, purpose string, code int, text string) error {
	i := slices.IndexFunc(got.Commands, func(c report.Command) bool { return c.Purpose == purpose })
	if i < 0 {
		return fmt.Errorf("%q is not among the commands %q", purpose, got.Commands)
	}
	line := got.Commands[i].Line
	out, err := w.Deployer.Run(ctx, fmt.Sprintf("cd %s && DEPLOY_SSH_CONFIG=%s %s", w.Flake, w.ClientConfig, line))
	if err == nil && (out.Code != code || !strings.Contains(out.Stdout, text)) {
		err = fmt.Errorf("%s: exit code %d, want %d and %q\n%s%s", line, out.Code, code, text, out.Stdout, out.Stderr)
	}
	return err
}
