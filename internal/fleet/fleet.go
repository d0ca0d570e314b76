package fleet

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/action"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/question"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Fleet is how a verb treats the nodes of a map.
type Fleet struct {
	// Identities say how to connect to each node, by name. All were checked before the first
	// connection. A node that didn't evaluate has none.
	Identities map[string]*ssh.Identity
	// Open connects to a node by another way than SSH; nil means SSH.
	Open func(context.Context, nodemap.Node) (remote.Connection, error)
	// RequirePins refuses nodes without a pinned host key, or whose pin a setting weakens.
	RequirePins bool
	// Copier copies closures to the hosts.
	Copier closure.Engine
	// BuildThere is how hosts build their own systems, see [nodemap.Node.BuildsOnHost]; nil means
	// that no host builds.
	BuildThere *closure.Build
	Limits     Limits
	// Goal is how far to go; empty means [GoalSwitch].
	Goal Goal
	// ActivateFirst activates the system even on hosts that get every system by a reboot.
	ActivateFirst bool
	// Deploy has the values of the flags, which win over those of each node.
	Deploy nodemap.Deploy
	// InstallBootloader installs the boot loader itself anew, also on a host that is as wanted.
	InstallBootloader bool
	// NoCheck skips the hosts' pre-switch checks and inhibitors.
	NoCheck bool
	// AcceptDegraded makes the boot entry even if units have failed.
	AcceptDegraded bool
	// Local is the deployer with the operator's environment, for steps that run there.
	Local child.Local
	// Vault has the secrets of the nodes.
	Vault *vault.Vault
	// NoSteps leaves the nodes' steps out.
	NoSteps bool
	// Force takes steps that can act although their checks hold, and writes files anew that are as wanted.
	Force bool
	// NoSecrets leaves the secrets on the hosts as they are.
	NoSecrets bool
	// Rollback, if not nil, takes hosts to an earlier generation of their own instead of to their
	// node's toplevel.
	Rollback *Rollback
	// Source is what hosts remember of this run, and what the guard compares; nil for neither.
	Source *Source
	// Owners, if not nil, refuses a host that is another node's machine.
	Owners *Owners
	// Planned, if not nil, is the applied plan, by node. A host that has changed since it was made
	// is left alone.
	Planned map[string]report.Planned
	// Outdated says why the plan no longer counts for a node, by its name. Its host is not contacted.
	Outdated map[string]string
	// Offline is what [Fleet.FindOffline] has found; nil if nobody has looked yet.
	Offline Offline
	// Rollout says how many nodes go at once, and when no more start.
	Rollout rollout.Policy
	// Call is how the program was called, for the commands that results suggest.
	Call advice.Call
	// Emit receives the records, one at a time and in order.
	Emit func(report.Record)

	// elsewhere has the systems of build hosts, by node; see [Fleet.BuildOn].
	elsewhere map[string]*builtElsewhere

	// copy, if not nil, copies a closure to a node's host in place of Copier. Tests set it.
	copy func(ctx context.Context, node string, h closure.Host, job closure.Job) (closure.Sent, error)
	// ask, act and place, if not nil, take the place of packages question, action and placement. Tests set them.
	ask      func(question.Asker) asker
	act      func(action.Actor) actor
	place    func(nodemap.Node, *placement.Set) placer
	machines machines
	emitting sync.Mutex   // held while Emit works
	changed  atomic.Int64 // how many hosts the run has written to and is done with
	acted    atomic.Int64 // grows when a step of any node begins or ends to act
}

// Run deploys the nodes in order: one at a time, or as [Fleet.Rollout] says. It connects to hosts,
// probes them and copies closures before their turn; the records of that come in their turn.
//
// A node that fails does not stop the later ones, unless a rule of the rollout does. When ctx ends,
// no further node starts. buildErrors has the nodes that did not build. There is one result for each
// node, in order.
func (f *Fleet) Run(ctx context.Context, nodes []nodemap.Node, buildErrors map[string]error) []report.Result {
	return f.Start(ctx, nodes).Deploy(ctx, buildErrors)
}

