package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newFreeze(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.Freeze, job: job.Options{Limits: job.DefaultLimits()}}
	var o deploy.FreezeOptions
	cmd := &cobra.Command{
		Use:   "freeze [FLAKE] NODE... [flags] [-- NIX ARGS]",
		Short: "Keep deploys away from hosts during an incident",
		Long: `Freezes hosts, so that the next merge can't bring back what you have rolled back. Until
somebody runs freeze --lift, every deploy that would change such a host is refused, from
any machine and after a reboot too. A deploy that has begun to change the host finishes.

rollback, secrets, gc and the commands that only read keep working. Anybody on the host
can read the reason, and "deploy-ssh history --hosts" shows it after the freeze has ended.`,
		Example: `  deploy-ssh freeze web --reason 'orders get lost since 6f5a569b'
  deploy-ssh freeze --lift web
  deploy-ssh freeze --target-host root@HOST`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Reason = strings.ToValidUTF8(strings.TrimSpace(o.Reason), "�")
			switch {
			case o.Lift && f.given("reason"):
				return usageError{errors.New("--reason can't be used with --lift: only a freeze has a reason")}
			case len(o.Reason) > host.LongestReason:
				return usageError{fmt.Errorf("--reason has %d bytes; shorten it to %d", len(o.Reason), host.LongestReason)}
			}
			ctx := cmd.Context()
			f.takeArguments(cmd, args)
			if !f.given("target-host") { // that means one host
				f.accept = f.requireSelection
			}
			return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
				return out.exit(summarize(ctx, out, run.Freeze(ctx, o)))
			})
		},
	}
	flags := cmd.Flags()
	f.add(flags, "print the freeze of each host as a JSON line")
	f.addLogin()
	traceVar(flags, traceMeaning)
	flags.StringVar(&o.Reason, "reason", "", "the `TEXT` that tells your colleagues why; it replaces that of an earlier freeze")
	flags.BoolVar(&o.Lift, "lift", false, "lift the freeze, whoever has set it")
	return cmd
}
