package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo/signature"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/report/history"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// This file has the flags that several verbs share; a flag of one verb is in the verb's file.
// To add a flag, add a field and a line in add to one of the structs, and the flag's name to
// flagGroups. check refuses flags that contradict one another.

// flagGroups are the groups in which help shows the flags, the most used first.
var flagGroups = []struct {
	title string
	names []string
}{
	{"Selection", []string{"on", "all", "exclude", "retry-failed", "skip-offline", "combined"}},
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
	{"Switch", []string{"goal", "to", "dry-activate", "confirm", "reboot", "accept-degraded", "no-check", "no-steps", "no-secrets", "force", "overwrite", "replace"}},
	{"Generations", []string{"specialisation", "no-specialisation", "keep", "keep-days", "install-bootloader"}},
	{"Rollout", []string{"parallel", "canary", "batch", "pause", "max-failures", "strategy"}},
	{"Connection", []string{"target-host", "require-pins", "host-key-check", "ssh-config"}},
	{"Becoming root", []string{"sudo", "ask-password", "password-file", "password-fd"}},
	{"Output", []string{"json", "out", "verbose", "no-progress", "report", "no-report"}},
	{"Limits", []string{
		"eval-timeout", "build-timeout", "connect-timeout", "login-timeout", "keepalive-timeout", "command-timeout",
		"copy-timeout", "probe-age", "lock-attempts", "lock-interval", "switch-timeout", "reconnect-timeout",
		"settle", "boot-timeout", "reboot-timeout",
	}},
}

// commonFlags are those that --help shows without "all".
var commonFlags = []string{
	"on", "all", "exclude", "retry-failed", "root", "timeout", "to", "goal", "reboot", "confirm", "dry-activate", "plan", "out",
	"parallel", "canary", "max-failures", "no-eval", "no-build", "build-on-target", "print-build-logs", "ask-password", "verbose", "json",
}

// mapFlags are the flags of every verb that reads a node map.
type mapFlags struct {
	json, noProgress                         bool
	impure, showTrace, noEvalCache, combined bool
	nixOptionItems                           []string
	on, exclude, storePaths, replace         []string
	sshConfig                                string
	evalTimeout                              time.Duration
	evalProcesses                            int // 0 for as many as fit
	connections                              connectionFlags
	nix                                      nixFlags
	target                                   targetFlags
	// allSettings says that the run needs the settings of nodes that are not selected, as for a build host.
	allSettings bool
	// withoutVerb says that the command line has no verb, which only a map of ours may lack.
	withoutVerb bool
	// set has all flags of the verb.
	set *pflag.FlagSet
	// passwords are added by the verbs that log in to hosts.
	passwords   passwordFlags
	skipOffline bool
	// untrusted is the flag or, once the map is loaded, its variable. listsUses is set by verbs whose answer says what
	// the map can do on this machine.
	untrusted, listsUses bool

	// changesHosts is set by verbs that need --on or all where a flake has no node map, or where its map says so.
	changesHosts, all bool
	// goalWord is the goal of apply if it was written without --goal.
	goalWord string

	// retry returns the earlier runs that decide which nodes to select; nil without
	// --retry-failed. notes are about that selection.
	retry func() ([]history.Run, error)
	notes []string
	// retried are the runs that retry has returned.
	retried []history.Run
}

