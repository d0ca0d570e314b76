package cli

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// journalFlags are passed to journalctl under the same names.
var journalFlags = []string{"follow", "lines", "unit", "since", "until", "boot", "priority", "grep", "dmesg", "output", "catalog", "pager-end"}

const (
	// sinceDeploy is our own value of --since.
	sinceDeploy = "deploy"
	// defaultLines is how many lines a host shows if no flag limits them.
	defaultLines = "50"
)

var timeOfDay = regexp.MustCompile(`^\d\d?:\d\d(:\d\d)?$`)

func newLogs(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.Logs}
	cmd := &cobra.Command{
		Use:   "logs [FLAKE] [NODE...] [UNIT...] [flags] [-- NIX ARGS]",
		Short: "Show or follow the journals of hosts",
		Long: `Shows the last ` + defaultLines + ` lines of each host's journal, or of the named units, and prefixes every
line with the node's name. Nodes come before the units; for a unit that has the name of a
node, use -u. The flags mean what they do in journalctl. A time is in the host's zone
unless it names one, as those in "deploy-ssh history" do.

With -f it follows all hosts at once until you press Ctrl-C. If a host is lost, it says
so and keeps following the others, without reconnecting. As in journalctl, a pattern that
matches nothing makes the exit code 1.

It reads the journal as root if the node can become root, and otherwise as the login user.
It masks the secrets that this user can read on the host. Their earlier values can't be masked,
so with CI set it leaves out a unit's lines from before its secret was last written.`,
		Example: `  deploy-ssh logs web nginx
  deploy-ssh logs @eu nginx -f
  deploy-ssh logs web --since deploy -p warning
  deploy-ssh logs web -xeu nginx
  deploy-ssh logs web -b -1`,
		Args: func(cmd *cobra.Command, args []string) error {
			words := argumentsOf(cmd, args).words
			if i := slices.IndexFunc(words, timeOfDay.MatchString); i >= 0 {
				return usageError{fmt.Errorf("%q is not a node or a unit; put the whole time in quotes, as in --since '2026-01-31 14:30 +0100'", words[i])}
			}
			if slices.Contains(words, "") {
				return usageError{errors.New("an argument is empty; name a node or a unit, or remove the argument")}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			byFlag := f.nodes.All || f.nodes.ThisMachine || f.given("on") || f.hasOnlyTargetHost(p, argumentsOf(cmd, args))
			f.takeOperands(cmd, args, func(words []string, m nodemap.Map) bool { return byFlag || isUnit(words[0], m) })
			// The first word is a node in any case, so that a misspelt one is an error and not a unit.
			if len(f.operands) > 0 && !byFlag && !strings.Contains(f.ref, "#") && !noFlake(f.source.NixArgs) {
				f.selectNodes(f.operands[0])
				f.operands = f.operands[1:]
			}
			return f.logs(cmd.Context(), p)
		},
	}
	flags := cmd.Flags()
	f.add(flags, "print each line and each host's exit status as a JSON line")
	f.addLogin()
	traceVar(flags, traceMeaning)
	flags.BoolP("follow", "f", false, "keep printing new lines from all hosts")
	flags.StringP("lines", "n", "", "show the last `N` lines of each host, or all (default: "+defaultLines+", unless you give a time, a boot or a pattern)")
	flags.StringArrayP("unit", "u", nil, "show the lines of this `UNIT` or glob; may be repeated")
	flags.StringP("since", "S", "", "start at `TIME`, such as -1h, today or 14:30, or with \""+sinceDeploy+"\" at the deploy of the running system")
	flags.StringP("until", "U", "", "stop at `TIME`")
	flags.StringP("boot", "b", "", "show one `BOOT`: this one, or with -1 the one before")
	flags.Lookup("boot").NoOptDefVal = "0"
	flags.StringP("priority", "p", "", "show only lines of this `LEVEL` or worse, such as err or warning")
	flags.StringP("grep", "g", "", "show only lines that match the regular expression `PATTERN`")
	flags.BoolP("dmesg", "k", false, "show the kernel's messages")
	flags.StringP("output", "o", "", "use this `FORMAT` of journalctl, such as cat or short-iso")
	flags.BoolP("catalog", "x", false, "add systemd's explanations to its messages")
	flags.BoolP("pager-end", "e", false, "has no effect, because the newest lines come last and there is no pager")
	return cmd
}

