package pipeline

import (
	"context"
	"path/filepath"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/history"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
)

// Verb is what a run does with its nodes.
type Verb string

// The verbs that reach hosts.
const (
	Apply    Verb = "apply"
	Plan     Verb = "plan"
	Rollback Verb = "rollback"
	Secrets  Verb = "secrets"
	Status   Verb = "status"
	Exec     Verb = "exec"
	Facts    Verb = "facts"
	Diff     Verb = "diff"
	GC       Verb = "gc"
)

// Check is the verb that validates a map without reaching a host.
const Check Verb = "check"

// OnlyReads reports whether the verb never changes a host.
func (v Verb) OnlyReads() bool {
	return v == Plan || v == Status || v == Facts || v == Diff || v == Check
}

// Options are what a command asks for. A pointer is nil where the operator has said nothing.
type Options struct {
	Deployer
	Output
	Verb Verb

	// Ref leads to the map; it is empty if the nodes come from the environment. NixArgs are the operator's own for Nix.
	Ref     string
	NixArgs []string
	// Resolved is shared by all attempts of a command, so that they use the same commit of a remote flake.
	Resolved flake.Resolutions
	// NeedsNewest has any verb wait for the server of a remote flake as long as a deploy does.
	NeedsNewest bool
	// EvalArgs are further arguments for an evaluation, and NixOptions settings for builds, too.
	EvalArgs   []string
	NixOptions [][2]string
	// SettingsOnly evaluates no system.
	SettingsOnly, Combined, Untrusted bool
	Impure, ShowTrace, NoEvalCache    bool
	EvalTimeout                       time.Duration
	EvalProcesses                     int // 0 for as many as fit
	// Profiles asks for all settings of profiles also in a run that evaluates no system. Listing asks for all nodes there are.
	Profiles, Listing bool
	// OnlyMaps refuses the attribute of a file if it is a single NixOS configuration.
	OnlyMaps bool
	// StorePaths are systems that need no evaluation, as NAME=PATH.
	StorePaths []string
	// PlanFile decides the map, the nodes and their systems.
	PlanFile *PlanFile
	// PlannedFingerprint, if not nil, is the [Fingerprint.Whole] that the node must still have.
	PlannedFingerprint *string
	// Accept, if not nil, may refuse a flake's map.
	Accept func(nodemap.Map) error
	// AskFirst, if not nil, is called when the map wants a run to be confirmed. It fails if nobody can be asked.
	AskFirst func() error
	// ShowsPlan, if not nil, reports whether the run shows its plan before it deploys. That is known after AskFirst.
	ShowsPlan func() bool
	// Interactive says that a person has typed the command.
	Interactive bool
	// ConfirmMachine, if not nil, decides whether ThisMachine may be taken for a node that nothing ties to it. doubt says
	// why it may be another machine.
	ConfirmMachine func(ctx context.Context, node, doubt string) error
	// MapAndNode, if not nil, decides about a run that would change all hosts of a map such as .#web, when the flake's
	// default map has a node of that name.
	MapAndNode func(node string) error

	Include, Exclude []nodemap.Selector
	// ChangesHosts needs Include or All where a flake has no node map, or where its map says so.
	ChangesHosts, All bool
	// ThisMachine selects the node of the machine that we run on, and reaches it without ssh.
	ThisMachine bool
	SkipOffline *bool
	// NeedsNodes is the name of a verb that needs Include or All with any map; empty for the other verbs.
	NeedsNodes string
	// History has the kept runs of the map. Retry selects the nodes for which the runs in ReportDir leave such a run to do.
	History   History
	Retry     *history.Head
	ReportDir string
	// Replace are the nodes whose machines other nodes may take.
	Replace []string

	SSH         SSHOptions
	TargetHost  *string
	RequirePins bool
	// Elevate, if not nil, replaces the elevation of the selected nodes. ElevateFlag is the flag that has set it.
	Elevate     nodemap.Elevation
	ElevateFlag string
	// BecomesRoot reads the passwords for that. Passwords gives those that have no source in the map.
	BecomesRoot bool
	Passwords   vault.Operator
	// AskPassword, if not nil, asks for a password that ThisMachine turns out to need.
	AskPassword func(ctx context.Context, question string) (redact.Secret, error)

	NoBuild, BuildLogs, BuildHostRelay bool
	BuildTimeout                       time.Duration
	// ForPlanFile says that a plan is saved, so all of its systems must be built.
	ForPlanFile bool
	// KeepResult is the directory for links to the built systems; empty for none.
	KeepResult  string
	Compression binarycache.Compression
	CopyTimeout time.Duration // 0 for the default
	ViaCache    *closure.Via

	Goal job.Goal
	// Overrides win over the values of each node.
	Overrides nodemap.Deploy
	// Rollout is completed by the map's, but for the flags that RolloutGiven names.
	Rollout      rollout.Policy
	RolloutGiven []string
	Limits       job.Limits
	// Generation is where a rollback goes; 0 for the one before.
	Generation int
	// Undo is the run that rollback --run undoes, and Started when the command began.
	// A run without a report here has only its name, or none after a bare --run.
	Undo    *history.Run
	Started time.Time
	// UndoesLast says that --run has no value.
	UndoesLast bool
	// OnlyNode names the node at TargetHost of a run that has no map; empty for other runs.
	OnlyNode string
	// TakeOver has a rollback take hosts from the deploys that hold them.
	TakeOver bool
	// These mean what they do in [job.Options].
	ActivateFirst, InstallBootloader, AcceptDegraded bool
	NoCheck, NoSteps, NoSecrets, Force               bool
	Call                                             advice.Call
}

// SSHOptions are those of every connection. ssh counts in whole seconds.
type SSHOptions struct {
	// Config is the operator's client configuration. Once the map is loaded it is the path that counts, or empty for none.
	Config                                                  string
	HostKeyCheck                                            ssh.HostKeyCheck
	ConnectTimeout, LoginTimeout, Keepalive, CommandTimeout time.Duration
	// WaitForHost is how long to keep trying the first login to a host.
	WaitForHost time.Duration
}

// Output is how a run reaches the operator.
type Output struct {
	Emit func(report.Record)
	// Say writes a message that is no record.
	Say func(format string, args ...any)
	// Pause leaves the terminal to whoever asks for a password.
	Pause func() (resume func())
	// Banner shows what a host says to a login that waits. Trace, which may be nil, shows ssh's log and the scripts.
	Banner func(node, text string)
	Trace  func(node, source, text string)
	// DescribeUses is set if the verb's answer says what the map can do on this machine, so that no record has to.
	DescribeUses func([]SharedUse) string
	// Origin, if not nil, learns who deploys which revision, before the first host is contacted.
	Origin func(history.Origin)
	// Stopped, if not nil, learns how each node stands if a deploy ends early, as after Ctrl-C, and some have failed by then.
	Stopped func([]report.Planned)
	// Redactor learns each secret that the run reads.
	Redactor *Redactor
}

// UsageError is a mistake in the options.
type UsageError struct{ error }

func (e UsageError) Unwrap() error { return e.error }

// Deployer is this machine as the operator's shell has it. An empty Dir is the process's own.
type Deployer child.Local

// Getenv returns the value of a variable.
func (d Deployer) Getenv(name string) string { return settings.Value(name, child.Getenv(d.Env, name)) }

// Local runs programs.
func (d Deployer) Local() child.Local { return child.Local(d) }

// Path makes a path on the command line independent of the process's working directory.
func (d Deployer) Path(name string) string {
	if filepath.IsAbs(name) || d.Dir == "" {
		return name
	}
	return filepath.Join(d.Dir, name)
}