// add adds the flags; jsonMeaning describes --json.
func (f *mapFlags) add(flags *pflag.FlagSet, jsonMeaning string) {
	f.set = flags
	flags.BoolVar(&f.json, "json", false, jsonMeaning)
	flags.StringArrayVar(&f.on, "on", nil, "only the nodes that match `NAME,GLOB,@TAG`: @a&@b selects nodes that have both tags, and - reads names from standard input; may be repeated. The nodes keep the map's order")
	flags.BoolVar(&f.all, "all", false, "all nodes; to change hosts, you need this or --on if the flake has no node map or its rollout.selection is explicit")
	flags.StringArrayVar(&f.exclude, "exclude", nil, "leave out the nodes that match `NAME,GLOB,@TAG`, as for --on")
	flags.BoolVar(&f.combined, "combined", false, "use the map's combined system, on the host of the first node, instead of the nodes' own systems")
	flags.BoolVar(&f.noProgress, "no-progress", false, "hide the output of Nix and the hosts")
	flags.BoolVar(&f.untrusted, "untrusted", false, untrustedMeaning)
	flags.BoolVar(&f.impure, "impure", false, "let the evaluation read the deployer's environment (as nix)")
	flags.BoolVar(&f.noEvalCache, "no-eval-cache", false, "don't use or save cached evaluations")
	countVar(flags, &f.evalProcesses, "eval-processes", "", 0, "evaluate systems in `N` processes at once (default: that of "+settings.KeyEvalProcesses+", or as many as this machine has processors and free memory for)")
	flags.BoolVar(&f.showTrace, "show-trace", false, "show Nix's trace of evaluation errors (as nix)")
	flags.StringArrayVar(&f.nixOptionItems, "option", nil, "set the Nix option `NAME VALUE` (as nix), or NAME=VALUE; may be repeated")
	flags.StringVarP(&f.sshConfig, "ssh-config", "F", "", "use the ssh client configuration in `FILE` for every connection, instead of "+settings.KeyConfig)
	limitVar(flags, &f.evalTimeout, "eval-timeout", flake.EvaluationLimit, positive, "how long the map, and each system, may take to evaluate")
	f.connections.add(flags)
	f.nix.add(flags)
	f.target.add(flags)
}

// addStorePath adds the flag of the verbs that need the nodes' systems.
func (f *mapFlags) addStorePath(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.storePaths, "store-path", nil, "use the system at `NAME=PATH`, a path in this machine's store, instead of evaluating the node's own; may be repeated. "+
		"Without a flake reference deploy-ssh evaluates nothing: it takes the nodes from "+settings.KeyNodes+", in the order of these flags")
}

const requirePinsMeaning = "refuse nodes whose host key is not pinned, or whose pin a setting weakens, without contacting them"

// connectionFlags are those of every connection. ssh counts in whole seconds.
type connectionFlags struct {
	connect, login, keepalive, command time.Duration
	hostKeys                           ssh.HostKeyCheck
	untrusted                          bool
	// set has all flags of the verb.
	set *pflag.FlagSet
}

func (f *connectionFlags) add(flags *pflag.FlagSet) {
	f.set = flags
	flags.Var(&f.hostKeys, "host-key-check", "the `RULE` for a host whose key is neither pinned nor saved: strict refuses it, accept-new saves its key (default: accept-new, unless your own ssh is strict)")
	limitVar(flags, &f.connect, "connect-timeout", 15*time.Second, time.Second, "how long each try to connect may take")
	limitVar(flags, &f.login, "login-timeout", 150*time.Second, time.Second, "how long connecting and logging in may take together")
	limitVar(flags, &f.keepalive, "keepalive-timeout", 30*time.Second, 4*time.Second, "how long a connection may be silent before it counts as lost, on jump hosts too; at least 4s")
	limitVar(flags, &f.command, "command-timeout", 2*time.Minute, time.Second, "how long each remote command other than the switch may take")
}

// buildFlags are the flags of the verbs that build systems.
type buildFlags struct {
	logs         bool
	buildTimeout time.Duration
	buildHost    buildHostFlags
}

func (f *buildFlags) add(flags *pflag.FlagSet) {
	f.buildHost.add(flags)
	flags.BoolVarP(&f.logs, "print-build-logs", "L", false, "show the builders' output (as nix)")
	limitVar(flags, &f.buildTimeout, "build-timeout", flake.BuildLimit, positive, "how long the build of all systems may take")
}

// resultFlags say where to build, and whether to keep the results.
type resultFlags struct {
	onTarget bool
	keepIn   string // a directory; empty for none
}

func (f *resultFlags) add(flags *pflag.FlagSet) {
	flags.BoolVar(&f.onTarget, "build-on-target", false, "let each host build its own system, with its own Nix settings")
	flags.StringVar(&f.keepIn, "keep-result", "", "protect the built systems from the garbage collector with links result-NODE in `DIR` (default: the working directory)")
	flags.Lookup("keep-result").NoOptDefVal = "."
}

