package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo/signature"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// This file has the flags that several verbs share; a flag of one verb is in the verb's file.
// To add a flag, add a field to its part of pipeline.Request, a line to one of the add methods, and the flag's name to
// flagGroups. check refuses flags that contradict one another. A flag that overrides a node's setting only needs a
// row in settingflags.go.

// flagGroups are the groups in which help shows the flags, the most used first.
var flagGroups = withSettingFlags([]flagGroup{
	{"Selection", []string{"hosts", "flake", "on", "all", "local", "exclude", "run", "retry-failed", "skip-offline", "combined"}},
	{"Command", []string{"root", "dry-run", "timeout"}},
	{"Freeze", []string{"freeze", "reason", "lift"}},
	{"Journal", journalFlags},
	{buildFlags, []string{
		"untrusted", "plan", "store-path", "no-eval", "build", "no-build", "keep-result", "print-build-logs",
		"option", "nix-arg", "impure", "show-trace", "no-eval-cache", "eval-processes",
		"override-input", "accept-flake-config", "refresh", "offline", "max-jobs", "cores", "builders",
	}},
	{copyingFlags, []string{
		"compress", "build-host-relay",
		"via-cache", "via-cache-fetch", "via-cache-key", "via-cache-push",
	}},
	{activationFlags, []string{"ask", "yes", "goal", "from", "to", "dry-activate", "accept-degraded", "no-check", "no-steps", "no-secrets", "force", "replace", "force-unlock"}},
	{generationFlags, []string{"install-bootloader"}},
	{rolloutFlags, []string{"parallel", "canary", "batch", "pause", "watch", "max-failures", "max-unavailable", "strategy"}},
	{"Connection", []string{"target-host", "require-pins", "host-key-check", "ssh-config", "wait-for-host"}},
	{"Becoming root", []string{"sudo", "elevate", "ask-password", "password-file", "password-fd"}},
	{"Output", []string{"json", "diff", "markdown", "prometheus", "detailed-exitcode", "out", "print-out-paths", "verbose", "no-progress", "report", "no-report"}},
	{limitFlags, []string{
		"eval-timeout", "build-timeout", "connect-timeout", "login-timeout", "keepalive-timeout", "command-timeout",
		"copy-timeout", "probe-age", "lock-attempts", "lock-interval", "reconnect-timeout",
		"boot-timeout", "reboot-timeout",
	}},
})

type flagGroup struct {
	title string
	names []string
}

// The titles of the groups that other code refers to.
const (
	buildFlags      = "Evaluation and build"
	copyingFlags    = "Copy"
	activationFlags = "Activation"
	generationFlags = "Generations"
	rolloutFlags    = "Rollout"
	limitFlags      = "Time limits"
)

func withSettingFlags(groups []flagGroup) []flagGroup {
	for i, g := range groups {
		groups[i].names = append(g.names, settingNames(func(s settingFlag) bool { return s.group == g.title })...)
	}
	return groups
}

// flagsIn returns the names of the flags in the groups with these titles.
func flagsIn(titles ...string) []string {
	var names []string
	for _, g := range flagGroups {
		if slices.Contains(titles, g.title) {
			names = append(names, g.names...)
		}
	}
	return names
}

// commonFlags are those that --help shows without "all".
var commonFlags = []string{
	"all", "local", "exclude", "run", "retry-failed", "root", "timeout", "from", "to", "goal", "reboot", "confirm-timeout", "dry-activate", "ask", "yes", "plan", "out", "diff",
	"parallel", "canary", "no-eval", "build", "no-build", "build-on-target", "ask-password", "verbose", "json",
	"dry-run", "follow", "lines", "unit", "since", "until", "boot", "priority", "grep", "dmesg", "print-out-paths", "reason", "lift", "hosts",
}

