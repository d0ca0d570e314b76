package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const demoRig = "demo"

// demoExample is the example that the demo deploys; demoHosts are its nodes.
const demoExample = "examples/rolling-update"

var demoHosts = []string{"web1", "web2", "web3"}

func demo() *cobra.Command {
	return &cobra.Command{
		Use:   "demo",
		Short: "Update three real hosts one after the other, and leave them running to look at",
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
The hosts go on running. These commands run from the project's folder. Look at a host:
  %[1]s shell web1 --rig %[2]s
Change something and deploy it; %[3]s is a copy of %[4]s, and nano is there:
  %[1]s shell deployer --rig %[2]s
      cd %[3]s
      sed -i s/Hello/Bye/ flake.nix && deploy-ssh plan
      deploy-ssh apply
      %[5]s
      deploy-ssh status
  Check a port where nobody answers, and see web1 go back:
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
	out, log := c.OutOrStdout(), c.ErrOrStderr()
	pool, err := os.ReadFile(filepath.Join(demoExample, "pool"))
	if err != nil {
		return err
	}
	if err := r.Deployer.WriteFile(ctx, rigworld.Flake+"/pool", pool, 0o755); err != nil {
		return err
	}
	for _, command := range []string{
		"deploy-ssh plan",
		"deploy-ssh apply",
		"deploy-ssh apply    # once more: nothing to do",
		curl("web1"),
	} {
		fmt.Fprintf(out, "\ndeployer$ %s\n", command)
		result, err := r.Deployer.Run(ctx, rig.Cmd{
			Args: []string{"/bin/bash", "-c", command}, Dir: rigworld.Flake, Stdout: out, Stderr: log,
		})
		if err != nil {
			return err
		}
		if result.Code != 0 {
			return fmt.Errorf("%s: exit status %d", command, result.Code)
		}
	}
	return nil
}

// curl asks a host for its page. The certificate is the host's own.
func curl(host string) string {
	return "curl --silent --show-error --fail --insecure https://" + host + "/"
}
