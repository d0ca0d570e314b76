// Package report has the records of a run. Package screen shows them to people.
//
// Other packages emit records and never print. Each [Record] has exactly one of its fields
// set. A reader may ignore all progress records without missing a result.
package report

import (
	"cmp"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// labels has the words for people where they differ from a purpose, which scripts may depend on.
var labels = map[string]string{"again": "retry", "go back": "roll back", "look": "inspect", "make room": "clean up", "longer": "or wait", "protect": "fix",
	"freeze": "to block all deploys until you lift the freeze"}

// Label says in a word or two what the command is for.
func (c Command) Label() string { return cmp.Or(labels[c.Purpose], c.Purpose) }

// Protocol is the version of the record stream. It grows if a field changes its meaning, but
// not for a new field.
const Protocol = 1

// Record is one line of the event stream.
type Record struct {
	// Run is the first record.
	Run *Run `json:"run,omitempty"`
	// Reach says what the map can do on the deployer.
	Reach *Reach `json:"reach,omitempty"`
	// Plan lists the nodes.
	Plan *Plan `json:"plan,omitempty"`
	// Announce begins a node's turn.
	Announce *Announce `json:"announce,omitempty"`
	// Phase is a finished step of a node or of the whole run.
	Phase *Phase `json:"phase,omitempty"`
	// Progress is a message about a step that is still running.
	Progress *Progress `json:"progress,omitempty"`
	// Result ends the deploy of a node.
	Result *Result `json:"result,omitempty"`
	// LateFailure says that a node has failed after its good result.
	LateFailure *LateFailure `json:"lateFailure,omitempty"`
	// WatchNote adds a note to a node's result.
	WatchNote *WatchNote `json:"watchNote,omitempty"`
	// Status describes a host, for the verb status.
	Status *Status `json:"status,omitempty"`
	// Generations are those of a host, for the verb generations.
	Generations *Profiles `json:"generations,omitempty"`
	// History has the changes of the fleet, for history --hosts.
	History *FleetHistory `json:"history,omitempty"`
	// Facts are those of a host, for the verb facts.
	Facts *Facts `json:"facts,omitempty"`
	// Output is what a command printed, for the verb exec.
	Output *Output `json:"output,omitempty"`
	// Exec is the last record of a node, for the verb exec.
	Exec *Exec `json:"exec,omitempty"`
	// Collected is what the verb gc has freed on a host, or would free.
	Collected *Collected `json:"collected,omitempty"`
	// Frozen is what the verb freeze has done on a host.
	Frozen *Frozen `json:"frozen,omitempty"`
	// Planned is what an apply would do to a node, for the verb plan.
	Planned *Planned `json:"planned,omitempty"`
	// DryRun is the answer of build --dry-run.
	DryRun *DryRun `json:"dryRun,omitempty"`
	// Summary is the last record.
	Summary *Summary `json:"summary,omitempty"`
}

// Run describes the run.
type Run struct {
	Protocol int       `json:"protocol"`
	Version  string    `json:"version"`
	Time     time.Time `json:"time"`
	// Source is the flake reference of the node map or, without a flake, the environment
	// variable that has the nodes.
	Source string `json:"source"`
	// Goal is how far an apply or a rollback goes: build, push, dry-activate, test, boot or
	// switch; secrets for that verb, and empty for others.
	Goal string `json:"goal,omitempty"`
}

// Plan lists the nodes of the run, in deploy order.
type Plan struct {
	Nodes []string `json:"nodes"`
	// Notes are remarks about the map, such as where its order comes from.
	Notes []string `json:"notes,omitempty"`
}

// Announce says that a node's turn has come.
type Announce struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	// Index counts from 1 to Total, in list order.
	Index int `json:"index"`
	Total int `json:"total"`
	// ID is the name under which the host knows this deploy.
	ID string `json:"id,omitempty"`
	// Host and User are those of the connection.
	Host string `json:"host"`
	User string `json:"user"`
	// Elevate is how the user becomes root, such as "doas -u ops sudo"; empty without an elevation.
	Elevate  string `json:"elevate,omitempty"`
	Toplevel string `json:"toplevel"`
	// Profiles names those beside the NixOS system.
	Profiles []string `json:"profiles,omitempty"`
	// Rollback is set if the host returns to an earlier generation; Toplevel is then empty.
	Rollback bool `json:"rollback,omitempty"`
	// Stays is set if a rollback already knows that it leaves this host alone.
	Stays bool `json:"-"`
	// Combined is set if Toplevel is the combined system of all nodes.
	Combined bool `json:"combined,omitempty"`
	// Failed is set if the node has failed already, as in its build. Its host is not contacted.
	Failed bool `json:"failed,omitempty"`
}