// mapFlags are the flags and arguments of a verb that reads a node map. Each verb adds those that it has, and request.go
// turns them into the request for the pipeline.
type mapFlags struct {
	verb pipeline.Verb
	// ref leads to the map: the command line's reference, or what [mapFlags.chooseMap] has put in its place.
	ref string
	// onlyNode names the node at --target-host in a run without a map.
	onlyNode string

	// Most flags are bound to a field of these parts of the request.
	source   pipeline.Source
	nodes    pipeline.Selection
	login    pipeline.Login
	building pipeline.Build
	copy     copyFlags
	job      job.Options
	pace     rollout.Policy
	back     pipeline.Back
	// maxUnavailable is apart from pace, because plan has it too.
	maxUnavailable rollout.Budget

	// accept is the verb's own check of the loaded map; it may be nil.
	accept  func(nodemap.Map) error
	asker   asker
	attempt attempt
	// planPrepares says that a plan writes to hosts or to a file, and describesUses that the verb's answer lists what the map can do here.
	planPrepares, describesUses bool

	// set has all flags of the verb.
	set *pflag.FlagSet
	// withoutVerb says that the command line has no verb, as in `deploy-ssh .#nodes`.
	withoutVerb bool
	// namesFlake says that the user has given a flake reference, and fromVariable that it comes from the environment.
	namesFlake, fromVariable bool
	// operands are the arguments that are neither the reference nor nodes, and afterDash those after `--`.
	operands, afterDash []string

	json, noProgress, verbose   bool
	resultsAsMarkdown           bool
	on, exclude, nixOptionItems []string
	targetHost, reportDir       string
	skipOffline, sudo           bool
	nix                         nixFlags
	passwords                   passwordFlags
	noReport, retry             bool
}

// given reports whether the operator wrote a flag. Only then it wins over the map.
func (f *mapFlags) given(flag string) bool { return f.set.Changed(flag) }

// add adds the flags; jsonMeaning describes --json.
func (f *mapFlags) add(flags *pflag.FlagSet, jsonMeaning string) {
	f.set = flags
	f.copy.Compression = closure.DefaultCompression
	f.source.Resolved = flake.Resolutions{}
	flags.BoolVar(&f.json, "json", false, jsonMeaning)
	flags.StringArrayVar(&f.on, "on", nil, "select the nodes that match `NAME,GLOB,@TAG`, like NODE arguments; @a&@b needs both tags, and - reads names from standard input; may be repeated")
	flags.String("flake", "", "use this `FLAKE`, or FLAKE#NODE (as in nixos-rebuild); the same as giving it as an argument")
	flags.BoolVar(&f.nodes.All, "all", false, "select all nodes, where a selection is required")
	flags.BoolVar(&f.nodes.ThisMachine, "local", false, "select this machine by its host name (as in nixos-rebuild), and use sudo instead of ssh")
	flags.StringArrayVar(&f.exclude, "exclude", nil, "skip the nodes that match `NAME,GLOB,@TAG`")
	flags.BoolVar(&f.source.Combined, "combined", false, "use the map's combined system on the first node's host, instead of each node's own system")
	flags.BoolVar(&f.noProgress, "no-progress", false, "hide the output of Nix and the hosts")
	flags.BoolVar(&f.source.Untrusted, "untrusted", false, untrustedMeaning)
	flags.BoolVar(&f.source.Impure, "impure", false, "let the evaluation read environment variables and files outside the flake (as in nix)")
	flags.BoolVar(&f.source.NoEvalCache, "no-eval-cache", false, "don't use or save cached evaluations")
	countVar(flags, &f.source.Processes, "eval-processes", "", 0, "evaluate systems in `N` processes at once (default: "+settings.KeyEvalProcesses+", or as many as the CPUs and free memory allow)")
	flags.BoolVar(&f.source.ShowTrace, "show-trace", false, "show the full trace of evaluation errors (as in nix)")
	flags.StringArrayVar(&f.nixOptionItems, "option", nil, "set the Nix option `NAME VALUE` (as in nix), or NAME=VALUE; may be repeated")
	flags.StringVarP(&f.login.SSH.Config, "ssh-config", "F", "", "use the ssh client configuration in `FILE` for every connection, instead of "+settings.KeyConfig)
	limitVar(flags, &f.source.Timeout, "eval-timeout", flake.EvaluationLimit, positive, "time limit for evaluating the map, and for each system")
	flags.Var(&f.login.SSH.HostKeyCheck, "host-key-check", "the `RULE` for a host whose key is neither pinned nor saved: strict refuses it, accept-new saves its key (default: accept-new, unless your ssh config is strict)")
	limitVar(flags, &f.login.SSH.ConnectTimeout, "connect-timeout", 15*time.Second, time.Second, "time limit for each connection attempt")
	limitVar(flags, &f.login.SSH.LoginTimeout, "login-timeout", 150*time.Second, time.Second, "time limit for connecting and logging in together")
	limitVar(flags, &f.login.SSH.Keepalive, "keepalive-timeout", 30*time.Second, 4*time.Second, "how long a connection, or one to a jump host, may be silent before it counts as lost; at least 4s")
	limitVar(flags, &f.login.SSH.CommandTimeout, "command-timeout", 2*time.Minute, time.Second, "time limit for each remote command other than the activation")
	f.nix.add(flags)
	flags.StringVar(&f.targetHost, "target-host", "", "connect to the single selected node at `[USER@]HOST`, with the ssh flags in NIX_SSHOPTS (as in nixos-rebuild)")
	flags.BoolVar(&f.sudo, "sudo", false, "become root with sudo on the selected nodes (as in nixos-rebuild)")
	flags.Var((*elevation)(&f.login.Elevate), "elevate", "become root with `PROGRAM` on the selected nodes: sudo, doas, run0, su or none (as in nixos-rebuild)")
}

