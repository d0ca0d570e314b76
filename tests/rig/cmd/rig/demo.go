package main

import (
	"context"
	_ "embed" // for the firewall
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const demoRig = "demo"

// demoExample is the example that the demo deploys; demoHosts are its nodes.
const demoExample = "examples/rolling-update"

var demoHosts = []string{"web1", "web2", "web3"}

//go:embed firewall.nix
var demoFirewall []byte

// demoSteps are the commands that the demo shows, each with the exit status that it must have.
var demoSteps = []struct {
	story, command string
	code           int
}{
	{story: "Update three web servers, one after the other.", command: "deploy-ssh apply"},
	{story: "Add a firewall, and forget the port of SSH.", command: "sed -i '/web.page/a units = import ./firewall.nix;' flake.nix"},
	{command: "deploy-ssh plan web1", code: 1},
	{story: "deploy-ssh refuses that. If you insist, nobody can log in, so the host rolls back by itself.", command: "deploy-ssh apply web1 --accept-danger firewall --confirm-timeout 15s", code: 1},
	{story: "Take the mistake out again.", command: "sed -i /firewall.nix/d flake.nix"},
	{command: "deploy-ssh status"},
}

func demo() *cobra.Command {
	return &cobra.Command{
		Use:   "demo",
		Short: "Update three real hosts, lock one out until it rolls back, and leave them running to look at",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return playDemo(c.Context(), c)
		},
	}
}

func playDemo(ctx context.Context, c *cobra.Command) error {
	out, log := c.OutOrStdout(), c.ErrOrStderr()
	flake, err := os.ReadFile(filepath.Join(demoExample, "flake.nix"))
	if err != nil {
		return fmt.Errorf("reading the example: %w (the demo runs from the project's folder)", err)
	}
	if err := takeDown(ctx, demoRig, c); err != nil {
		return err
	}
	r, err := upForDeploys(ctx, rig.Config{Name: demoRig, Log: log}, demoHosts, string(flake))
	if err != nil {
		return err
	}
	if err := deployDemo(ctx, c, r); err != nil {
		return errors.Join(err, r.Down(context.WithoutCancel(ctx)))
	}
	if err := r.Detach(ctx); err != nil {
		return errors.Join(err, r.Down(context.WithoutCancel(ctx)))
	}
	fmt.Fprintf(out, `
The hosts keep running. From the project's folder, look at one:
  %[1]s shell web1 --rig %[2]s
Or edit the copy of %[4]s, with sed or nano, and deploy it:
  %[1]s shell deployer --rig %[2]s
      cd %[3]s
      sed -i s/Hello/Bye/ flake.nix && deploy-ssh plan
      deploy-ssh apply
      %[5]s
      deploy-ssh status
  Check a port where nobody answers, and see web1 roll back:
      sed -i 's/Bye/Oops/; s/30s/3s/; s/localhost/localhost:444/' flake.nix
      deploy-ssh apply --max-failures 0
      exit
Take them down:
  %[1]s down %[2]s
`, me, demoRig, rigworld.Flake, demoExample, curl("web1"))
	return nil
}

// takeDown removes a rig of that name that an earlier demo left running.
func takeDown(ctx context.Context, name string, c *cobra.Command) error {
	rigs, err := rig.List()
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(rigs, func(s rig.Status) bool { return s.Name == name && !s.Owned }) {
		return nil
	}
	r, err := rig.Open(name, c.ErrOrStderr())
	if err != nil {
		return err
	}
	return r.Down(ctx)
}

func deployDemo(ctx context.Context, c *cobra.Command, r *rig.Rig) error {
	pool, err := os.ReadFile(filepath.Join(demoExample, "pool"))
	if err != nil {
		return err
	}
	if err := r.Deployer.WriteFile(ctx, rigworld.Flake+"/pool", pool, 0o755); err != nil {
		return err
	}
	if err := r.Deployer.WriteFile(ctx, rigworld.Flake+"/firewall.nix", demoFirewall, 0o644); err != nil {
		return err
	}
	for _, step := range demoSteps {
		if step.story != "" {
			fmt.Fprintf(c.OutOrStdout(), "\n# %s\n", step.story)
		}
		fmt.Fprintf(c.OutOrStdout(), "$ %s\n", step.command)
		code, err := runAsTyped(r.Deployer, step.command)
		if err != nil {
			return err
		}
		if code != step.code {
			return fmt.Errorf("%s: exit status %d, expected %d", step.command, code, step.code)
		}
	}
	return nil
}

// runAsTyped runs a command in the flake's folder, with a terminal if the demo has one, and returns its exit status.
func runAsTyped(deployer *rig.Host, command string) (int, error) {
	command = "cd " + rigworld.Flake + " && " + command
	args := []string{"bash", "-c", command}
	if term.IsTerminal(int(os.Stdout.Fd())) {
		args = []string{"script", "--quiet", "--return", "--command", command, "/dev/null"}
	}
	cmd, err := deployer.Shell(args...)
	if err != nil {
		return 0, err
	}
	err = cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode(), nil
	}
	return 0, err
}

// curl asks a host for its page. The certificate is the host's own.
func curl(host string) string {
	return "curl --silent --show-error --fail --insecure https://" + host + "/"
}