// PhaseName names a step of the deploy.
type PhaseName string

const (
	Evaluate    PhaseName = "evaluate"
	Build       PhaseName = "build"
	Connect     PhaseName = "connect"
	Probe       PhaseName = "probe"
	Copy        PhaseName = "copy"
	DryActivate PhaseName = "dry-activate"
	// Wait waits for another deploy of the host, and probes it anew.
	Wait PhaseName = "wait"
	// Checks reads what the steps depend on, Before and After take one step, Review judges the host after the last
	// one, and Undo reverts one.
	Checks PhaseName = "checks"
	Before PhaseName = "before"
	After  PhaseName = "after"
	Review PhaseName = "review"
	Undo   PhaseName = "undo"
	// Secrets places the node's secrets, and Restart restarts the units that use changed ones.
	Secrets  PhaseName = "secrets"
	Restart  PhaseName = "restart"
	Switch   PhaseName = "switch"
	Finalize PhaseName = "finalize"
	// ProfilePhase activates a profile beside the NixOS system.
	ProfilePhase PhaseName = "profile"
	Reboot       PhaseName = "reboot"
	// Specialise activates a specialisation after a reboot, and Tidy removes old generations or the files of an earlier trial boot.
	Specialise PhaseName = "specialise"
	Tidy       PhaseName = "tidy"
	// Pause is a phase of the whole run, between nodes.
	Pause PhaseName = "pause"
	// Watch is a phase of the whole run, which reads activated hosts again.
	Watch PhaseName = "watch"
)

// Phase says how a step ended.
type Phase struct {
	Time time.Time `json:"time"`
	// Node is empty for a step of the whole run.
	Node string    `json:"node,omitempty"`
	Name PhaseName `json:"name"`
	// Step is the name of the step of the node map, in the phases before, after and undo.
	Step string `json:"step,omitempty"`
	OK   bool   `json:"ok"`
	// Seconds is how long it took.
	Seconds float64 `json:"seconds"`
	// Address is the one that answered last, if the node has several.
	Address string `json:"address,omitempty"`
	// Detail is its result, or why it failed.
	Detail string `json:"detail,omitempty"`
	// Output is the end of what the command of a step printed. In a kept report, other phases have the end of what the
	// host printed.
	Output string `json:"output,omitempty"`
	// Notes are remarks that did not change the result.
	Notes []string `json:"notes,omitempty"`
	// Cache says how an evaluation used the cache: "hit" if it was cached, "miss" if not, or
	// "off: " and the reason.
	Cache string `json:"cache,omitempty"`
	// Generation is the one that a rollback goes to, in the record of its probe.
	Generation int `json:"generation,omitempty"`
	// Copied counts what a copy phase sent, if it sent anything.
	Copied *Copied `json:"copied,omitempty"`
}

// Copied counts a copy.
type Copied struct {
	// By is the last way in which paths got to the host: "host's caches", "direct" (from the deployer), "via cache"
	// (the operator's), "nix copy", "build host" (straight from there) or "relay" (from there through the deployer).
	// Older reports also have "cache", for paths from the deployer.
	By string `json:"by"`
	// Why is the reason for using nix copy or a relay; else empty.
	Why string `json:"why,omitempty"`
	// Paths is the number of paths in the closure, Missing how many of them the host lacked.
	// FromHere and FromCaches say how many of those came from where; nix copy doesn't report it.
	Paths      int `json:"paths"`
	Missing    int `json:"missing"`
	FromHere   int `json:"fromHere"`
	FromCaches int `json:"fromCaches"`
	// MissingBytes is the unpacked size of the missing paths, NarBytes that of the paths that
	// the deployer sent, and WireBytes how many bytes it sent for them.
	MissingBytes int64 `json:"missingBytes"`
	NarBytes     int64 `json:"narBytes"`
	WireBytes    int64 `json:"wireBytes"`
	// BuildHost names the build host, if there is one. FromBuildHost paths came straight from there;
	// relayed ones count as FromHere.
	BuildHost     string `json:"buildHost,omitempty"`
	FromBuildHost int    `json:"fromBuildHost,omitempty"`
	// Patches is present if the copy considered patches. The counts above include them.
	Patches *Patches `json:"patches,omitempty"`
	// Tries is how often the copy was started.
	Tries int `json:"tries"`
}

