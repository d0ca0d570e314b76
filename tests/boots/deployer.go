package boots

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// onDeployer makes a command that runs on this machine, but with a home of its own and the guest's systems in /nix.
// When its context ends, it is killed with all of its children.
func (g *guest) onDeployer(ctx context.Context, args ...string) *exec.Cmd {
	const enter = `mkdir -p /nix && mount --bind "$1" /nix && shift && "$@"; exit`
	cmd := exec.CommandContext(ctx, "unshare", "--mount", "--pid", "--kill-child", "--mount-proc", "sh", "-c", enter, "sh", g.path("root/nix"))
	cmd.Args = append(cmd.Args, args...)
	cmd.Dir = g.path("home/flake")
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + g.path("home"), "NIX_REMOTE=local",
		"NIX_CONFIG=experimental-features = nix-command flakes\nsandbox = false\nbuild-users-group =\nsubstituters =\nflake-registry =\nfsync-metadata = false",
	}
	return cmd
}

// writeFlake writes a flake that has a node map for each system, under the system's name.
func (g *guest) writeFlake() error {
	hostKey, err := os.ReadFile(g.path("host-key.pub"))
	if err != nil {
		return err
	}
	var maps strings.Builder
	for name, toplevel := range g.systems { // many of them fail to boot on purpose
		fmt.Fprintf(&maps, "  %s = [ { name = \"guest\"; host = \"127.0.0.1\"; toplevel = %q; deploy.refuseDangers = false; ssh = { port = %d; key = %q; hostKey = %q; }; } ];\n",
			name, toplevel, g.port, g.path("key"), strings.TrimSpace(string(hostKey)))
	}
	return os.WriteFile(g.path("home/flake/flake.nix"), []byte("{ outputs = _: {\n"+maps.String()+"}; }\n"), 0o644)
}

// An outcome is how a run of the program has ended.
type outcome struct {
	// Result is empty for a plan, and for a run that was killed.
	report.Result
	code int
	// text is all that the program has printed.
	text string
}

// deploy runs a verb of the program for one of the guest's systems.
func (g *guest) deploy(ctx context.Context, verb, system string, flags ...string) (outcome, error) {
	// qemu accepts a connection while the guest is down, and then only the time limit ends the attempt.
	args := append([]string{g.program, verb, ".#" + system, "--json", "--connect-timeout", "5s"}, flags...)
	cmd := g.onDeployer(ctx, args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		return outcome{}, err
	}
	o := outcome{code: cmd.ProcessState.ExitCode(), text: string(out) + stderr.String()}
	for line := range strings.Lines(string(out)) {
		var record report.Record
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			return o, fmt.Errorf("the output of --json has the line %q: %w", line, err)
		}
		if record.Result != nil {
			o.Result = *record.Result
		}
	}
	return o, nil
}
