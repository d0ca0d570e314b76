package cli

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo/signature"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// This file has the flags that several verbs share; a flag of one verb is in the verb's file.
// To add a flag, add a field to pipeline.Options, a line to one of the add methods, and the flag's name to
// flagGroups. check refuses flags that contradict one another.

// flagGroups are the groups in which help shows the flags, the most used first.
var flagGroups = []struct {
	title string
	names []string
}{
	{"Selection", []string{"flake", "on", "all", "exclude", "retry-failed", "skip-offline", "combined"}},
	{"Command", []string{"root", "timeout"}},
	{"Evaluation and build", []string{
		"untrusted", "plan", "store-path", "no-eval", "no-build", "build-host", "build-on-target", "keep-result", "print-build-logs",
		"option", "nix-arg", "impure", "show-trace", "no-eval-cache", "eval-processes",
		"override-input", "accept-flake-config", "refresh", "offline", "max-jobs", "cores", "builders",
	}},
	{"Copy", []string{
		"no-substitute", "substitute-on-destination", "compress", "delta", "build-host-relay",
		"via-cache", "via-cache-fetch", "via-cache-key", "via-cache-push",
	}},
	{"Switch", []string{"ask", "yes", "goal", "to", "dry-activate", "confirm-timeout", "auto-rollback", "reboot", "accept-degraded", "no-check", "no-steps", "no-secrets", "force", "overwrite", "replace"}},
	{"Generations", []string{"specialisation", "no-specialisation", "keep-generations", "keep-days", "install-bootloader"}},
	{"Rollout", []string{"parallel", "canary", "batch", "pause", "max-failures", "strategy"}},
	{"Connection", []string{"target-host", "require-pins", "host-key-check", "ssh-config"}},
	{"Becoming root", []string{"sudo", "ask-password", "password-file", "password-fd"}},
	{"Output", []string{"json", "diff", "markdown", "detailed-exitcode", "out", "verbose", "no-progress", "report", "no-report"}},
	{"Limits", []string{
		"eval-timeout", "build-timeout", "connect-timeout", "login-timeout", "keepalive-timeout", "command-timeout",
		"copy-timeout", "probe-age", "lock-attempts", "lock-interval", "take-over", "switch-timeout", "reconnect-timeout",
		"settle-time", "boot-timeout", "reboot-timeout",
	}},
}

// commonFlags are those that --help shows without "all".
var commonFlags = []string{
	"all", "exclude", "retry-failed", "root", "timeout", "to", "goal", "reboot", "confirm-timeout", "dry-activate", "ask", "yes", "plan", "out", "diff",
	"parallel", "canary", "max-failures", "no-eval", "no-build", "build-on-target", "ask-password", "verbose", "json",
}

// mapFlags are the flags of a verb that reads a node map. Each verb adds those that it has. Most set an option of the
// pipeline; [mapFlags.options] turns the others into options.
type mapFlags struct {
	pipeline.Options
	// set has all flags of the verb.
	set *pflag.FlagSet
	// withoutVerb says that the command line has no verb, as in `deploy-ssh .#nodes`.
	withoutVerb bool
	// otherWords are the arguments that are neither the reference nor nodes, and afterDash those after `--`.
	otherWords, afterDash []string

	json, noProgress, verbose      bool
	resultsAsMarkdown              bool
	on, exclude, nixOptionItems    []string
	targetHost                     string
	skipOffline                    bool
	nix                            nixFlags
	passwords                      passwordFlags
	noReport, retry, ask, yes      bool
	onTarget, overwrite, goBack    bool
	copy                           copyFlags
	generations                    generationFlags
	reboot                         nodemap.Reboot
	confirm, settle, switchTimeout time.Duration
}

// given reports whether the operator wrote a flag. Only then it wins over the map.
func (f *mapFlags) given(flag string) bool { return f.set.Changed(flag) }