// Patches counts the paths that travel as patches against a host's old paths.
type Patches struct {
	// Paths is their number and NarBytes their unpacked size. The patches have Bytes, instead of the
	// WholeBytes that the paths have when they are compressed alone.
	Paths      int   `json:"paths"`
	NarBytes   int64 `json:"narBytes"`
	Bytes      int64 `json:"bytes"`
	WholeBytes int64 `json:"wholeBytes"`
	// LinkRate is how many bytes a second reached the host, if that was measured.
	LinkRate int64 `json:"linkRate,omitempty"`
	// Whole counts the other missing paths, by the reason why they go whole.
	Whole map[string]int `json:"whole,omitempty"`
}

// Progress is a line of output of a program or the host, or says what the run waits for.
type Progress struct {
	Time  time.Time `json:"time"`
	Node  string    `json:"node,omitempty"`
	Phase PhaseName `json:"phase"`
	Text  string    `json:"text"`
	// FromHost is set for lines that the host printed.
	FromHost bool `json:"fromHost,omitempty"`
	// FromStep is set for lines that the command of a step printed on the deployer.
	FromStep bool `json:"fromStep,omitempty"`
	// Begins is set when a phase begins. Text is then the name of its step, the hosts of a watch, or empty.
	Begins bool `json:"begins,omitempty"`
	// Meter is set if Text says how far the phase is, so that the next such text replaces it.
	Meter bool `json:"meter,omitempty"`
	// Warning is set if Text must be seen at once, also with --no-progress.
	Warning bool `json:"warning,omitempty"`
	// Transient is set if Text only says what is happening now. The live view shows it, but leaves no line behind.
	Transient bool `json:"transient,omitempty"`
	// RollbackAt is about when the host rolls back unless a login confirms the new system. Text is then empty. A time
	// that has passed ends the countdown.
	RollbackAt time.Time `json:"rollbackAt,omitzero"`
	// Verdict is set when a node has ended whose result waits for those of earlier nodes. Text is then
	// its reason, and Phase is empty.
	Verdict verdict.Verdict `json:"verdict,omitempty"`
	// Builds has the details of a build for the live view.
	Builds *building.Status `json:"-"`
	// Done and Total count the systems of an evaluation that takes a while.
	Done  int `json:"done,omitempty"`
	Total int `json:"total,omitempty"`
}

// Result is the outcome of one node.
type Result struct {
	Time    time.Time       `json:"time"`
	Node    string          `json:"node"`
	Verdict verdict.Verdict `json:"verdict"`
	Class   verdict.Class   `json:"class"`
	// HostChanged, Meaning and Next explain the verdict. HostChanged is "maybe" instead of "no" if a step is not undone,
	// or a new secret stays.
	HostChanged verdict.Changed `json:"hostChanged"`
	Meaning     string          `json:"meaning"`
	Next        string          `json:"next,omitempty"`
	// Commands are what to run next, in order.
	Commands []Command `json:"commands,omitempty"`
	// Reason says what deploy-ssh saw.
	Reason message.Text  `json:"reason,omitempty"`
	Notes  message.Notes `json:"notes,omitempty"`
	// Parts says which words of the reason and the notes are quoted. Only JSON has it.
	Parts *Parts `json:"parts,omitempty"`
	// Messages has those parts of the reason and the notes that are of a known kind, with quoted logs apart from our own words.
	Messages message.List `json:"messages,omitempty"`
	// Toplevel is the new system; empty if it did not evaluate.
	Toplevel string `json:"toplevel,omitempty"`
	// Built has the store paths of the system and the profiles, if the goal was build and it succeeded.
	Built []string `json:"built,omitempty"`
	// Combined is set if Toplevel is the combined system of all nodes.
	Combined bool `json:"combined,omitempty"`
	// Revision is the commit of the flake that was deployed, with "-dirty" if files differed; empty without one.
	Revision string `json:"revision,omitempty"`
	// From and To are the systems of the host before and after; nil if unknown.
	From *host.Systems `json:"from,omitempty"`
	To   *host.Systems `json:"to,omitempty"`
	// Only names the selected profiles, with "system", if the run has left out others of the node.
	Only []string `json:"only,omitempty"`
	// Profiles are those beside the NixOS system, in order.
	Profiles []ProfileResult `json:"profiles,omitempty"`
	// Log is the file on the deployer with all that the host and the steps printed; empty without one.
	Log string `json:"log,omitempty"`
	// Steps are the steps of the node map that the run has dealt with, in order.
	Steps []steps.Taken `json:"steps,omitempty"`
	// Rollback is set if the run was a rollback.
	Rollback bool `json:"rollback,omitempty"`
	// Changes is what a successful deploy did to units and secrets; nil if it did nothing to them.
	Changes *Changes `json:"changes,omitempty"`
	// Stale are the running services that still use an old secret, file or unit.
	Stale host.Stale `json:"stale,omitempty"`
	// ClosedPorts are the TCP ports that listened before the switch, and didn't after it.
	ClosedPorts []host.ClosedPort `json:"closedPorts,omitempty"`
	// Dangers are those that deploy-ssh saw in the new system before it activated anything.
	Dangers []danger.Danger `json:"dangers,omitempty"`
	// Losses are the dangers that would refuse a rollback of this deploy, as far as it has looked for them.
	Losses []danger.Danger `json:"-"`
	// Upgrades are those that the host runs now because of this deploy, if it has compared the systems.
	Upgrades []upgrade.Upgrade `json:"upgrades,omitempty"`
	// Watched says that the host remembers the watch after this result as unfinished, until the run has ended it.
	Watched bool `json:"watched,omitempty"`
	// Rebooted says that the host was seen in another boot at the end than at its probe.
	Rebooted bool `json:"rebooted,omitempty"`
	// RemovedGenerations are the numbers of the old generations that the run has removed.
	RemovedGenerations []int `json:"removedGenerations,omitempty"`
	// Seconds is how long its phases took together, including those before its turn.
	Seconds float64 `json:"seconds"`
}