// addStorePath adds the flag of the verbs that need the nodes' systems.
func (f *mapFlags) addStorePath() {
	f.set.StringArrayVar(&f.nodes.StorePaths, "store-path", nil, "use an existing system for a node, as `NAME=PATH`, instead of evaluating it; may be repeated. "+
		"Without a flake reference, the nodes come from "+settings.KeyNodes+", in the order of these flags")
}

// addLogin adds the flags of the verbs that log in to hosts.
func (f *mapFlags) addLogin() {
	f.passwords.add(f.set)
	limitVar(f.set, &f.login.SSH.WaitForHost, "wait-for-host", 0, 0, "how long to wait for a host that is still starting to accept the first login (default: don't wait)")
	f.set.BoolVar(&f.login.RequirePins, "require-pins", false, "don't contact nodes whose host key isn't pinned, or whose pin an ssh setting weakens")
	f.set.BoolVar(&f.skipOffline, "skip-offline", false, "skip unreachable hosts, even required ones; with =false, skip none")
}

// addReplace adds the flag of the verbs that refuse another node's machine.
func (f *mapFlags) addReplace() {
	f.set.StringSliceVar(&f.nodes.Replace, "replace", nil, "continue even if a host turns out to be the machine of another `NODE`, for example after you swapped two names; may be repeated")
}

// addNoSecrets adds the flag of the verbs that deal with the secrets of nodes.
func (f *mapFlags) addNoSecrets(usage string) {
	f.set.BoolVar(&f.job.NoSecrets, "no-secrets", false, usage)
}

// addBuild adds the flags of the verbs that build systems.
func (f *mapFlags) addBuild() {
	f.set.BoolVarP(&f.building.Logs, "print-build-logs", "L", false, "show the build logs (as in nix)")
	limitVar(f.set, &f.building.Timeout, "build-timeout", flake.BuildLimit, positive, "time limit for building all systems")
}

// copyFlags say how closures get to the hosts.
type copyFlags struct {
	pipeline.Copy
	compress string
	via      viaFlags
}

func (f *copyFlags) add(flags *pflag.FlagSet) {
	flags.StringVar(&f.compress, "compress", closure.DefaultCompression.String(), "compress uploads with `MODE`: zstd, zstd:LEVEL or none")
	f.via.add(flags)
}