func (f *resultFlags) check(goal fleet.Goal) error {
	switch {
	case f.onTarget && goal == fleet.GoalBuild:
		return usageError{errors.New("--build-on-target with --goal build: that goal contacts no host; --goal push builds on the hosts and activates nothing")}
	case f.onTarget && f.keepIn != "":
		return usageError{errors.New("--keep-result with --build-on-target: the hosts build the systems, and their system profiles keep them")}
	}
	return nil
}

// copyFlags say how closures get to the hosts.
type copyFlags struct {
	compress     string
	delta        nodemap.Delta
	substitute   bool
	noSubstitute bool
	timeout      time.Duration
	via          viaFlags

	compression binarycache.Compression // set by check
}

func (f *copyFlags) add(flags *pflag.FlagSet) {
	flags.StringVar(&f.compress, "compress", binarycache.DefaultCompression.String(), "compress what this machine sends with `MODE`: zstd, zstd:LEVEL or none")
	flags.Var(&f.delta, "delta", "send patches against a host's old paths; `WHEN` is auto (over slow links; the default), always or never")
	flags.BoolVar(&f.substitute, "substitute-on-destination", true, "let hosts fetch what their own substituters have")
	flags.BoolVar(&f.noSubstitute, "no-substitute", false, "send everything that a host lacks from this machine")
	limitVar(flags, &f.timeout, "copy-timeout", closure.DefaultTimeout, positive, "how long the copy of one closure may take")
	f.via.add(flags)
}

