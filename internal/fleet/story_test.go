package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// colleague comes to a host after somebody else's deploy. They have the flake, but neither the reports nor the flags of that run.
type colleague struct {
	*site
	m    *hosttest.Node
	node nodemap.Node
	// equip gives a fleet the secrets and the store that the node needs.
	equip func(*Fleet)
}

func (c colleague) fleet() *Fleet {
	f := c.fleetWith(c.equip)
	f.Call = advice.Call{Verb: "apply", Reaches: true, Repeats: true}
	return f
}

func (c colleague) status() report.Status {
	return c.site.status(c.t.Context(), c.fleet(), []nodemap.Node{c.node})[0]
}

func (c colleague) plan(rollback *rollback.Request) (planned report.Planned) {
	f, nodes := c.fleet(), []nodemap.Node{c.node}
	f.Rollback = rollback
	c.watch(f, nodes, func() { planned = f.Preview(c.t.Context(), nodes, nil)[0] })
	return planned
}

// offer is a rollback of the system that a result or a status suggests. Without one, to is 0.
type offer struct {
	to             int
	reboots        bool
	specialisation string
}

func offerAmong(commands []report.Command, node string) (o offer) {
	for _, command := range commands {
		words := strings.Fields(command.Line)
		to := slices.Index(words, "--to")
		if command.Purpose == "go back" && to >= 0 && slices.Contains(words, node) {
			o.to, _ = strconv.Atoi(words[to+1])
			o.reboots = slices.Contains(words, "--reboot")
			o.specialisation = specialisationFlag.FindString(command.Line)
		}
	}
	return o
}

var (
	specialisationFlag = regexp.MustCompile(`--(no-)?specialisation\S*`)
	aboutRollback      = regexp.MustCompile(`a rollback would downgrade app \S+ → [\d.]+`)
)

// checkStory holds status and plan to the machine's truth, and to the result unless that is nil.
func (c colleague) checkStory(r *report.Result) report.Status {
	c.t.Helper()
	m, st := c.m, c.status()
	if st.Verdict != "" || st.Condition == report.Deploying || c.node.NoSystem || m.HasPendingEvents() {
		return st
	}
	expect := func(holds bool, claim string) {
		c.t.Helper()
		if !holds {
			c.t.Errorf("story: %s\n%s: %v %q %v\nruns %s, boots %s\nresult: %s", claim, st.Node, st.Findings, st.Notes, st.Commands, short(m.Running), short(m.BootEntry), gist(r))
		}
	}
	isBroken, offered := st.Condition == report.Broken, offerAmong(st.Commands, st.Node)
	hasFailedUnits := slices.ContainsFunc(m.FailedUnits, func(unit string) bool { return !c.node.Ignores(unit) })
	expect(st.Running == m.Running && st.BootEntry == m.BootEntry, "status names the systems that run and boot")
	expect(isBroken || !hasFailedUnits, "a failed unit makes its host broken")
	expect(isBroken || m.UnmadeEntry != m.SystemProfile, "a failed boot loader makes its host broken")
	expect(!isBroken || len(st.Commands) > 0, "a broken host has a next step")
	expect(!strings.Contains(fmt.Sprint(st.Commands), "deploy-ssh status"), "status doesn't offer itself")
	expect(!st.NeedsReboot() || m.BootEntry != m.Booted || m.ProfileLink > m.CurrentLink, "an advised reboot starts something new")
	if now := c.plan(nil).Now; now != nil {
		expect(now.Systems == st.Systems && slices.Equal(now.FailedUnits, st.FailedUnits), "plan sees the same host")
	}
	if r == nil {
		return st
	}

	advised := offerAmong(r.Commands, r.Node)
	wasCutShort := strings.Contains(r.Meaning, "the rollout stopped") || slices.ContainsFunc(r.Profiles, func(p report.ProfileResult) bool { return p.Verdict.Row().Class == verdict.Failed })
	switch {
	case r.Rollback && !r.Verdict.Good() && m.Generations[offered.to] == r.Toplevel: // it offers the retry
	case advised.to > 0 && (isBroken || !wasCutShort):
		expect(offered == advised, "status offers the result's rollback")
		expect(aboutRollback.FindString(fmt.Sprint(st.Findings, st.Notes)) == aboutRollback.FindString(r.Reason.Whole()), "both name the same downgrade")
	case r.Verdict == verdict.Switched && m.KeptSecrets == nil:
		expect(offered.to == 0, "a good deploy or rollback is not to be undone")
	case r.Verdict.Is(verdict.Undone) && offered.to == 0:
		expect(!aboutRollback.MatchString(r.Reason.Whole()), "no warning about a rollback that isn't needed")
	}
	expect(isBroken || r.Verdict != verdict.Unfinalized || wasCutShort, "a missing boot entry makes its host broken")
	expect(st.NeedsReboot() || !strings.Contains(fmt.Sprint(r.Notes.Whole()), "reboot advised"), "status advises the result's reboot")
	if offered.to > 0 && !r.Rollback && len(c.node.Profiles) == 0 {
		preview := c.plan(&rollback.Request{})
		expect(preview.Verdict != "" || preview.Wanted == m.Generations[offered.to], "a plain rollback goes to the offered generation")
	}
	return st
}

