package tocommit

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file simulates a fleet. Its hosts keep the records that real ones do, and beside them the truth.

// machine is a simulated host.
type machine struct {
	host.Host
	name string
	// own has the systems that each commit has brought successfully, and had the system that was in service after each run
	// of a commit. A failed one that keeps running is not in service.
	own, had map[string][]string
}

type fleet struct {
	hosts []*machine
	now   time.Time
	// deployer is the machine that the next runs come from.
	deployer string
	runs     int
}

// hashOf makes a whole hash of a few hex digits.
func hashOf(commit string) string {
	if commit == "" {
		return ""
	}
	return commit + strings.Repeat("0", 40-len(commit))
}

func newFleet(names ...string) *fleet {
	f := &fleet{now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), deployer: "ci"}
	for _, name := range names {
		m := &machine{name: name, own: map[string][]string{}, had: map[string][]string{}}
		m.BootID = "boot"
		m.install(name+"0", f.now)
		f.hosts = append(f.hosts, m)
	}
	f.now = f.now.Add(time.Hour)
	return f
}

// install makes a system the default and runs it, as nix-env --set and a switch do.
func (m *machine) install(system string, now time.Time) {
	newest := host.Generation{}
	if len(m.Generations) > 0 {
		newest = m.Generations[len(m.Generations)-1]
	}
	if newest.System != system {
		newest = host.Generation{Number: newest.Number + 1, System: system, Time: now}
		m.Generations = append(m.Generations, newest)
	}
	m.switchTo(newest)
}

func (m *machine) switchTo(g host.Generation) {
	m.Running, m.Profile, m.BootEntry, m.Generation = g.System, g.System, g.System, g.Number
}

func (m *machine) snapshot() host.Snapshot {
	return host.Snapshot{BootID: m.BootID, Running: m.Running, Profile: m.Profile, Generation: m.Generation}
}

func (m *machine) record(c host.Change, step host.ChangeStep) {
	c.Step, c.Generation = step, m.Generation
	m.Changes = append(m.Changes, c)
}

// ending is how a deploy ends on a host.
type ending int

const (
	succeeds ending = iota
	unreachable
	rollsBack
	staysDegraded
)

// visit is what a run wants on a host, and how that ends.
type visit struct {
	*machine
	system string
	ending ending
}

// deploy is one run. commit is empty for a dirty tree.
func (f *fleet) deploy(commit string, visits ...visit) {
	f.runs++
	run := &host.RunRecord{ID: fmt.Sprint("run", f.runs), Time: f.now, Commit: hashOf(commit), By: host.Deployer{User: "ann", Machine: f.deployer}}
	for _, v := range visits {
		run.Select(v.name, nodemap.SystemProfile, v.system)
	}
	for _, v := range visits {
		isUpToDate := v.Running == v.system && v.Profile == v.system
		if v.ending != unreachable && !isUpToDate {
			v.activate(run, f.now.Add(5*time.Second))
		}
		if v.ending != unreachable && v.Running == v.system && v.Profile == v.system {
			v.own[commit] = append(v.own[commit], v.system)
		}
	}
	for _, m := range f.hosts {
		m.had[commit] = append(m.had[commit], m.Profile)
	}
}

func (v visit) activate(run *host.RunRecord, now time.Time) {
	c := host.Change{Deploy: run.ID, System: v.system, Before: v.snapshot(), Run: run}
	v.record(c, host.ChangeActivates)
	switch v.ending {
	case succeeds:
		v.install(v.system, now)
		v.record(c, host.ChangeSetsDefault)
	case rollsBack:
		c.Purpose = host.ForFailure
		v.record(c, host.ChangeActivates)
	case staysDegraded:
		v.Running = v.system
	}
	stamp := &host.Stamp{Deployer: run.By, Time: now, Revision: &host.Revision{Commit: hashOf("d"), Dirty: true}}
	if run.Commit != "" {
		stamp.Revision = &host.Revision{Commit: run.Commit}
	}
	for i, g := range v.Generations {
		if g.System == v.system {
			v.Generations[i].Details.Deployed = stamp
		}
	}
}

func (f *fleet) rollBack(m *machine, to host.Generation) {
	f.runs++
	c := host.Change{
		Deploy: fmt.Sprint("run", f.runs), System: to.System, Purpose: host.ForRollback, Before: m.snapshot(),
		Started: f.now, By: host.Deployer{User: "bob", Machine: f.deployer},
	}
	m.record(c, host.ChangeActivates)
	m.switchTo(to)
	m.record(c, host.ChangeSetsDefault)
}

func (m *machine) deleteGenerations(system string) {
	m.Generations = slices.DeleteFunc(m.Generations, func(g host.Generation) bool { return g.System == system && g.Number != m.Generation })
}

// cutHistory keeps the last lines, and enough lines about outcomes to make the history as long as a real one would be.
func (m *machine) cutHistory(keep int) {
	m.Changes = m.Changes[max(0, len(m.Changes)-keep):]
	m.Outcomes = make([]host.Change, longHistory)
}

func (f *fleet) records() (all []Records) {
	for _, m := range f.hosts {
		all = append(all, OfHost(m.name, m.Host)...)
	}
	return all
}
