// Package pipeline takes a command from a node map to its hosts: it loads the map, builds the systems, and runs the
// verb on a [fleet.Fleet]. It knows no flag and no screen. [Run] shows the whole way.
package pipeline

import (
	"cmp"
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/flake/checkout"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// Pipeline is one run of a verb: what it was asked, and what its stages have found.
type Pipeline struct {
	Request
	// Output is the request's, but also notes the builds that fail.
	Output
	Loaded

	// Rollout has the flags' values over the map's.
	Rollout rollout.Policy
	// Identities say how to connect, by node.
	Identities map[string]*ssh.Identity
	Rollback   *rollback.Request // nil for other verbs
	// ConfirmRollback, if not nil, is asked before a rollback undoes a change that may not be the last one.
	ConfirmRollback func(context.Context) error
	// OfferShell, if not nil, is offered the connection to a host that accepts no new login.
	OfferShell func(context.Context, deploy.LockOut)

	// workDir is where the command started. With a plan file, Dir becomes the folder of the plan's map.
	workDir string
	// bystanders are the nodes that the run of a bare rollback --run left alone. They are only read.
	bystanders []nodemap.Node
	// replicas is nil unless a limit of rollout.maxUnavailable applies.
	replicas *fleet.Replicas
	// runDir is the run's private directory.
	runDir *ssh.RunDir
	// identifyLater is set while the identities wait for the evaluation.
	identifyLater bool
	source        *job.Source
	checkout      *checkout.Checkout
	vault, atHand *vault.Vault
	// planned has the records of the plan file, and outdated says why it no longer holds, by node.
	planned  map[string]report.Planned
	outdated map[string]string
	// unbuiltNodes is [PlanFile.missing].
	unbuiltNodes []string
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

// newPipeline completes a request with the environment's settings. From then on, it stays as it is.
func newPipeline(r Request) (*Pipeline, error) {
	env, err := parseEnvironment(r.Deployer)
	if err != nil {
		return nil, err
	}
	r.Source.Processes = cmp.Or(r.Source.Processes, env.EvalProcesses)
	r.Source.Untrusted = r.Source.Untrusted || env.Untrusted
	return &Pipeline{
		Request: r, Output: r.Out, Rollout: r.Pace.Policy, workDir: r.Dir, builds: builds{failed: map[string]error{}},
		Loaded: Loaded{env: env, Overrides: r.Job.Deploy, nixOptions: r.Source.NixOptions, buildLogs: r.Build.Logs, passwords: r.Login.Passwords},
	}, nil
}

// Run takes the nodes through the stages that the verb needs, and calls finish, which calls the method of the verb, such
// as [Pipeline.Deploy]. All secrets and passwords are read before the first build and the first login.
func Run(ctx context.Context, asked Request, finish func(*Pipeline) error) error {
	r, err := asked.forPlan()
	if err != nil {
		return err
	}
	p, err := newPipeline(r)
	if err != nil {
		return err
	}
	p.workDir = asked.Dir
	p.noteBuildFailures()
	defer p.reportStop()
	defer p.Close()
	fromFile := r.Source.Plan != nil
	newSystems := r.Verb.Has(compiles) && !r.settingsOnly()
	streams := newSystems && r.Verb.Has(connectsEarly)
	for _, stage := range []struct {
		needed bool
		run    func(context.Context) error
	}{
		// load
		{!fromFile, p.load},
		{fromFile, p.loadPlanned},
		{true, p.warnOfUntracked},
		{!r.settingsOnly(), p.chooseEvaluators},
		{r.Build.ForPlanFile || fromFile, p.buildBeforeApply},
		{r.Ask.First != nil, p.prepareAsking},
		{r.Verb.Has(RollsOut | previewsDeploy), p.inheritRollout},
		{r.Verb.Has(rollsBack), p.prepareRollback},
		{r.takesTurns(), p.findReplicas},
		{true, p.prepareLogins},
		{!newSystems && !fromFile, p.evaluateAll},
		{r.Verb.Has(readsSource), p.readSource},
		{r.Verb.Has(rollsBack), p.findEarlierMaps},
		{r.credentials().secrets != unused, p.readSecrets},
		{fromFile, p.checkSeals},
		// build
		{newSystems && r.Build.Skip, p.evaluateAll},
		{newSystems && !r.Build.Skip, p.buildSystems},
		{r.Source.Fingerprint != nil, p.checkFingerprint},
		{fromFile, p.keepPlannedSystems},
		{r.Verb.Has(rollsBack), p.buildStepNeeds},
		{!streams, p.awaitBuilds},
		// run
		{r.Select.UndoesLast, p.askBystanders},
		{true, p.assemble},
		{fromFile || !r.settingsOnly(), p.buildElsewhere},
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
func Load(ctx context.Context, r Request) (*Pipeline, error) {
	p, err := newPipeline(r)
	if err != nil {
		return nil, err
	}
	if err := p.load(ctx); err != nil {
		p.Close()
		return nil, err
	}
	return p, p.warnOfUntracked(ctx)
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