// add adds the flags; jsonMeaning describes --json.
func (f *mapFlags) add(flags *pflag.FlagSet, jsonMeaning string) {
	f.set, f.Compression = flags, binarycache.DefaultCompression
	flags.BoolVar(&f.json, "json", false, jsonMeaning)
	flags.StringArrayVar(&f.on, "on", nil, "only the nodes that match `NAME,GLOB,@TAG`: @a&@b selects nodes that have both tags, and - reads names from standard input; may be repeated. The nodes keep the map's order")
	flags.String("flake", "", "use this `FLAKE`, or FLAKE#NODE (as in nixos-rebuild); the same as giving it as an argument")
	flags.BoolVar(&f.All, "all", false, "all nodes; to change hosts, you need this or --on if the flake has no node map or its rollout.selection is explicit")
	flags.StringArrayVar(&f.exclude, "exclude", nil, "leave out the nodes that match `NAME,GLOB,@TAG`, as for --on")
	flags.BoolVar(&f.Combined, "combined", false, "use the map's combined system, on the host of the first node, instead of the nodes' own systems")
	flags.BoolVar(&f.noProgress, "no-progress", false, "hide the output of Nix and the hosts")
	flags.BoolVar(&f.Untrusted, "untrusted", false, untrustedMeaning)
	flags.BoolVar(&f.Impure, "impure", false, "let the evaluation read the deployer's environment (as nix)")
	flags.BoolVar(&f.NoEvalCache, "no-eval-cache", false, "don't use or save cached evaluations")
	countVar(flags, &f.EvalProcesses, "eval-processes", "", 0, "evaluate systems in `N` processes at once (default: that of "+settings.KeyEvalProcesses+", or as many as this machine has processors and free memory for)")
	flags.BoolVar(&f.ShowTrace, "show-trace", false, "show Nix's trace of evaluation errors (as nix)")
	flags.StringArrayVar(&f.nixOptionItems, "option", nil, "set the Nix option `NAME VALUE` (as nix), or NAME=VALUE; may be repeated")
	flags.StringVarP(&f.SSH.Config, "ssh-config", "F", "", "use the ssh client configuration in `FILE` for every connection, instead of "+settings.KeyConfig)
	limitVar(flags, &f.EvalTimeout, "eval-timeout", flake.EvaluationLimit, positive, "how long the map, and each system, may take to evaluate")
	flags.Var(&f.SSH.HostKeyCheck, "host-key-check", "the `RULE` for a host whose key is neither pinned nor saved: strict refuses it, accept-new saves its key (default: accept-new, unless your own ssh is strict)")
	limitVar(flags, &f.SSH.ConnectTimeout, "connect-timeout", 15*time.Second, time.Second, "how long each try to connect may take")
	limitVar(flags, &f.SSH.LoginTimeout, "login-timeout", 150*time.Second, time.Second, "how long connecting and logging in may take together")
	limitVar(flags, &f.SSH.Keepalive, "keepalive-timeout", 30*time.Second, 4*time.Second, "how long a connection may be silent before it counts as lost, on jump hosts too; at least 4s")
	limitVar(flags, &f.SSH.CommandTimeout, "command-timeout", 2*time.Minute, time.Second, "how long each remote command other than the switch may take")
	f.nix.add(flags)
	flags.StringVar(&f.targetHost, "target-host", "", "reach the one selected node at `[USER@]HOST`, with the flags of ssh in NIX_SSHOPTS (as nixos-rebuild)")
	flags.BoolVar(&f.Sudo, "sudo", false, "become root with sudo on the selected nodes (as nixos-rebuild)")
}

// addStorePath adds the flag of the verbs that need the nodes' systems.
func (f *mapFlags) addStorePath() {
	f.set.StringArrayVar(&f.StorePaths, "store-path", nil, "use the system at `NAME=PATH`, a path in this machine's store, instead of evaluating the node's own; may be repeated. "+
		"Without a flake reference deploy-ssh evaluates nothing: it takes the nodes from "+settings.KeyNodes+", in the order of these flags")
}

// addLogin adds the flags of the verbs that log in to hosts.
func (f *mapFlags) addLogin() {
	f.BecomesRoot = true
	f.passwords.add(f.set)
	f.set.BoolVar(&f.RequirePins, "require-pins", false, "refuse nodes whose host key is not pinned, or whose pin a setting weakens, without contacting them")
	f.set.BoolVar(&f.skipOffline, "skip-offline", false, "skip hosts that can't be reached, as if all nodes were optional; with =false, skip none")
}

// addReplace adds the flag of the verbs that refuse another node's machine.
func (f *mapFlags) addReplace() {
	f.set.StringSliceVar(&f.Replace, "replace", nil, "go on although a host is the machine of `NODE`, another node of the map, as after swapping the names of two nodes; may be repeated")
}