// Command is a command line that helps after a result.
type Command struct {
	// Purpose says in a word or two what it is for, such as "look" or "go back".
	Purpose string `json:"purpose"`
	// Line can be pasted into a shell on the deployer.
	Line string `json:"line"`
}

// Status compares a host with its system in the flake.
type Status struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	// Verdict says why the host did not answer; empty if it did.
	Verdict verdict.Verdict `json:"verdict,omitempty"`
	Reason  string          `json:"reason,omitempty"`
	// Wanted is the node's toplevel; empty if it was not evaluated.
	Wanted string `json:"wanted,omitempty"`
	// WantedSpecialisation is the specialisation of it that should run; empty for the base system.
	WantedSpecialisation string `json:"wantedSpecialisation,omitempty"`
	// Condition is the worst one among the findings: "fine", "unchecked", "needs-reboot", "drifted", "outdated", "restarting", "deploying" or "broken". It is
	// empty if the host did not answer. The exit code follows Drift, not this.
	Condition Condition `json:"condition,omitempty"`
	// Findings are what people should know about the host, the worst first.
	Findings []Finding `json:"findings,omitempty"`
	// Next and Commands say what to do about a host that is broken, differs from the flake, or did not answer.
	Next     string    `json:"next,omitempty"`
	Commands []Command `json:"commands,omitempty"`
	// WantedProfiles are the packages of the profiles beside it, if they were evaluated.
	WantedProfiles []WantedProfile `json:"wantedProfiles,omitempty"`
	// Drift lists how the host differs from what is wanted: first its system, then what belongs beside it.
	Drift []string `json:"drift"`
	// LeftOut names what --untrusted has left out. The record then speaks only of the system.
	LeftOut []string `json:"leftOut,omitempty"`
	// SecretsUnread says that the node's secrets, and the files that contain them, were not compared, because the deployer could not read a secret.
	SecretsUnread bool `json:"secretsUnread,omitempty"`
	// Beside compares what belongs beside the system: the checks and files of steps, and secrets.
	Beside []drift.Part `json:"beside,omitempty"`
	host.Host
	// BrokenUnits are the failed units that make the host broken.
	BrokenUnits []string `json:"-"`
	// Runs are the earlier deploys that the host has recorded since its boot, each
	// "ID NAME: how it ended".
	Runs []string `json:"runs"`
	// LastRun is the last of these; nil without any.
	LastRun *host.Run `json:"lastRun,omitempty"`
	// Notes are remarks about the connection.
	Notes   []string `json:"notes,omitempty"`
	Seconds float64  `json:"seconds"`
}

// Summary closes a run.
type Summary struct {
	Time        time.Time `json:"time"`
	ExitCode    int       `json:"exitCode"`
	Interrupted bool      `json:"interrupted,omitempty"`
	// Failed names the nodes that have not succeeded, in list order.
	Failed []string `json:"failed"`
	// FailedBy has the same nodes by verdict, if they have one.
	FailedBy []Group `json:"failedBy,omitempty"`
	// Skipped names the nodes whose hosts are offline and may be so. They are not among the failed ones.
	Skipped []string `json:"skipped,omitempty"`
	Seconds float64  `json:"seconds"`
	// CachedCommit says that the run took a remote flake from Nix's cache, and could not check it for a newer commit.
	CachedCommit bool `json:"cachedCommit,omitempty"`
	// Undo is offered after a rollout that has failed and left hosts changed, and after a rollback of only its retry.
	Undo *UndoOffer `json:"undo,omitempty"`
}

// Handler receives the records of a run, one at a time and in order.
type Handler interface {
	Handle(Record) error
}
