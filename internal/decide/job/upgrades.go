package job

import (
	"fmt"
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// UpgradeMoves pairs each system that the host may return to with those that will have run since. For the verb rollback, it
// pairs the running system with the target.
func (p *Plan) UpgradeMoves() (all []Move) {
	h := p.Host
	if p.Node.NoSystem || p.Work == steps.Nothing || p.Goal == GoalSecrets || !p.Goal.ChangesHosts() {
		return nil
	}
	add := func(from, to string) { all = lists.Distinct(all, MovesTo(to, from)) }
	add(h.Running, p.ToRun())
	if !p.Policy.MayBeUndone {
		return all
	}
	add(p.OldSystem(), p.ToRun())
	if verdict.Unproven(h) {
		for _, since := range slices.Concat(h.Unproven.Systems, []string{h.Running, p.ToRun()}) {
			add(h.Unproven.Before, since)
		}
	}
	// After a failed step or a test, the default is still the earlier system. A failed trial boot starts the default, too.
	mayReturnToDefault := p.Trial.On || !h.LinkOrder.Staged
	if mayReturnToDefault && h.BaseOf(h.Running) != h.Profile && h.Profile != p.ToBoot() {
		add(h.Profile, p.ToRun())
	}
	return all
}

// KnowsUpgrades reports whether the last comparison is the one that the plan needs, or none is needed.
func (p *Plan) KnowsUpgrades() bool { return slices.Equal(p.Comparison.Moves, p.UpgradeMoves()) }

// DependsOnUpgrades reports whether the comparison decides about a rollback or a backup.
func (p *Plan) DependsOnUpgrades() bool {
	stepAsks := p.HasSteps() && slices.ContainsFunc(p.Node.After, func(step nodemap.Step) bool { return step.UnlessUpgraded })
	nodeAsks := p.GoesBack() && p.Settings.KeepsUpgrades()
	return p.Policy.MayBeUndone && len(p.UpgradeMoves()) > 0 && (nodeAsks || stepAsks || p.HasBackups())
}

// BringsMajorUpgrade reports whether a service with data gets a higher major version than the running one.
func (p *Plan) BringsMajorUpgrade() bool {
	return slices.ContainsFunc(p.Comparison.Brought, func(u upgrade.Upgrade) bool { return u.Major && !u.Downgrade })
}

// FollowsFailure reports whether the deploy may be a return from a system that has failed.
func (p *Plan) FollowsFailure() bool {
	return p.Assessment.LastGood != p.Host.Running || len(p.ReplacedFailures()) > 0
}

// SystemsOf returns the systems of some moves.
func SystemsOf(moves []Move) (all []string) {
	for _, move := range moves {
		all = append(all, move.To, move.From)
	}
	return all
}

// SystemsToCompare are those that [Plan.Compare] needs.
func (p *Plan) SystemsToCompare() []string {
	all := append(SystemsOf(p.UpgradeMoves()), p.ToRun())
	if good := p.Assessment.LastGood; good != "" && p.Policy.MayBeUndone && len(all) > 1 {
		all = append(all, good)
	}
	return all
}

// Services has those of some systems, by toplevel, and the host's answers about their folders.
type Services struct {
	Systems  map[string]*system.System
	HasFiles map[string]bool
}

func (s Services) candidates(moves []Move) (all []upgrade.Candidate) {
	for _, move := range moves {
		all = append(all, upgrade.Find(s.Systems[move.From], s.Systems[move.To])...)
	}
	return all
}

func (s Services) upgrades(moves []Move) []upgrade.Upgrade {
	return upgrade.Confirm(s.candidates(moves), s.HasFiles)
}

// Folders are those that the host must be asked about.
func (s Services) Folders(moves []Move) (all []string) {
	for _, c := range s.candidates(moves) {
		all = append(all, c.Folders...)
	}
	return all
}

// Comparison is what the systems of [Plan.UpgradeMoves] say about services.
type Comparison struct {
	Moves []Move
	// Upgrades are those of all moves, and Brought those between the running system and the new one.
	Upgrades, Brought []upgrade.Upgrade
	// Each has every service of the Upgrades, which name a program only once. It is empty if one may have run before this deploy.
	Each []upgrade.Candidate
	// Leaving has each service that leaves the version which the host runs, except to return to its last good one.
	Leaving []Leaving
	// Services are the names of those in the running system and in the new one; nil if these were not read.
	Services []string
	// Failure is why the comparison has not finished; empty if it has.
	Failure string
}

// Leaving is a service that gets another version.
type Leaving struct {
	Service   string
	KeepsData bool
}

// OnlyDowngrades reports whether the deploy takes a host from its last good system to lower versions of its services. A rollback
// then starts the programs that wrote the data.
func (p *Plan) OnlyDowngrades() bool {
	changes := p.Comparison.Upgrades
	runsGood := p.Assessment.LastGood == p.Host.Running && !verdict.Unproven(p.Host) && len(p.ReplacedFailures()) == 0
	return runsGood && len(changes) > 0 && !slices.ContainsFunc(changes, func(u upgrade.Upgrade) bool { return !u.IsLower() })
}

// Compare finds the services that change their version, given those of the [Plan.SystemsToCompare].
func (p *Plan) Compare(s Services) Comparison {
	running, wanted := s.Systems[p.Host.Running], s.Systems[p.ToRun()]
	c := Comparison{Moves: p.UpgradeMoves(), Services: []string{}}
	for _, known := range []*system.System{running, wanted} {
		if known != nil {
			c.Services = slices.AppendSeq(c.Services, maps.Keys(known.Services))
		}
	}
	if len(c.Moves) == 0 {
		return c
	}
	sinceGood := map[string]bool{}
	for _, change := range upgrade.Find(s.Systems[p.Assessment.LastGood], wanted) {
		sinceGood[change.Service] = true
	}
	direct := s.candidates(MovesTo(p.ToRun(), p.Host.Running))
	for i, change := range direct {
		keepsData := change.IsUpgrade(s.HasFiles)
		switch {
		case !sinceGood[change.Service]:
			direct[i].Downgrade = change.MayDowngrade()
		case change.Before != "" || change.KeepsData: // a new service has no old version, unless it replaces another one
			c.Leaving = append(c.Leaving, Leaving{change.Service, keepsData})
		}
	}
	c.Brought = upgrade.Confirm(direct, s.HasFiles)
	all := slices.Clone(direct)
	for _, move := range c.Moves {
		all = append(all, upgrade.FindSince(s.Systems[move.From], running, s.Systems[move.To])...)
	}
	c.Upgrades = upgrade.Confirm(all, s.HasFiles)
	if slices.Equal(c.Moves, MovesTo(p.ToRun(), p.Host.Running)) {
		c.Each = slices.DeleteFunc(direct, func(change upgrade.Candidate) bool { return !change.IsUpgrade(s.HasFiles) })
	}
	return c
}

// UpgradesWithout returns the upgrades that remain if some services have not run.
func (c Comparison) UpgradesWithout(services []string) []upgrade.Upgrade {
	if len(services) == 0 {
		return c.Upgrades
	}
	hasNotRun := func(change upgrade.Candidate) bool { return slices.Contains(services, change.Service) }
	return upgrade.Confirm(slices.DeleteFunc(slices.Clone(c.Each), hasNotRun), nil)
}

// UpgradeWarnings are what the operator should hear before the activation.
func (p *Plan) UpgradeWarnings() message.Notes {
	c := p.Comparison
	if p.Rollback == nil {
		downgrades := slices.DeleteFunc(slices.Clone(c.Brought), func(u upgrade.Upgrade) bool { return u.Before == "" || !u.Downgrade })
		return Downgrades{Made: downgrades}.Lines().Add(p.BackupWarnings()...)
	}
	if c.Failure != "" {
		return message.Notes{message.Of(message.Quoting("could not check what this downgrades", c.Failure))}
	}
	downgrades, upgrades := p.RollbackChanges()
	warnings := Downgrades{Made: downgrades}.Lines()
	if len(upgrades) > 0 {
		warnings = warnings.Add("this upgrades " + upgrade.List(upgrades))
	}
	return warnings
}

// RollbackChanges sorts the services that get another version in a rollback. Where the versions have no order, the order of the
// generations decides.
func (p *Plan) RollbackChanges() (downgrades, upgrades []upgrade.Upgrade) {
	goesForward := verdict.SystemHistory(p.Host).IsLater(p.Destination.Generation, p.Host.Generation)
	for _, u := range p.Comparison.Brought {
		switch {
		case u.Before == "":
		case u.IsLower(), u.MayDowngrade() && !goesForward:
			downgrades = append(downgrades, u)
		default:
			upgrades = append(upgrades, u)
		}
	}
	return downgrades, upgrades
}

// DescribeUpgrades fills in the record of the verb plan.
func (p *Plan) DescribeUpgrades(out *report.Planned) {
	if p.Rollback != nil {
		out.Warnings = append(out.Warnings, p.UpgradeWarnings()...)
		return
	}
	if p.Comparison.Failure != "" {
		out.Warnings = append(out.Warnings, message.Of(message.Quoting("could not check for upgrades", p.Comparison.Failure)))
	}
	out.Upgrades = p.Comparison.Upgrades
	out.RunsAlready = slices.DeleteFunc(slices.Clone(out.Upgrades), func(u upgrade.Upgrade) bool {
		return slices.ContainsFunc(p.Comparison.Brought, func(brought upgrade.Upgrade) bool { return brought.Service == u.Service })
	})

	var undone []upgrade.Upgrade
	for _, u := range p.Comparison.Brought {
		if u.Before != "" && !u.Downgrade {
			undone = append(undone, u.Reversed())
		}
	}
	alert := func(who string) {
		if len(undone) > 0 && p.MakesRun() {
			out.Alerts = append(out.Alerts, fmt.Sprintf("%s has autoRollback = true, so a failure would %s; %q prevents that", who, upgrade.Downgrading("", undone), nodemap.UnlessUpgraded))
		}
	}
	if p.GoesBack() && !p.Settings.KeepsUpgrades() {
		alert("the node")
	}
	for _, step := range p.After {
		if step.GoBack && !step.UnlessUpgraded && !p.Steps[step.Name].Skipped() {
			alert(fmt.Sprintf("the step %q", step.Name))
		}
	}
}