// isRefAmongUnits is [isRef] for the arguments of logs, where a colon may be part of a unit, as in proxy@10.0.0.1:80.service.
func isRefAmongUnits(word string) bool {
	scheme, _, hasColon := strings.Cut(word, ":")
	if hasColon && !strings.ContainsAny(word, "/#") {
		return slices.Contains([]string{"flake", "path", "file"}, scheme) || strings.Contains(scheme, "+")
	}
	return isRef(word)
}

// isUnit reports whether a word after the first node is no tag and matches no node. Units can be globs, too.
func isUnit(word string, m nodemap.Map) bool {
	selectors, err := nodemap.ParseSelectors(word)
	if err != nil {
		return true
	}
	matched, _ := nodemap.Matching(m.Nodes, selectors, true)
	return len(matched) == 0 && !strings.HasPrefix(word, "@")
}

func (f *mapFlags) logs(ctx context.Context, p Process) error {
	follows, _ := f.set.GetBool("follow")
	return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
		namedByAttribute := len(run.Nodes) == 1 && run.Nodes[0].Name == f.ref
		selected := len(f.on) > 0 || f.nodes.All || f.nodes.ThisMachine || namedByAttribute || f.onlyNode != ""
		if len(f.operands) > 0 && !selected {
			return usageError{fmt.Errorf("the map has no node %q; for that unit on all nodes, add --all", f.operands[0])}
		}
		options, fromDeploy := journalOptions(f.set, f.operands)
		c := deploy.Journal(deploy.JournalQuery{Options: options, SinceDeploy: fromDeploy, IsPublic: run.InCI()})
		c.Parallel, c.Limit = 1, time.Hour // one at a time keeps each host's lines together
		if follows {
			c.Parallel, c.Limit = rollout.All, 0
		}
		reading, stop := context.WithCancel(ctx)
		defer stop()
		out.showJournal(stop)
		all := run.Exec(reading, c)
		if reading.Err() != nil && ctx.Err() == nil { // nobody reads the output any more, as after `| head`
			if errors.Is(out.failed, syscall.EPIPE) {
				return nil
			}
			return out.exit(verdict.ExitFailed)
		}
		return out.exit(summarize(ctx, out, all))
	})
}

// journalOptions returns the options for journalctl, and whether to start at the last deploy.
func journalOptions(flags *pflag.FlagSet, units []string) (options []string, fromDeploy bool) {
	for _, name := range journalFlags {
		flag := flags.Lookup(name)
		for _, value := range givenValues(flag) {
			switch {
			case name == "since" && value == sinceDeploy:
				fromDeploy = true
			case name == "since", name == "until":
				options = append(options, "--"+name+"="+journalTime(value, time.Local))
			case name == "pager-end":
			case flag.Value.Type() != "bool":
				options = append(options, "--"+name+"="+value)
			case value == "true":
				options = append(options, "--"+name)
			}
		}
	}
	for _, unit := range units {
		options = append(options, "--unit="+unit)
	}
	switch {
	case flags.Changed("lines"):
	case flags.Changed("grep") && !flags.Changed("follow"): // with a number of lines, journalctl would print the newest first
	case slices.ContainsFunc([]string{"since", "until", "boot"}, flags.Changed):
		options = append(options, "--lines=all") // --follow would mean ten
	default:
		options = append(options, "--lines="+defaultLines)
	}
	return options, fromDeploy
}

// showJournal has the output show the records of commands as journals, and call stop when it can't be written any more.
func (o *output) showJournal(stop func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.onFailure, o.answers = stop, true
	if text, ok := o.handler.(*screen.Text); ok {
		text.Journal = true
	}
}
