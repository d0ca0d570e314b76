package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// run runs the program where neither Nix nor ssh can be found.
func run(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	t.Setenv("PATH", "/nonexistent")
	var out, err bytes.Buffer
	code = Run(context.Background(), Process{Args: args, Dir: emptyCheckout(t), Stdout: &out, Stderr: &err})
	return code, out.String(), err.String()
}

// The hint names the help that describes the mistaken flag or verb.
func TestHintOfHelp(t *testing.T) {
	for _, tt := range []struct{ args, want string }{
		{"chek", "hint: deploy-ssh --help"},
		{".#nodes --confrim 1m", "hint: deploy-ssh apply --help"},
		{".#nodes -x", "hint: deploy-ssh apply --help"},
		{".#nodes --goal swich", "hint: deploy-ssh apply --help"},
		{".#nodes --settle-time 2", "write a number with its unit, such as 30s or 5m\ndeploy-ssh: hint: deploy-ssh apply --help"},
		{".#nodes -p", "hint: deploy-ssh apply --help"},
		{".#nodes --reboot --goal test", "hint: deploy-ssh apply --help"},
		{"rollback .#nodes --to 0", "must be at least 1\ndeploy-ssh: hint: deploy-ssh rollback --help"},
		{"status .#nodes --no-evl", "hint: deploy-ssh status --help"},
		{"exec .#nodes", "hint: deploy-ssh exec --help"},
	} {
		if _, _, stderr := run(t, strings.Fields(tt.args)...); !strings.Contains(stderr, tt.want) {
			t.Errorf("deploy-ssh %s: want %s:\n%s", tt.args, tt.want, stderr)
		}
	}
}

// The error repeats the flag as it must be written, and its advice is accepted.
func TestBadValuesOfFlags(t *testing.T) {
	for args, want := range map[string]string{
		"apply --refuse-dangers=no": "--refuse-dangers=no: write --refuse-dangers to turn it on, or --refuse-dangers=false to turn it off",
		"apply --auto-rollback=no":  "--auto-rollback=no: write true, false or unless-upgraded",
		"apply --reboot=no":         "--reboot=no: ",
		"apply --replace=a\"b":      `--replace a"b: write names separated by commas, without quotes`,
		"apply --eval-processes 0":  "--eval-processes 0: must be at least 1",
		"rollback --to 0":           "--to 0: must be at least 1",
		"rollback --to=":            `--to "": expected a generation's number or a commit`,
	} {
		if code, _, stderr := run(t, strings.Fields(args)...); code != verdict.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("deploy-ssh %s: expected %s, got exit code %d:\n%s", args, want, code, stderr)
		}
	}
}

func TestEverySwitchExplainsABadValue(t *testing.T) {
	for _, cmd := range Root().Commands() {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() != "bool" || ownFlag(f).Name == "ask-password" || f.Name == "auto-rollback" {
				return
			}
			err := flagError(cmd, cmd.Flags().Set(f.Name, "no"))
			if off := "--" + f.Name + "=false"; !strings.Contains(err.Error(), off) || cmd.Flags().Parse([]string{off}) != nil {
				t.Errorf("%s --%s=no: %v", cmd.Name(), f.Name, err)
			}
		})
	}
}

// The program evaluates the map twice, but shows Nix's messages once.
func TestMissingFlakeIsReportedOnce(t *testing.T) {
	store := nixtest.New(t)
	const dir = "/etc" // below /tmp, the program would not let Nix search
	var stdout, stderr bytes.Buffer
	code := Run(t.Context(), Process{Args: []string{".#nodes"}, Env: store.Runner.Env, Dir: dir, Stdout: &stdout, Stderr: &stderr})
	if code != verdict.ExitUsage || strings.Count(stderr.String(), "searching up") > 1 || strings.Count(stderr.String(), "could not find a flake.nix") != 1 {
		t.Errorf("exit code %d:\n%s", code, &stderr)
	}
}
