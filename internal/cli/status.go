package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
)

type statusFlags struct {
	secrets     secretFlags
	generations generationFlags
	mapFlags
	noEval, verbose, requirePins bool
}

func newStatus(p Process) *cobra.Command {
	f := &statusFlags{}
	cmd := &cobra.Command{
		Use:   "status [FLAKE] [flags] [-- NIX ARGS]",
		Short: "Show what hosts run and boot, and how it differs; change nothing",
		Long: `Asks each host which system it runs and boots, whether a switch is unfinished or a
reboot is pending, which units have failed, which steps are open or no longer hold, who
holds the switch lock, how earlier deploys ended, and which generations exist. status
reads everything from the host, so a host that can't be reached has no status.

The map's checks and other commands run, here and on the hosts; --untrusted runs none.

The exit code is 0 if every host is as wanted, 5 if one is not, and 1 if one does not
answer.`,
		Example: `  deploy-ssh status
  deploy-ssh status --no-eval --json`,
		Args: refAndNixArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			a := argumentsOf(cmd, args)
			return f.run(cmd.Context(), p, a.ref, a.nix)
		},
	}
	f.add(cmd.Flags(), "print each status as a JSON line")
	f.addStorePath(cmd.Flags())
	verboseVar(cmd.Flags(), &f.verbose, "show the systems and generations of every node, not only of those that differ")
	cmd.Flags().BoolVar(&f.noEval, "no-eval", false, "evaluate no system, and show only what hosts run")
	f.secrets.add(cmd.Flags(), "don't compare the secrets on the hosts, as when you have no key at hand")
	cmd.Flags().BoolVar(&f.requirePins, "require-pins", false, requirePinsMeaning)
	f.addLogin(cmd.Flags())
	f.generations.add(cmd.Flags())
	return cmd
}

func (f *statusFlags) run(ctx context.Context, p Process, ref string, nixArgs []string) error {
	if err := f.generations.check(fleet.GoalSwitch); err != nil {
		return err
	}
	out := newOutput(p, f.json, f.noProgress, f.verbose)
	out.answers = true
	out.start(ref, "")
	m, err := f.prepare(ctx, p, out, flake.Request{Ref: ref, Args: nixArgs, SettingsOnly: f.noEval})
	if err != nil {
		return err
	}
	defer m.close()
	f.secrets.none = f.secrets.none || f.untrusted
	secrets, err := f.secrets.openVault(ctx, p, m.nodes, true)
	if err != nil {
		return err
	}
	fleet := fleet.Fleet{Identities: m.identities, RequirePins: f.requirePins, Vault: secrets, NoSecrets: f.secrets.none, Local: p.local(), Emit: out.emit}
	fleet.Deploy = f.generations.over(fleet.Deploy)
	return out.exit(summarize(ctx, out, fleet.Status(ctx, m.nodes)))
}
