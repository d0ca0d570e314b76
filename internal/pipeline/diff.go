package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/storefiles"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// DiffGenerations compares two generations on each host.
func (p *Pipeline) DiffGenerations(ctx context.Context, from, to int) []report.Planned {
	all := p.fleet.Diff(ctx, p.Nodes, from, to)
	for i, n := range p.Nodes {
		n.DuringReboot = nil // the secrets of these steps are read only for a reboot
		if p.lacksSecrets(n) {
			withholdContents(&all[i])
		}
	}
	return all
}

// DiffRevisions compares the nodes of two git revisions of the flake; an empty to is the working tree. It builds both on this
// machine, contacts no host, and runs none of the map's commands. It emits no plan.
func DiffRevisions(ctx context.Context, o Request, from, to string, shown ShownSettings) ([]report.Planned, error) {
	o.Out.DescribeUses = func([]SharedUse) string { return "" } // none of them happens
	old := o
	var earlier, later string
	repository := o.Source.Ref
	var err error
	if old.Source.Ref, earlier, err = o.atRevision(ctx, from); err != nil {
		return nil, err
	}
	if to != "" {
		if o.Source.Ref, later, err = o.atRevision(ctx, to); err != nil {
			return nil, err
		}
	}
	all, err := compareRevisions(ctx, old, o, from, shown)
	obstacle := obstacleOf(ctx, o.Deployer, repository, earlier, cmp.Or(later, earlier)) // only now, because an old Nix fetches missing files
	if obstacle == "" {
		return all, err
	}
	if errors.As(err, new(*child.Error)) {
		return nil, fmt.Errorf("%w\nnote: %s", err, obstacle)
	}
	for i, n := range all {
		switch {
		case n.Verdict == verdict.EvalFailed, n.Verdict == verdict.BuildFailed:
			all[i].Next = strings.ToUpper(obstacle[:1]) + obstacle[1:]
		case n.Files != nil:
			all[i].Warnings = n.Warnings.Add(obstacle)
		}
	}
	return all, err
}

// compareRevisions builds and compares the maps of two requests. from names the revision of the old one.
func compareRevisions(ctx context.Context, old, o Request, from string, shown ShownSettings) ([]report.Planned, error) {
	after, err := buildHere(ctx, o)
	if err != nil {
		return nil, err
	}
	defer after.Close()
	before, removed, err := buildEarlier(ctx, old, after)
	if err != nil {
		return nil, fmt.Errorf("at %s: %w", from, err)
	}
	defer before.Close()
	var all []report.Planned
	for _, n := range after.Nodes {
		all = append(all, compareNode(ctx, before, after, n, from, shown))
	}
	for _, n := range removed {
		p := blankPlan(n)
		p.Built, p.Warnings = true, message.Each(report.NodeRemoved)
		p.Now = &report.PlannedHost{}
		p.Now.NoSystem = true
		all = append(all, p)
	}
	return all, ctx.Err()
}