func (f *copyFlags) check() error {
	var err error
	if f.compression, err = binarycache.ParseCompression(f.compress); err != nil {
		return usageError{fmt.Errorf("--compress %w", err)}
	}
	return f.via.check()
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

// switchFlags are the flags of the verbs that switch hosts.
type switchFlags struct {
	reports                        reportFlags
	verbose, requirePins           bool
	limits                         fleet.Limits
	goal                           fleet.Goal
	reboot                         nodemap.Reboot
	noCheck, acceptDegraded        bool
	noSteps                        bool
	confirm, settle, switchTimeout time.Duration
	rollout                        rollout.Policy
	generations                    generationFlags
	installBootloader              bool
	// to is the generation of rollback --to.
	to int
	// given reports whether the operator wrote a flag. Only then it wins over the map.
	given func(flag string) bool
}

func (f *switchFlags) add(flags *pflag.FlagSet) {
	f.goal, f.given = fleet.GoalSwitch, flags.Changed
	f.reports.add(flags)
	flags.Var(&f.goal, "goal", "how far to go: build, push, dry-activate, test, boot or switch")
	rebootVar(flags, &f.reboot, "boot the new system instead of switching to it, and wait for the host; `WHEN` is always, needed (only for what a switch can't bring, such as a kernel) or never")
	limitVar(flags, &f.confirm, "confirm", nodemap.DefaultConfirm, 0, "the host returns to its old system by itself if no new login succeeds within this time after the activation; 0 turns that off")
	flags.BoolVar(&f.noCheck, "no-check", false, "skip the hosts' pre-switch checks and inhibitors, and the check of free space")
	flags.BoolVar(&f.acceptDegraded, "accept-degraded", false, "make the boot entry even if units have failed")
	flags.BoolVar(&f.noSteps, "no-steps", false, "take none of the nodes' steps: no check, no requirement and no action around the activation")
	verboseVar(flags, &f.verbose, "show each phase and all that hosts print")
	flags.BoolVar(&f.requirePins, "require-pins", false, requirePinsMeaning)
	flags.BoolVar(&f.installBootloader, "install-bootloader", false, "install the boot loader itself anew, also on hosts that are as wanted")
	f.generations.add(flags)

	l := &f.limits
	*l = fleet.DefaultLimits()
	countVar(flags, &l.LockAttempts, "lock-attempts", "", l.LockAttempts, "how often to try to take the host's switch lock while another switch holds it")
	limitVar(flags, &l.LockInterval, "lock-interval", l.LockInterval, positive, "how long to wait between these tries")
	limitVar(flags, &f.settle, "settle", nodemap.DefaultSettle, 0, "how long a service that the switch has started must run before it counts as working, if it doesn't tell systemd when it is ready (Type=simple, exec or idle)")
	limitVar(flags, &f.switchTimeout, "switch-timeout", 0, 0, "how long the activation may run, and steps wait for that of another deploy (default: no limit; in a container "+fleet.ContainerSwitchLimit.String()+")")
	limitVar(flags, &l.Finalize, "boot-timeout", l.Finalize, positive, "how long making the boot entry may take")
	limitVar(flags, &l.Reboot, "reboot-timeout", l.Reboot, positive, "how long a host may take to answer again after a reboot")
	limitVar(flags, &l.ProbeAge, "probe-age", l.ProbeAge, positive, "how old the facts about a host may be when the first write begins; older ones are read again")
	limitVar(flags, &l.Reconnect, "reconnect-timeout", l.Reconnect, positive, "how long to try to reconnect after a connection is lost during a switch, on top of --confirm; before a switch 30s at most")

	p := &f.rollout
	parallelVar(flags, &p.Parallel, "deploy")
	flags.Var(count{&p.Canary, 0}, "canary", "deploy the first `N` nodes, and the rest only if all of these succeed")
	flags.Var(count{&p.Batch, 0}, "batch", "deploy `N` nodes, wait until all of them have ended, then deploy the next N")
	limitVar(flags, &p.Pause, "pause", 0, 0, "how long to wait after the canaries and between batches; without either, between nodes")
	flags.Var(&p.MaxFailures, "max-failures", "how many nodes may fail, as a number or a percentage; after more failures no further node starts (default: all)")
	flags.Var(&p.Strategy, "strategy", "serial, parallel, or lockstep: every node finishes a phase before any starts the next (default serial; with --parallel, parallel)")
}

func (f *switchFlags) check() error {
	if err := cmp.Or(f.reports.check(), f.checkReboot()); err != nil {
		return err
	}
	switch {
	case f.given("confirm") && f.confirm > 0 && f.goal != fleet.GoalTest && f.goal != fleet.GoalSwitch:
		return usageError{fmt.Errorf("--confirm with --goal %s: only test and switch activate anything", f.goal)}
	}
	if f.installBootloader && !f.goal.Covers(fleet.GoalBoot) {
		return usageError{fmt.Errorf("--install-bootloader with --goal %s: only boot and switch run the boot loader's installer", f.goal)}
	}
	if err := f.generations.check(f.goal); err != nil {
		return err
	}
	if f.goal == fleet.GoalBuild {
		p := f.rollout
		for _, flag := range []struct {
			name  string
			given bool
		}{{"max-failures", p.MaxFailures.Given}, {"canary", p.Canary > 0}, {"batch", p.Batch > 0}, {"pause", p.Pause > 0}, {"strategy", p.Strategy != ""}} {
			if flag.given {
				return usageError{fmt.Errorf("--%s with --goal build: that goal builds all systems at once and contacts no host", flag.name)}
			}
		}
	}
	if err := f.rollout.Contradiction(); err != nil {
		return usageError{err}
	}
	return nil
}

// reportFlags are the flags of the verbs that keep a report of each run.
type reportFlags struct {
	dir         string
	none, retry bool
}

const defaultReportDir = " (default: deploy-ssh in $XDG_STATE_HOME or ~/.local/state)"

func (f *reportFlags) add(flags *pflag.FlagSet) {
	flags.StringVar(&f.dir, "report", "", "keep the report of this run in `DIR`"+defaultReportDir)
	flags.BoolVar(&f.none, "no-report", false, "keep no report of this run")
	flags.BoolVar(&f.retry, "retry-failed", false, "only the nodes whose last recorded run of this command failed, was skipped or was cut off")
}

func (f *reportFlags) check() error {
	if f.none && f.dir != "" {
		return usageError{errors.New("--report with --no-report: choose one of them")}
	}
	return nil
}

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