// addGoBack adds the flag of the verbs that bring something new to hosts.
func (f *mapFlags) addGoBack(usage string) { f.set.BoolVar(&f.goBack, "auto-rollback", false, usage) }

// addNoSecrets adds the flag of the verbs that deal with the secrets of nodes.
func (f *mapFlags) addNoSecrets(usage string) {
	f.set.BoolVar(&f.NoSecrets, "no-secrets", false, usage)
}

// addBuild adds the flags of the verbs that build systems.
func (f *mapFlags) addBuild() {
	f.set.Var(buildHost{&f.Overrides}, "build-host", "build on `[USER@]HOST`, which may be a node's name, and send the closures from there; '' for no build host")
	f.set.BoolVarP(&f.BuildLogs, "print-build-logs", "L", false, "show the builders' output (as nix)")
	limitVar(f.set, &f.BuildTimeout, "build-timeout", flake.BuildLimit, positive, "how long the build of all systems may take")
}

// buildHost is the value of --build-host.
type buildHost struct{ *nodemap.Deploy }

func (buildHost) Type() string { return "string" }

func (b buildHost) String() string { return b.Builder() }

func (b buildHost) Set(text string) (err error) {
	if b.BuildHost = &text; text != "" {
		_, _, err = settings.ParseBuildHost(text)
	}
	return err
}

// copyFlags say how closures get to the hosts.
type copyFlags struct {
	compress     string
	delta        nodemap.Delta
	substitute   bool
	noSubstitute bool
	via          viaFlags
}

func (f *copyFlags) add(flags *pflag.FlagSet) {
	flags.StringVar(&f.compress, "compress", binarycache.DefaultCompression.String(), "compress what this machine sends with `MODE`: zstd, zstd:LEVEL or none")
	flags.Var(&f.delta, "delta", "send patches against a host's old paths; `WHEN` is auto (over slow links; the default), always or never")
	flags.BoolVar(&f.substitute, "substitute-on-destination", true, "let hosts fetch what their own substituters have")
	flags.BoolVar(&f.noSubstitute, "no-substitute", false, "send everything that a host lacks from this machine")
	f.via.add(flags)
}

// checkCopy reads the flags of the copy.
func (f *mapFlags) checkCopy() (err error) {
	if f.Compression, err = binarycache.ParseCompression(f.copy.compress); err != nil {
		return usageError{fmt.Errorf("--compress %w", err)}
	}
	return f.copy.via.check()
}

// viaFlags name a binary cache of the operator's, through which closures get to the hosts.
type viaFlags struct {
	to, from, push string
	keys           []string

	via closure.Via // set by check
}

func (f *viaFlags) add(flags *pflag.FlagSet) {
	flags.StringVar(&f.to, "via-cache", "", "push each closure once to the binary cache at `URL` (s3://, https://, http:// or file://) and let the hosts fetch it there; this machine sends it to hosts that can't")
	flags.StringVar(&f.from, "via-cache-fetch", "", "let hosts fetch from this `URL`, if that of --via-cache is not for them: a folder, or one with a password for pushes")
	flags.StringArrayVar(&f.keys, "via-cache-key", nil, "let hosts trust `PUBLICKEY` of that cache for this one command; may be repeated (default: the keys that they trust already)")
	flags.StringVar(&f.push, "via-cache-push", "", "push with `COMMAND` instead of nix copy, such as 'attic push prod'; its last argument is the system's store path")
}