func gist(r *report.Result) string {
	if r == nil {
		return "outdated"
	}
	return fmt.Sprintf("%s %q %v", r.Verdict, r.Reason.Whole(), r.Commands)
}

// endOutages takes away all that is wrong with the machine whichever system it runs, and the steps and secrets that can't work.
func (c *colleague) endOutages() {
	m := c.m
	m.Update(func() {
		m.Quirks, m.CopyFails, m.Refuses, m.LockedOut, m.BadKey = hosttest.Quirks{}, false, nil, false, false
		m.Gone, m.FailsNextCall = false, false
		m.Checks = map[string]bool{"room": true, "pooled": true, "health": true, "drain": false, "conf": true, "enable": true}
		m.DiskLocked.Store(false)
		m.RepairUnits("db.service", "old.service", "dies.service")
		m.KeptFor = m.OldSecrets()
	})
	isOdd := func(step nodemap.Step) bool {
		return slices.Contains([]string{"dump", "warm", "vpn", "keys", "tunnel"}, step.Name)
	}
	c.node.Before = slices.DeleteFunc(slices.Clone(c.node.Before), isOdd)
	c.node.After = slices.DeleteFunc(slices.Clone(c.node.After), isOdd)
	c.node.Expect.MachineID = ""
	c.node.DuringReboot, c.node.Profiles = nil, nil
	c.node.Secrets = maps.Clone(c.node.Secrets)
	for _, name := range []string{"dies", "nobody", "full", "sshd"} {
		delete(c.node.Secrets, name)
		m.Update(func() { delete(m.SecretStates, name); delete(m.KeptSecrets, name) })
	}
	time.Sleep(2 * time.Hour)
}

// followRollback pastes the rollback that status offers.
func (c colleague) followRollback() {
	c.t.Helper()
	offered := offerAmong(c.status().Commands, c.node.Name)
	m, target := c.m, c.m.Generations[offered.to]
	if offered.to == 0 || m.FlawOf(target) != "" || m.Systems[target].NeedsSecret != "" || m.HasPendingEvents() {
		return
	}
	c.endOutages()
	f := c.fleet()
	f.Rollback = &rollback.Request{To: offered.to}
	if offered.reboots {
		f.Deploy.Reboot = when("always")
	}
	if offered.specialisation != "" {
		_, name, _ := strings.Cut(offered.specialisation, "=")
		f.Deploy.Specialisation = &name
	}
	r := c.run(f)
	if m.BaseOf(m.Running) != target || m.BootEntry != target {
		c.t.Errorf("story: the offered rollback reaches its target\n%s: %+v: %s", r.Node, offered, gist(&r))
	} else if st := c.status(); offerAmong(st.Commands, r.Node).to > 0 {
		c.t.Errorf("story: one rollback is enough\n%s: %s\nthen %v %v", r.Node, gist(&r), st.Findings, st.Commands)
	}
}

// run deploys or rolls back, and adds --reboot if a refusal asks for that.
func (c colleague) run(f *Fleet) report.Result {
	r := c.apply(c.t.Context(), f, []nodemap.Node{c.node}, nil)[0]
	if r.Verdict == verdict.Refused && len(r.Commands) > 0 && r.Commands[0].Purpose == "reboot" && f.Deploy.Reboot == nil {
		f.Deploy.Reboot = when("always")
		return c.run(f)
	}
	return r
}

// deployRepair removes the causes of all failures, and deploys.
func (c colleague) deployRepair() {
	c.t.Helper()
	c.endOutages()
	m := c.m
	m.Update(func() { m.Flaws, m.FailedUnits = nil, nil })
	_, hasSecret := c.node.Secrets["db"]
	isRefused := m.Systems[c.node.Toplevel.String()].NeedsSecret != "" && !hasSecret
	if c.node.NoSystem || isRefused || c.status().Verdict != "" {
		return
	}
	c.node.Deploy.Specialisation = cmp.Or(c.node.Deploy.Specialisation, new("")) // the new system may lack the one that runs
	r := c.run(c.fleet())
	st := c.status()
	if !r.Verdict.Good() || st.Condition.Rank() > report.AwaitsReboot.Rank() || strings.Contains(fmt.Sprint(st.Findings, st.Notes), "downgrade") {
		c.t.Errorf("story: a deploy repairs the host once the cause is gone\n%s: %s\nthen %v %q", r.Node, gist(&r), st.Findings, st.Notes)
	}
}

// playWithEachRepair plays a history twice. A colleague ends one copy with the offered rollback, and the other with a deploy.
func playWithEachRepair(t *testing.T, play func(t *testing.T, repair func(colleague))) {
	for _, repair := range []func(colleague){colleague.followRollback, colleague.deployRepair} {
		synctest.Test(t, func(t *testing.T) { play(t, repair) })
	}
}
