// Package pipeline takes a command from a node map to its hosts: it loads the map, builds the systems, and runs the
// verb on a [fleet.Fleet]. It knows no flag and no screen. [Run] shows the whole way.
package pipeline

import (
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake/checkout"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/history"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// Pipeline is one run of a verb. Each stage adds to it.
type Pipeline struct {
	Options

	// Nodes are the selected nodes, in deploy order, and leftOut the names of the others.
	Nodes   []nodemap.Node
	leftOut []string
	// bypassed is set by [Pipeline.openForTarget].
	bypassed bypassedMap
	// bystanders are the nodes that the run of a bare rollback --run left alone. They are only read.
	bystanders []nodemap.Node
	// Map has the settings of all nodes, but no systems.
	Map nodemap.Map
	// Flake evaluates the systems; nil without a flake.
	Flake *Flake
	// Uses are what the map can do on this machine, by node.
	Uses map[string][]trust.Use
	// Identities say how to connect, by node.
	Identities map[string]*ssh.Identity
	Rollback   *job.Rollback // nil for other verbs
	// ConfirmRollback, if not nil, is asked before a rollback undoes a change that may not be the last one.
	ConfirmRollback func(context.Context) error

	// workDir is where the command started. With a plan file, Dir becomes the folder of the plan's map.
	workDir string
	env     settings.Environment
	// buildOptions are the settings of Nix for builds and copies: the flake's, then the operator's.
	buildOptions [][2]string
	// notes are about the selection, and retried are the runs that decided it.
	notes   []string
	retried []history.Run
	fetch   refusedFetch
	// flagRollout is the rollout without the map's values.
	flagRollout rollout.Policy
	// runDir is the run's private directory.
	runDir *ssh.RunDir
	// identifyLater is set while the identities wait for the evaluation.
	identifyLater bool
	source        *job.Source
	checkout      *checkout.Checkout
	vault         *vault.Vault
	// planned has the records of the plan file, and outdated says why it no longer holds, by node.
	planned  map[string]report.Planned
	outdated map[string]string
	// offline is nil until somebody has looked.
	offline fleet.Offline
	remote  remoteEval
	builds  builds
	fleet   *fleet.Fleet
	// hasBegunTurns is set once every node is sure to get a result.
	hasBegunTurns bool
	// sealedFiles are the [looseFiles] of the nodes that have any, for a plan file.
	sealedFiles map[string]map[string]string
	cleanups    []func()
}

// Run takes the nodes through the stages that the verb needs, and calls finish, which calls the method of the verb, such
// as [Pipeline.Deploy]. All secrets and passwords are read before the first build and the first login.
func Run(ctx context.Context, o Options, finish func(*Pipeline) error) error {
	p := &Pipeline{Options: o, workDir: o.Dir, flagRollout: o.Rollout, builds: builds{failed: map[string]error{}}}
	p.noteBuildFailures()
	defer p.reportStop()
	defer p.Close()
	fromFile, deploys := o.PlanFile != nil, o.Verb == Apply || o.Verb == Rollback || o.Verb == Secrets
	newSystems := (o.Verb == Apply || o.Verb == Plan) && !fromFile
	// Only these overlap: apply evaluates, builds and copies at the same time.
	streams := o.Verb == Apply && !fromFile
	for _, stage := range []struct {
		needed bool
		run    func(context.Context) error
	}{
		// load
		{!fromFile, p.load},
		{fromFile, p.loadPlanned},
		{newSystems || o.Verb == Status, p.chooseEvaluators},
		{o.ForPlanFile, p.buildBeforeApply},
		{p.AskFirst != nil, p.prepareAsking},
		{deploys, p.inheritRollout},
		{o.Verb == Rollback, p.prepareRollback},
		{true, p.prepareLogins},
		{!newSystems && !fromFile, p.evaluateAll},
		{deploys || o.Verb == Plan || o.Verb == GC, p.readSource},
		{o.Verb == Rollback, p.findEarlierMaps},
		{o.needsSecrets(), p.readSecrets},
		{fromFile, p.checkSeals},
		// build
		{newSystems && o.NoBuild, p.evaluateAll},
		{newSystems && !o.NoBuild, p.buildSystems},
		{o.PlannedFingerprint != nil, p.checkFingerprint},
		{fromFile, p.keepPlannedSystems},
		{o.Verb == Rollback, p.buildStepNeeds},
		{!streams, p.awaitBuilds},
		// run
		{o.UndoesLast, p.askBystanders},
		{true, p.assemble},
		{fromFile || newSystems || o.Verb == Status, p.buildElsewhere},
	} {
		if !stage.needed {
			continue
		}
		if err := stage.run(ctx); err != nil {
			return err
		}
	}
	return finish(p)
}

// Load reads the map without its systems, and contacts no host. The caller must close what it returns.
func Load(ctx context.Context, o Options) (*Pipeline, error) {
	p := &Pipeline{Options: o, workDir: o.Dir}
	if err := p.load(ctx); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// Close ends what the stages have begun, the last first.
func (p *Pipeline) Close() {
	for _, cleanup := range slices.Backward(p.cleanups) {
		cleanup()
	}
}

func (p *Pipeline) onClose(cleanup func()) { p.cleanups = append(p.cleanups, cleanup) }

// caller is the deployer in the folder where the command started.
func (p *Pipeline) caller() Deployer { return Deployer{Env: p.Env, Dir: p.workDir} }
