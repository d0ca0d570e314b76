package pipeline

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/inputfile"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// PlanFile is a plan with the name of its file.
type PlanFile struct {
	Name string
	planfile.Plan
}

func (f *PlanFile) hasBuildHosts() bool {
	return f != nil && slices.ContainsFunc(f.Nodes, func(n planfile.Node) bool { return n.Planned.BuildHost != "" })
}

// ToFile returns the content of a plan file, without its program and time, given the answer of [Pipeline.Plan].
func (p *Pipeline) ToFile(all []report.Planned) (planfile.Plan, error) {
	dir, err := filepath.Abs(p.Path("."))
	if err != nil {
		return planfile.Plan{}, err
	}
	config, err := configSum(p.SSHConfig)
	if err != nil {
		return planfile.Plan{}, err
	}
	plan := planfile.Plan{
		ClientConfig: config, NoSecrets: p.SkipsSecrets(),
		MaxUnavailable: planfile.Limits{Flags: p.Pace.MaxUnavailable, Map: p.Map.Rollout.MaxUnavailable},
		Source:         planfile.Source{Ref: p.Source.Ref, Dir: dir, Whole: len(p.leftOut) == 0, NixArgs: len(p.Source.NixArgs) > 0, Impure: p.Source.Impure, Combined: p.Source.Combined},
		Generations: nodemap.Deploy{
			Specialisation: p.Overrides.Specialisation, Keep: p.Overrides.Keep, KeepDays: p.Overrides.KeepDays,
			GoBack: p.Overrides.GoBack, UnlessUpgraded: p.Overrides.UnlessUpgraded, TrialBoot: p.Overrides.TrialBoot, RefuseDangers: p.Overrides.RefuseDangers,
		},
	}
	if p.Overrides.Reboot != nil {
		plan.Reboot = *p.Overrides.Reboot
	}
	// A switch that was asked for by name differs from an ordinary one only on hosts that reboot.
	reboots := func(n nodemap.Node) bool { return job.RebootMode(p.Job.Goal, p.Overrides, n) != nodemap.RebootNever }
	if p.Job.Goal != job.GoalSwitch || p.Job.ActivateFirst && slices.ContainsFunc(p.Nodes, reboots) {
		plan.Goal = string(p.Job.Goal)
	}
	var seals planfile.Sealer
	if p.vault != nil || len(p.sealedFiles) > 0 {
		if seals, err = sealer(p.Deployer); err != nil {
			return plan, err
		}
		plan.SealedBy = seals.Name()
	}
	for i, n := range p.Nodes {
		plan.Nodes = append(plan.Nodes, planfile.Node{
			Node: n, Planned: p.Redactor.planned(all[i]), Revision: p.source.Revisions[n.Name], Seals: seals.Seals(n, p.vault.Get, p.sealedFiles[n.Name]),
		})
	}
	return plan, nil
}

// forPlan returns the request that reads the map of a saved plan again, without its systems. It returns any other request as it is.
func (r Request) forPlan() (_ Request, err error) {
	plan := r.Source.Plan
	if plan == nil {
		return r, nil
	}
	if config := cmp.Or(r.Login.SSH.Config, r.Getenv(settings.KeyConfig)); config != "" {
		if r.Login.SSH.Config, err = filepath.Abs(r.Path(config)); err != nil {
			return r, err
		}
	}
	if _, err := os.Stat(plan.Source.Dir); err == nil { // another runner may have its checkout elsewhere
		r.Dir = plan.Source.Dir // relative paths of keys, secrets and steps start where the plan was made
	}
	r.Source.Ref, r.Source.Impure, r.Source.Combined = plan.Source.Ref, plan.Source.Impure, plan.Source.Combined
	r.Source.NoSystems = true
	// Like --reboot, --trial-boot and --refuse-dangers win over the plan.
	r.Job.Deploy = nodemap.Deploy{TrialBoot: r.Job.Deploy.TrialBoot, RefuseDangers: r.Job.Deploy.RefuseDangers}.Over(plan.Generations.Over(r.Job.Deploy))
	r.Job.NoSecrets = r.Job.NoSecrets || plan.NoSecrets
	var selected []nodemap.Selector
	whole := plan.Source.Whole
	for _, n := range plan.Nodes {
		selected = append(selected, n.Selectors()...)
		whole = whole && len(n.ProfilesOrder)+len(n.Profiles) == 0 // it may have only some of them, or be a Mac that needs its name
		if r.Source.Ref == "" {
			r.Select.StorePaths = append(r.Select.StorePaths, n.Name+"="+n.Toplevel.String())
		}
	}
	if !whole && r.Source.Ref != "" && !r.Source.Combined {
		r.Select.Include = selected
	}
	return r, nil
}