// check reads the flags. Its errors don't repeat a URL, which may contain a password.
func (f *viaFlags) check() error {
	if f.to == "" {
		for flag, given := range map[string]bool{"via-cache-fetch": f.from != "", "via-cache-key": len(f.keys) > 0, "via-cache-push": f.push != ""} {
			if given {
				return usageError{fmt.Errorf("--%s without --via-cache: name the cache, too", flag)}
			}
		}
		return nil
	}
	f.via = closure.Via{Push: strings.Fields(f.push), Keys: f.keys}
	var err error
	if f.via.To, err = closure.ParseCacheURL(f.to); err != nil {
		return usageError{fmt.Errorf("--via-cache: %w", err)}
	}
	if f.from != "" {
		if f.via.From, err = closure.ParseCacheURL(f.from); err != nil {
			return usageError{fmt.Errorf("--via-cache-fetch: %w", err)}
		}
	}
	if f.via.To.Local() && f.from == "" {
		return usageError{errors.New("--via-cache file://…: hosts can't read this machine's folders; name the URL that they can read with --via-cache-fetch (the same one if all have the folder mounted)")}
	}
	if f.via.SharesPushPassword() {
		return usageError{errors.New("--via-cache: each host would get the password or token with which you push, and could spoil the cache for the others; name the URL for hosts with --via-cache-fetch (the same one if you accept that)")}
	}
	for _, key := range f.keys {
		if _, err := signature.ParsePublicKey(key); err != nil {
			return usageError{fmt.Errorf("--via-cache-key %q: write NAME:BASE64, as nix key convert-secret-to-public prints it: %w", key, err)}
		}
	}
	return nil
}

// addSwitch adds the flags of the verbs that switch hosts.
func (f *mapFlags) addSwitch() {
	flags := f.set
	f.Goal = job.GoalSwitch
	flags.StringVar(&f.ReportDir, "report", "", "keep the report of this run in `DIR`"+defaultReportDir)
	flags.BoolVar(&f.resultsAsMarkdown, "markdown", false, markdownMeaning)
	flags.BoolVar(&f.noReport, "no-report", false, "keep no report of this run")
	flags.BoolVar(&f.retry, "retry-failed", false, "only the nodes whose last recorded run of this command failed, was skipped or was cut off")
	flags.Var(&f.Goal, "goal", "how far to go: build, push, dry-activate, test, boot or switch")
	rebootVar(flags, &f.reboot, "boot the new system instead of switching to it, and wait for the host; `WHEN` is always, needed (only for what a switch can't bring, such as a kernel) or never")
	limitVar(flags, &f.confirm, "confirm-timeout", nodemap.DefaultConfirm, 0, "the host returns to its old system by itself if no new login succeeds within this time after the activation; 0 turns that off")
	flags.BoolVar(&f.NoCheck, "no-check", false, "skip the hosts' pre-switch checks and inhibitors, and the check of free space")
	flags.BoolVar(&f.AcceptDegraded, "accept-degraded", false, "make the boot entry even if units have failed")
	flags.BoolVar(&f.NoSteps, "no-steps", false, "take none of the nodes' steps: no check, no requirement and no action around the activation")
	verboseVar(flags, &f.verbose, "show each phase and all that hosts print")
	flags.BoolVar(&f.InstallBootloader, "install-bootloader", false, "install the boot loader itself anew, also on hosts that are as wanted")
	f.generations.add(flags)

	l := &f.Limits
	*l = job.DefaultLimits()
	countVar(flags, &l.LockAttempts, "lock-attempts", "", l.LockAttempts, "how often to try for a host that another deploy holds, and for its switch lock")
	limitVar(flags, &l.LockInterval, "lock-interval", l.LockInterval, positive, "how long to wait between these tries")
	limitVar(flags, &f.settle, "settle-time", nodemap.DefaultSettle, 0, "how long a service that the switch has started must run before it counts as working, if it doesn't tell systemd when it is ready (Type=simple, exec or idle)")
	limitVar(flags, &f.switchTimeout, "switch-timeout", 0, 0, "how long the activation may run, and steps wait for that of another deploy (default: no limit; in a container "+job.ContainerSwitchLimit.String()+")")
	limitVar(flags, &l.Finalize, "boot-timeout", l.Finalize, positive, "how long making the boot entry may take")
	limitVar(flags, &l.Reboot, "reboot-timeout", l.Reboot, positive, "how long a host may take to answer again after a reboot")
	limitVar(flags, &l.ProbeAge, "probe-age", l.ProbeAge, positive, "how old the facts about a host may be when the first write begins; older ones are read again")
	limitVar(flags, &l.Reconnect, "reconnect-timeout", l.Reconnect, positive, "how long to try to reconnect after a connection is lost during a switch, on top of --confirm; before a switch 30s at most")

	p := &f.Rollout
	parallelVar(flags, &p.Parallel, "deploy")
	flags.Var(count{&p.Canary, 0}, "canary", "deploy the first `N` nodes, and the rest only if all of these succeed")
	flags.Var(count{&p.Batch, 0}, "batch", "deploy `N` nodes, wait until all of them have ended, then deploy the next N")
	limitVar(flags, &p.Pause, "pause", 0, 0, "how long to wait after the canaries and between batches; without either, between nodes")
	flags.Var(&p.MaxFailures, "max-failures", "how many nodes may fail, as a number or a percentage; after more failures no further node starts (default: all)")
	flags.Var(&p.Strategy, "strategy", "serial, parallel, or lockstep: every node finishes a phase before any starts the next (default serial; with --parallel, parallel)")
}