// buildHere loads a map and builds its systems and profiles on this machine, wherever a deploy would build them.
func buildHere(ctx context.Context, o Request) (*Pipeline, error) {
	p, err := Load(ctx, o)
	if err != nil {
		return nil, err
	}
	p.runDir, err = p.newRunDir()
	if err == nil {
		err = p.readSource(ctx)
	}
	if err == nil {
		err = p.startBuilds(ctx, func(ctx context.Context, build func(nodemap.Node)) error {
			return p.evaluate(ctx, func(n nodemap.Node) {
				n.Needs = nil
				build(n)
			})
		})
	}
	if err == nil {
		err = p.awaitBuilds(ctx)
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	if !p.SkipsSecrets() {
		p.vault = vault.AtHand(ctx, p.Local(), p.Nodes)
		p.Redactor.addVault(p.vault, p.Nodes)
	}
	return p, nil
}

// buildEarlier is [buildHere] for the nodes that the later revision has selected, as far as this one has them. removed are
// those that only this one has, if the run has no selection.
func buildEarlier(ctx context.Context, o Request, later *Pipeline) (_ *Pipeline, removed []nodemap.Node, _ error) {
	selects := o.Select.Include != nil || o.Select.Exclude != nil
	o.Select.Include, o.Select.Exclude = nil, nil
	o.Ask = Prompts{} // they were answered for the later revision
	listing := o
	listing.Verb = List
	m, err := Load(ctx, listing)
	if err != nil {
		return nil, nil, err
	}
	for _, n := range m.Map.Nodes {
		if slices.Contains(names(later.Nodes), n.Name) {
			o.Select.Include = append(o.Select.Include, nodemap.Selector{Text: n.Name, Terms: []nodemap.Term{{Text: n.Name, Kind: nodemap.ExactName, Value: n.Name}}})
		} else if !selects && n.Selected && !slices.Contains(names(later.Map.Nodes), n.Name) {
			removed = append(removed, n)
		}
	}
	if o.Select.Include == nil {
		m.Nodes = nil
		return m, removed, nil
	}
	m.Close()
	p, err := buildHere(ctx, o)
	return p, removed, err
}

func blankPlan(n nodemap.Node) report.Planned {
	return report.Planned{
		Time: time.Now(), Node: n.Name, Host: n.Host, User: n.SSH.User, Wanted: n.Toplevel.String(), LeftOut: n.LeftOut,
		Actions: []verdict.Action{}, NeedsReboot: []string{}, Warnings: message.Notes{},
	}
}

// compareNode describes what a deploy of the node would change on a host that has the earlier revision, which is called from.
func compareNode(ctx context.Context, before, after *Pipeline, n nodemap.Node, from string, shown ShownSettings) report.Planned {
	p := blankPlan(n)
	p.Revision = after.revisionName(n.Name)
	if p.Verdict, p.Reason = after.unbuilt(n); p.Verdict != "" {
		return p
	}
	i := slices.IndexFunc(before.Nodes, func(old nodemap.Node) bool { return old.Name == n.Name })
	if i < 0 {
		p.Built, p.Warnings = true, message.Each(report.NodeAdded)
		return p
	}
	old := before.Nodes[i]
	if v, reason := before.unbuilt(old); v != "" {
		p.Verdict, p.Reason = v, message.Of("at "+from+": ", reason)
		return p
	}
	p.Built, p.Now = true, &report.PlannedHost{}
	p.Now.Running, p.Now.NoSystem = old.Toplevel.String(), p.Wanted == ""
	if err := after.comparePayload(ctx, &p, old, n); err != nil {
		p = blankPlan(n)
		p.Verdict, p.Reason = verdict.Unknown, message.Of("could not compare the two revisions: "+err.Error())
		return p
	}
	for i, d := range p.Dangers {
		p.Dangers[i] = d.InReview(old, n)
	}
	compareSettings(&p, old, n)
	p.Warnings = p.Warnings.Add(shown.changes(old, n, before.Map, after.Map)...)
	if before.lacksSecrets(old) || after.lacksSecrets(n) {
		withholdContents(&p)
	}
	if (p.Now.Running == p.Wanted || p.Wanted == "") && len(p.Profiles)+len(p.Puts)+len(p.Secrets)+len(p.Warnings) == 0 {
		p.Verdict = verdict.Unchanged
	}
	return p
}

// lacksSecrets reports whether the node has secrets that a plan would hide, and that this run doesn't know.
func (p *Pipeline) lacksSecrets(n nodemap.Node) bool {
	return !p.SkipsSecrets() && p.vault.Lacks(n.Sources())
}

// withholdContents removes the diffs of all files, and says so if there were any.
func withholdContents(p *report.Planned) {
	found := false
	for _, changes := range p.FileChanges() {
		for i := range changes.Changed {
			if c := &changes.Changed[i]; c.Unified != "" {
				c.Withhold(files.Unread)
				found = true
			}
		}
	}
	if found {
		p.Warnings = p.Warnings.Add("the changed lines are not shown, because the node's secrets were not read and so can't be hidden in them; --no-secrets shows them anyway")
	}
}

// unbuilt says why a node has no system; empty if it has one.
func (p *Pipeline) unbuilt(n nodemap.Node) (verdict.Verdict, message.Text) {
	if n.EvalError != "" {
		return verdict.EvalFailed, message.Of(n.EvalError)
	}
	if n.IsLeftover() {
		return verdict.Refused, message.Of(n.Refusal(false))
	}
	if err := p.builds.failed[n.Name]; err != nil {
		return verdict.BuildFailed, message.Of(err)
	}
	return "", nil
}

// comparePayload adds how the system and the profiles differ.
func (p *Pipeline) comparePayload(ctx context.Context, planned *report.Planned, old, n nodemap.Node) error {
	modules := danger.ModulesOf(n)
	modules.MayLackLibrary = p.Flake == nil || !p.Flake.HasInput(ctx, libraryInput)
	modules.Earlier = danger.ModulesOf(old).Lines()
	if err := p.comparePaths(ctx, planned, planned.Now.Running, planned.Wanted, modules); err != nil {
		return err
	}
	for _, profile := range n.Profiles {
		one := report.PlannedProfile{Name: profile.Name, Kind: string(profile.Kind), User: profile.User, Wanted: profile.Package.String(), Why: "is new"}
		if i := slices.IndexFunc(old.Profiles, func(o nodemap.Profile) bool { return o.Name == profile.Name }); i >= 0 {
			if was := old.Profiles[i]; was.Package == profile.Package && was.Activate == profile.Activate && was.User == profile.User && was.Kind == profile.Kind && was.Link == profile.Link {
				continue
			}
			found := report.Planned{Now: &report.PlannedHost{}}
			if err := p.comparePaths(ctx, &found, old.Profiles[i].Package.String(), one.Wanted, danger.Modules{}); err != nil {
				return err
			}
			one.Why, one.Packages, one.Files = "changes", found.Packages, found.Files
		}
		planned.Profiles = append(planned.Profiles, one)
	}
	return nil
}

// comparePaths compares two closures in this machine's store, if there are two.
func (p *Pipeline) comparePaths(ctx context.Context, planned *report.Planned, old, wanted string, modules danger.Modules) error {
	if old == "" || wanted == "" || old == wanted {
		return nil
	}
	before, errBefore := p.systemHere(ctx, old)
	after, errAfter := p.systemHere(ctx, wanted)
	if err := cmp.Or(errBefore, errAfter); err != nil {
		return err
	}
	return deploy.CompareSystems(ctx, planned, storefiles.Here{Dir: path.Dir(wanted), NoDigests: true, Nix: p.Local()}, before, after, modules)
}

// pathsPerQuery keeps the arguments of one call of Nix below every system's limit.
const pathsPerQuery = 1000

func (p *Pipeline) systemHere(ctx context.Context, toplevel string) (files.System, error) {
	query := func(args ...string) ([]string, error) {
		result, err := p.Local().Run(ctx, child.Command{Name: "nix-store", Args: append([]string{"--query"}, args...)})
		return strings.Fields(string(result.Stdout)), err
	}
	s := files.System{Store: storefiles.Here{Dir: path.Dir(toplevel)}, Toplevel: toplevel, Label: closure.FileOf(toplevel, "nixos-version")}
	var err error
	if s.Closure, err = query("--requisites", toplevel); err != nil {
		return s, err
	}
	var sizes []string
	for paths := range slices.Chunk(s.Closure, pathsPerQuery) {
		some, err := query(append([]string{"--size"}, paths...)...)
		if err != nil {
			return s, err
		}
		sizes = append(sizes, some...)
	}
	s.Sizes, err = storepath.ParseSizes(s.Closure, sizes)
	return s, err
}