// deployment prepares the deploy of the node at this position of the list.
func (f *Fleet) deployment(ctx context.Context, position int, node nodemap.Node) *deployment {
	d := &deployment{runID: activate.NewID(time.Now()), supply: newSupply()}
	secrets, unknown := f.secretsOf(node)
	ask := secrets.Ask()
	if f.Rollback != nil {
		ask = "" // it places secrets only after a reboot
	}
	d.prepare(ctx, f, position, node, reading(ask+f.question(node)))
	d.takeSecrets(secrets)
	d.requires = func() (err error) {
		if unknown == nil && f.bringsSystems() && !d.buildsOnHost() {
			d.wanted, err = d.inspect()
		}
		return cmp.Or(unknown, err)
	}
	if d.hasSteps() {
		d.asks = d.readSteps
		d.stepping.seen, d.stepping.read = map[string]steps.Seen{}, map[string]moment{}
	}
	d.phases = phasesOf(d)
	return d
}

// register makes all nodes of a run known to each other, as candidates for the same machine.
func (f *Fleet) register(nodes []nodemap.Node) {
	f.machines.nodes = nil
	for i, node := range nodes {
		f.machines.nodes = append(f.machines.nodes, candidateOf(&node, i, f.Identities[node.Name]))
	}
}

// decided is how a node ends without being contacted; nil if it has to be.
func (f *Fleet) decided(node nodemap.Node, unbuilt error) *verdict.Decision {
	switch e := f.elsewhere[node.Name]; {
	case node.EvalError != "":
		return &verdict.Decision{Verdict: verdict.EvalFailed, Reason: node.EvalError}
	case node.Refusal(f.bringsSystems()) != "" && (f.Goal != GoalBuild || node.Toplevel.IsZero()):
		return &verdict.Decision{Verdict: verdict.Refused, Reason: node.Refusal(f.bringsSystems()), Cause: cause.Cause{Kind: cause.Unhonoured}}
	case unbuilt != nil:
		return &verdict.Decision{Verdict: verdict.BuildFailed, Reason: unbuilt.Error()}
	case f.Offline[node.Name] != "":
		return &verdict.Decision{Verdict: verdict.Skipped, Reason: f.Offline[node.Name]}
	case f.Planned[node.Name].Verdict == verdict.Skipped:
		return &verdict.Decision{Verdict: verdict.Skipped, Reason: "the host was offline when the plan was made; make a new plan for it"}
	case e != nil && e.err != nil:
		return &verdict.Decision{Verdict: verdict.BuildFailed, Reason: e.err.Error(), Cause: cause.Of(e.err), Notes: []string{"its build host is " + e.on.Name}}
	case e != nil && f.Goal == GoalBuild:
		return &verdict.Decision{Verdict: verdict.Staged, Reason: "built on " + e.on.Name}
	case f.Outdated[node.Name] != "":
		return &verdict.Decision{Verdict: verdict.Stale, Reason: f.Outdated[node.Name]}
	case f.Goal == GoalBuild:
		return &verdict.Decision{Verdict: verdict.Staged, Reason: "built"}
	}
	return nil
}

// bringsSystems reports whether the run takes the nodes' systems from the map.
func (f *Fleet) bringsSystems() bool { return f.Rollback == nil && f.Goal != GoalSecrets }

// takenAddress refuses a node that has the address of an earlier one if several go at once: chance
// would decide which of them gets the machine. One at a time, the first of the list has it.
// contacted has the nodes that are contacted, by the first node of the list with their address.
func (f *Fleet) takenAddress(node nodemap.Node, contacted map[string]string) *verdict.Decision {
	address := node.Name
	if id := f.Identities[node.Name]; id != nil && id.SameAddressAs != "" {
		address = id.SameAddressAs
	}
	if other := contacted[address]; other != "" && f.Rollout.Chosen() == rollout.Parallel {
		return &verdict.Decision{Verdict: verdict.WrongHost, Reason: fmt.Sprintf("it has the address of node %s, which comes before it in the list", other)}
	}
	contacted[address] = node.Name
	return nil
}

func (f *Fleet) oneByOne() bool { return f.Rollout.Chosen() == rollout.Serial }

func (f *Fleet) emit(r report.Record) {
	f.emitting.Lock()
	defer f.emitting.Unlock()
	f.Emit(r)
}
