package pipeline

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// Request is what a command asks for. The pipeline never writes to it: what a stage finds out goes into [Loaded] or
// [Pipeline]. A pointer is nil where the user has said nothing.
type Request struct {
	Deployer
	Verb   Verb
	Source Source
	Select Selection
	Login  Login
	Build  Build
	Copy   Copy
	// Job has the flags that apply to each node. [Pipeline.newFleet] adds what the stages have found.
	Job  job.Options
	Pace Pace
	Back Back
	Past Past
	Ask  Prompts
	Out  Output
}

// Source says where the node map comes from, and how Nix evaluates it.
type Source struct {
	// Ref leads to the map. It is empty if the nodes come from the environment, or if the run has only OnlyNode.
	Ref string
	// OnlyNode names the node at [Selection.TargetHost] in a run without a map.
	OnlyNode string
	// Plan decides the map, the nodes and their systems; see [Request.forPlan].
	Plan *PlanFile
	// Fingerprint is the [Fingerprint.Whole] that the node must still have.
	Fingerprint *string
	// NixArgs are the user's arguments after --, and EvalArgs those that our flags add. NixOptions also apply to builds.
	NixArgs, EvalArgs []string
	NixOptions        [][2]string
	// Resolved is shared by all attempts of a command, so that they use the same commit of a remote flake.
	Resolved flake.Resolutions
	// NoSystems skips the systems of a verb that would evaluate them.
	NoSystems                                           bool
	Combined, Untrusted, Impure, ShowTrace, NoEvalCache bool
	Timeout                                             time.Duration
	Processes                                           int // 0 for as many as fit
}

// Selection says which nodes a run is about.
type Selection struct {
	Include, Exclude []nodemap.Selector
	// ForChange requires Include or All where a flake has no node map, or where its map says so.
	ForChange, All bool
	// NeedsNodes is the name of a verb that requires Include or All with any map.
	NeedsNodes string
	// ThisMachine selects the node of the machine that we run on, and reaches it without ssh.
	ThisMachine bool
	TargetHost  *string
	SkipOffline *bool
	// StorePaths are systems that need no evaluation, as NAME=PATH.
	StorePaths []string
	// Replace are the nodes whose machines other nodes may take.
	Replace []string
	// Retry selects the nodes on which earlier runs like this one have failed.
	Retry *history.Head
	// Undo is the run that rollback --run undoes, and UndoesLast says that the flag has no value. A run without a report
	// on this machine has at most its name.
	Undo       *history.Run
	UndoesLast bool
}

// Login says how to log in to hosts and become root there.
type Login struct {
	SSH         SSHOptions
	RequirePins bool
	// Elevate replaces the elevation of the selected nodes. ElevateFlag is the flag that has set it.
	Elevate     nodemap.Elevation
	ElevateFlag string
	// SudoByDefault gives sudo to the nodes that have no elevation, and need one.
	SudoByDefault bool
	// Passwords gives those that have no source in the map. A run WithoutRoot reads none.
	Passwords   vault.Operator
	WithoutRoot bool
}

// Build says how to build the systems.
type Build struct {
	Skip, Logs bool
	// Relay copies from build hosts through this machine.
	Relay   bool
	Timeout time.Duration
	// ForPlanFile says that a plan is saved, so all of its systems must be built.
	ForPlanFile bool
	// KeepResult is the directory for links to the built systems; empty for none.
	KeepResult string
}

// Copy says how closures get to the hosts.
type Copy struct {
	Compression closure.Compression
	Timeout     time.Duration // 0 for the default
	Via         *closure.Via
}

// Pace has the flags of the rollout. The map's values fill in for those that Given doesn't name.
type Pace struct {
	rollout.Policy
	MaxUnavailable rollout.Budget
	Given          []string
}

// Back has the flags of a rollback.
type Back struct {
	// Generation is the target; 0 for the last good one.
	Generation int
	// Commit, if not empty, is the target instead: a hash, or any revision of the checkout.
	Commit string
	// Freezes freezes the hosts first, with Reason.
	Freezes bool
	Reason  string
	// TakeOver takes the lock from a deploy that is in progress.
	TakeOver bool
}

// Past has the earlier runs of the map, and when this one began.
type Past struct {
	History   History
	ReportDir string
	Started   time.Time
}

// Prompts let the command line decide, or ask the user. Any function may be nil.
type Prompts struct {
	// Accept may refuse a flake's map.
	Accept func(nodemap.Map) error
	// First is called when the map wants a run to be confirmed. It fails if nobody can be asked.
	First func() error
	// ShowsPlan reports whether the run shows its plan before it deploys. That is known after First.
	ShowsPlan func() bool
	// ConfirmMachine decides whether this machine may be taken for a node that nothing ties to it. doubt says why it may
	// be another machine.
	ConfirmMachine func(ctx context.Context, node, doubt string) error
	// MapAndNode decides about a run that would change all hosts of a map such as .#web, when the flake's default map
	// has a node of that name.
	MapAndNode func(node string) error
	// Password asks for a password that this machine turns out to need.
	Password func(ctx context.Context, question string) (redact.Secret, error)
}

// SSHOptions are those of every connection. ssh counts in whole seconds.
type SSHOptions struct {
	// Config is the client configuration of --ssh-config.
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
	// Call is how suggested commands repeat this one.
	Call advice.Call
}

// Silent is the output of a look at a map on the side.
func Silent() Output {
	return Output{Emit: func(report.Record) {}, Say: func(string, ...any) {}, DescribeUses: func([]SharedUse) string { return "" }}
}

// UsageError is a mistake in the options.
type UsageError struct{ error }

func (e UsageError) Unwrap() error { return e.error }

// Deployer is this machine as the operator's shell has it. An empty Dir is the process's own.
type Deployer child.Local

// Getenv returns the value of a variable.
func (d Deployer) Getenv(name string) string { return settings.Value(name, child.Getenv(d.Env, name)) }

// InCI reports whether the command is part of a CI job.
func (d Deployer) InCI() bool { return !slices.Contains([]string{"", "false", "0"}, d.Getenv("CI")) }

// Local runs programs.
func (d Deployer) Local() child.Local { return child.Local(d) }

// Path makes a path on the command line independent of the process's working directory.
func (d Deployer) Path(name string) string {
	if filepath.IsAbs(name) || d.Dir == "" {
		return name
	}
	return filepath.Join(d.Dir, name)
}