func (f *mapFlags) checkSwitch() error {
	if f.noReport && f.ReportDir != "" {
		return usageError{errors.New("--report with --no-report: choose one of them")}
	}
	if f.resultsAsMarkdown && f.json {
		return usageError{errors.New("--markdown and --json can't be used together")}
	}
	if err := f.checkReboot(); err != nil {
		return err
	}
	switch {
	case f.given("confirm-timeout") && f.confirm > 0 && f.Goal != job.GoalTest && f.Goal != job.GoalSwitch:
		return usageError{fmt.Errorf("--confirm with --goal %s: only test and switch activate anything", f.Goal)}
	}
	if f.InstallBootloader && !f.Goal.Covers(job.GoalBoot) {
		return usageError{fmt.Errorf("--install-bootloader with --goal %s: only boot and switch run the boot loader's installer", f.Goal)}
	}
	if err := f.generations.check(f.Goal); err != nil {
		return err
	}
	if f.Goal == job.GoalBuild {
		p := f.Rollout
		for _, flag := range []struct {
			name  string
			given bool
		}{{"max-failures", p.MaxFailures.Given}, {"canary", p.Canary > 0}, {"batch", p.Batch > 0}, {"pause", p.Pause > 0}, {"strategy", p.Strategy != ""}} {
			if flag.given {
				return usageError{fmt.Errorf("--%s with --goal build: that goal builds all systems at once and contacts no host", flag.name)}
			}
		}
	}
	if err := f.Rollout.Contradiction(); err != nil {
		return usageError{err}
	}
	return nil
}

const markdownMeaning = "print the results as Markdown, for a pull request comment"

const defaultReportDir = " (default: deploy-ssh in $XDG_STATE_HOME or ~/.local/state)"

// positive is the minimum of a duration that can't be zero.
const positive time.Duration = 1

// limit is a flag's duration with a minimum.
type limit struct {
	value *time.Duration
	least time.Duration
}

func limitVar(flags *pflag.FlagSet, value *time.Duration, name string, byDefault, least time.Duration, usage string) {
	*value = byDefault
	flags.Var(limit{value, least}, name, usage)
	if byDefault == 0 {
		flags.Lookup(name).DefValue = "" // help shows no default
	}
}

func (l limit) Set(text string) error {
	value, err := time.ParseDuration(text)
	switch {
	case err != nil:
		return errors.New("write a number with its unit, such as 30s or 5m")
	case value < l.least && l.least == positive:
		return errors.New("write a duration above zero, such as 30s")
	case value < l.least:
		return fmt.Errorf("write at least %v", l.least)
	}
	*l.value = value
	return nil
}

func (l limit) String() string {
	if l.value == nil {
		return ""
	}
	return l.value.String()
}

func (limit) Type() string { return "duration" }

// count is a flag's number with a minimum.
type count struct {
	value *int
	least int
}

func countVar(flags *pflag.FlagSet, value *int, name, short string, byDefault int, usage string) {
	*value = byDefault
	flags.VarP(count{value, 1}, name, short, usage)
}

// parallelVar adds --parallel; do is what happens to the nodes.
func parallelVar(flags *pflag.FlagSet, value *int, do string) {
	*value = 1
	flags.VarP((*rollout.Width)(value), "parallel", "p", do+" `N` nodes at once; 0 for all")
}

func (c count) Set(text string) error {
	value, err := strconv.Atoi(text)
	switch {
	case err != nil:
		return errors.New("write a whole number")
	case value < c.least:
		return fmt.Errorf("write at least %d", c.least)
	}
	*c.value = value
	return nil
}

func (c count) String() string {
	if c.value == nil {
		return ""
	}
	return strconv.Itoa(*c.value)
}

func (count) Type() string { return "int" }