// loadPlanned reads the map of a plan file again, because a plan whose map has changed must not be applied. The nodes get
// the plan's systems. One that the store lacks is evaluated again, and must have the same path.
func (p *Pipeline) loadPlanned(ctx context.Context) (err error) {
	plan := p.Source.Plan
	p.planned = map[string]report.Planned{}
	for _, n := range plan.Nodes {
		p.planned[n.Name] = n.Planned
	}
	if p.unbuiltNodes, err = plan.missing(ctx, p.Deployer); err != nil {
		return err
	}
	if err = p.load(ctx); err == nil {
		err = p.evaluateAll(ctx)
	}
	if err != nil {
		return fmt.Errorf("reading the map of the plan %s again: %w", plan.Name, err)
	}
	if err := p.checkUnchanged(); err != nil {
		return err
	}
	for i, n := range plan.Nodes {
		p.Nodes[i].MaySkip = p.Select.SkipOffline != nil && *p.Select.SkipOffline // a host that the plan has seen is expected
		if slices.Contains(p.unbuiltNodes, n.Name) {
			if other := lists.Without(payloadPaths(n.Node), payloadPaths(p.Nodes[i])); other != nil || p.Nodes[i].EvalError != "" {
				return fmt.Errorf("applying the plan %s: this machine's store lacks what was planned for node %s, and the flake doesn't build the same now\n"+
					"  %s\n  %s", plan.Name, n.Name, checkoutAdvice(n.Revision), cmp.Or(p.Nodes[i].EvalError, "planned: "+strings.Join(other, ", ")))
			}
		} else if n.Planned.Verdict != verdict.Skipped {
			p.Nodes[i].SetParts(n.Node)
			p.Nodes[i].Toplevel, p.Nodes[i].Profiles, p.Nodes[i].EvalError = n.Toplevel, n.BuiltProfiles(), ""
		}
		switch n.Planned.Verdict {
		case verdict.EvalFailed:
			p.Nodes[i].EvalError = cmp.Or(n.Planned.Reason.Whole(), "it did not evaluate")
		case verdict.BuildFailed:
			p.builds.failed[n.Name] = errors.New(cmp.Or(n.Planned.Reason.Whole(), "it did not build"))
		}
	}
	return nil
}

// checkoutAdvice says how to get the flake that a plan was made from.
func checkoutAdvice(planned *host.Revision) string {
	switch {
	case !planned.Valid():
		return "restore the flake that was planned, or plan again"
	case planned.Dirty:
		return fmt.Sprintf("plan again, because the plan was made from the commit %.12s with uncommitted changes", planned.Commit)
	}
	return fmt.Sprintf("check out the plan's commit, %.12s, or plan again", planned.Commit)
}

// checkUnchanged compares the map with the one of the plan file.
func (p *Pipeline) checkUnchanged() error {
	config, err := configSum(p.SSHConfig)
	if err != nil {
		return err
	}
	now := planfile.Now{Others: p.leftOut, ClientConfig: config}
	for _, n := range p.Nodes {
		if _, planned := p.planned[n.Name]; planned {
			now.Nodes = append(now.Nodes, n)
		} else {
			now.Others = append(now.Others, n.Name)
		}
	}
	if changes := p.Source.Plan.Changes(now); len(changes) > 0 {
		return fmt.Errorf("the map or the settings have changed since the plan %s was made; plan again:\n  %s", p.Source.Plan.Name, strings.Join(changes, "\n  "))
	}
	return nil
}

// configSum is the checksum of the operator's ssh client configuration; empty for none.
func configSum(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	text, err := inputfile.Read(path, input.SSHFile)
	if err != nil {
		return "", fmt.Errorf("reading the ssh client configuration: %w", err)
	}
	digest := sha256.Sum256(text)
	return hex.EncodeToString(digest[:]), nil
}

// ReadPlan reads a plan file. The plan decides what runs as root on the hosts, so ReadPlan
// refuses a file that somebody else could have written.
func ReadPlan(d Deployer, name string, now time.Time) (*PlanFile, error) {
	bad := func(err error) (*PlanFile, error) {
		return nil, fmt.Errorf("reading the plan %s: %w", name, err)
	}
	// Don't wait for a writer if it is a pipe.
	file, err := os.OpenFile(d.Path(name), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return bad(errors.Unwrap(err))
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return bad(err)
	}
	switch owner, known := info.Sys().(*syscall.Stat_t); {
	case !info.Mode().IsRegular():
		return bad(errors.New("it is not a regular file"))
	case info.Mode().Perm()&0o022 != 0:
		return bad(fmt.Errorf("users other than its owner can write it (mode %04o); plan again, or check its content and run chmod 600", info.Mode().Perm()))
	case known && int(owner.Uid) != os.Geteuid() && owner.Uid != 0:
		return bad(fmt.Errorf("it belongs to another user (uid %d)", owner.Uid))
	}
	if err := input.Plan.Check(info.Size()); err != nil {
		return bad(err)
	}
	text, err := input.Plan.Read(file)
	if err != nil {
		return bad(err)
	}
	plan, err := planfile.Decode(input.Decode(text), now)
	if err != nil {
		return bad(err)
	}
	return &PlanFile{name, plan}, nil
}

// missing names the nodes whose planned systems or profiles this machine has to build again, as a new CI runner does.
func (f *PlanFile) missing(ctx context.Context, d Deployer) (nodes []string, _ error) {
	owners := map[string][]string{}
	for _, n := range f.Nodes {
		if !n.Planned.Unbuildable() && n.Planned.Verdict != verdict.Skipped && n.Planned.BuildHost == "" {
			for _, path := range payloadPaths(n.Node) {
				owners[path] = append(owners[path], n.Name)
			}
		}
	}
	invalid, err := closure.Invalid(ctx, d.Local(), slices.Sorted(maps.Keys(owners)))
	for _, path := range invalid {
		nodes = append(nodes, owners[path]...)
	}
	return nodes, err
}

func payloadPaths(n nodemap.Node) []string {
	return lists.Map(n.Payload(), func(need nodemap.Need) string { return need.Path.String() })
}