// checkCopy reads the flags of the copy.
func (f *mapFlags) checkCopy() (err error) {
	if f.copy.Compression, err = closure.ParseCompression(f.copy.compress); err != nil {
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
	flags.StringVar(&f.to, "via-cache", "", "push each closure once to the binary cache at `URL` (s3://, https://, http:// or file://) and let the hosts download it; a host that can't use the cache gets the closure from this machine")
	flags.StringVar(&f.from, "via-cache-fetch", "", "the `URL` from which hosts download, if that of --via-cache is a local folder or contains push credentials")
	flags.StringArrayVar(&f.keys, "via-cache-key", nil, "let hosts trust the cache's `PUBLICKEY` for this command only; may be repeated (default: the keys that they already trust)")
	flags.StringVar(&f.push, "via-cache-push", "", "push with `COMMAND` instead of nix copy, such as 'attic push prod'; the system's store path is appended")
}

// check reads the flags. Its errors don't repeat a URL, which may contain a password.
func (f *viaFlags) check() error {
	if f.to == "" {
		given := map[string]bool{"via-cache-fetch": f.from != "", "via-cache-key": len(f.keys) > 0, "via-cache-push": f.push != ""}
		for _, flag := range slices.Sorted(maps.Keys(given)) {
			if given[flag] {
				return usageError{fmt.Errorf("--%s needs --via-cache", flag)}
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
		return usageError{errors.New("--via-cache file://…: hosts can't read this machine's folders; pass a URL that they can read with --via-cache-fetch (the same URL if they all mount the folder)")}
	}
	if f.via.SharesPushPassword() {
		return usageError{errors.New("--via-cache: each host would get the password or token that you push with, and could poison the cache for the others; pass a read-only URL with --via-cache-fetch (or the same URL to accept the risk)")}
	}
	for _, key := range f.keys {
		if _, err := signature.ParsePublicKey(key); err != nil {
			return usageError{fmt.Errorf("--via-cache-key %q: expected NAME:BASE64, as printed by nix key convert-secret-to-public: %w", key, err)}
		}
	}
	return nil
}

// addSwitch adds the flags of the verbs that switch hosts.
func (f *mapFlags) addSwitch() {
	flags := f.set
	f.job.Goal = job.GoalSwitch
	f.addSettings(forSwitching)
	flags.StringVar(&f.reportDir, "report", "", "save the report of this run in `DIR`"+defaultReportDir)
	flags.BoolVar(&f.resultsAsMarkdown, "markdown", false, markdownMeaning)
	flags.BoolVar(&f.noReport, "no-report", false, "don't save a report of this run")
	flags.BoolVar(&f.retry, "retry-failed", false, "select the nodes for which the last run of this command failed, was skipped or was cut off")
	flags.Var(&f.job.Goal, "goal", "how far to go: build, push, dry-activate, test, boot or switch")
	flags.BoolVar(&f.job.NoCheck, "no-check", false, "skip the hosts' pre-switch checks, their switch inhibitors and the check for free disk space")
	flags.BoolVar(&f.job.AcceptDegraded, "accept-degraded", false, "make the new system the boot default even if units have failed")
	flags.BoolVar(&f.job.NoSteps, "no-steps", false, "skip the nodes' steps: all checks, requirements and actions before and after the activation")
	verboseVar(flags, &f.verbose, "show each phase and the hosts' output")
	flags.BoolVar(&f.job.InstallBootloader, "install-bootloader", false, "reinstall the boot loader, even on hosts that are up to date")

	l := &f.job.Limits
	*l = job.DefaultLimits()
	countVar(flags, &l.LockAttempts, "lock-attempts", "", l.LockAttempts, "how many times to try for a host's deploy lock or switch lock")
	limitVar(flags, &l.LockInterval, "lock-interval", l.LockInterval, positive, "how long to wait between attempts to get a lock")
	limitVar(flags, &l.Finalize, "boot-timeout", l.Finalize, positive, "time limit for updating the boot loader")
	limitVar(flags, &l.Reboot, "reboot-timeout", l.Reboot, positive, "how long to wait for a host to come back after a reboot")
	limitVar(flags, &l.ProbeAge, "probe-age", l.ProbeAge, positive, "read a host's state again before the first change if the last reading is older than this")
	limitVar(flags, &l.Reconnect, "reconnect-timeout", l.Reconnect, positive, "how long to keep reconnecting if the connection drops during a copy or, on top of four times --confirm-timeout, during the activation; at most 30s in other phases before it")
	f.addRollout("deploy")
}

// addRollout adds the flags for the pace and the stop rules. action is what the verb does with a node.
func (f *mapFlags) addRollout(action string) {
	flags, p := f.set, &f.pace
	parallelVar(flags, &p.Parallel, action)
	flags.Var(count{&p.Canary, 0}, "canary", "deploy the first `N` nodes that change, and continue only if they all succeed")
	flags.Var(count{&p.Batch, 0}, "batch", "deploy in batches of `N` nodes, and finish each batch before the next")
	limitVar(flags, &p.Pause, "pause", 0, 0, "how long to wait after the canaries and between batches, or else between nodes")
	limitVar(flags, &p.Watch, "watch", 0, 0, "how long to keep watching the activated hosts for failures after the last node")
	flags.Var(&p.MaxFailures, "max-failures", "stop starting nodes after more than this number or percentage have failed (default: no limit)")
	f.addMaxUnavailable()
	flags.Var(&p.Strategy, "strategy", "serial, parallel, or lockstep, in which all nodes finish a phase before any starts the next (default: serial; with --parallel, parallel)")
}

func (f *mapFlags) addMaxUnavailable() {
	f.set.Var(&f.maxUnavailable, "max-unavailable", "change a node only while, with it, at most this many replicas with that tag are unavailable, such as db=1; overrides the map's limit for the tag (repeatable)")
}

func (f *mapFlags) checkSwitch() error {
	if f.noReport && f.reportDir != "" {
		return usageError{errors.New("--report and --no-report can't be used together")}
	}
	if f.resultsAsMarkdown && f.json {
		return usageError{errors.New("--markdown and --json can't be used together")}
	}
	if err := f.checkReboot(); err != nil {
		return err
	}
	if f.asksForTimer() && f.job.Goal != job.GoalTest && f.job.Goal != job.GoalSwitch {
		return usageError{fmt.Errorf("--confirm-timeout can't be used with --goal %s: only test and switch activate anything", f.job.Goal)}
	}
	if f.job.InstallBootloader && !f.job.Goal.Covers(job.GoalBoot) {
		return usageError{fmt.Errorf("--install-bootloader can't be used with --goal %s: only boot and switch update the boot loader", f.job.Goal)}
	}
	if err := f.checkGenerations(f.job.Goal); err != nil {
		return err
	}
	if f.job.Goal == job.GoalBuild {
		p := f.pace
		for _, flag := range []struct {
			name  string
			given bool
		}{{"max-failures", p.MaxFailures.Given}, {"max-unavailable", len(f.maxUnavailable) > 0}, {"canary", p.Canary > 0}, {"batch", p.Batch > 0}, {"pause", p.Pause > 0}, {"watch", p.Watch > 0}, {"strategy", p.Strategy != ""}} {
			if flag.given {
				return usageError{fmt.Errorf("--%s can't be used with --goal build: that goal builds all systems at once and contacts no host", flag.name)}
			}
		}
	}
	if err := f.pace.Contradiction(); err != nil {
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
		return errors.New("expected a duration above zero, such as 30s")
	case value < l.least:
		return fmt.Errorf("must be at least %v", l.least)
	}
	*l.value = value
	return nil
}

func (l limit) String() string { return l.value.String() }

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
		return fmt.Errorf("must be at least %d", c.least)
	}
	*c.value = value
	return nil
}

func (c count) String() string { return strconv.Itoa(*c.value) }

func (count) Type() string { return "int" }
