package verdict

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// chronicle builds the history of a host that begins on /1. Its deploys are one minute apart.
type chronicle struct {
	generations []host.Generation
	changes     []host.Change
	now         host.Snapshot
	minute      int
}

func newChronicle() *chronicle {
	c := &chronicle{}
	return c.install("/1")
}

func atMinute(n int) time.Time { return time.Date(2026, 1, 1, 0, n, 0, 0, time.UTC) }
func idOfMinute(n int) string  { return atMinute(n).Format("20060102T150405") + "-0" }

// install switches to a new generation without a record, as other tools do.
func (c *chronicle) install(system string) *chronicle {
	number := len(c.generations) + 1
	c.generations = append(c.generations, host.Generation{Number: number, System: system, Time: atMinute(c.minute)})
	c.now = host.Snapshot{Running: system, Profile: system, Generation: number}
	return c
}

func (c *chronicle) record(step host.ChangeStep, purpose host.ChangePurpose, system string, before host.Snapshot) *chronicle {
	c.changes = append(c.changes, host.Change{Step: step, Purpose: purpose, System: system, Before: before, Deploy: idOfMinute(c.minute), Generation: c.now.Generation})
	return c
}

func (c *chronicle) wait() *chronicle {
	c.minute++
	return c
}

func (c *chronicle) activate(system string) *chronicle {
	c.wait().record(host.ChangeActivates, "", system, c.now).now.Running = system
	return c
}

func (c *chronicle) deploy(system string) *chronicle {
	before := c.now
	return c.activate(system).install(system).record(host.ChangeSetsDefault, "", system, before)
}

// fail is a deploy with an automatic rollback.
func (c *chronicle) fail(system string) *chronicle {
	before := c.now
	c.activate(system).record(host.ChangeActivates, host.ForFailure, system, before).now = before
	return c
}

// returnTo makes an existing generation the running default.
func (c *chronicle) returnTo(generation int, purpose host.ChangePurpose) *chronicle {
	before, system := c.now, c.generations[generation-1].System
	c.wait().record(host.ChangeActivates, purpose, system, before).now = host.Snapshot{Running: system, Profile: system, Generation: generation}
	return c.record(host.ChangeSetsDefault, purpose, system, before)
}

func (c *chronicle) rollBack(generation int) *chronicle {
	return c.returnTo(generation, host.ForRollback)
}

func (c *chronicle) keep(purpose host.ChangePurpose) *chronicle {
	return c.wait().record(host.ChangeKeeps, purpose, c.now.Running, c.now)
}

func (c *chronicle) without(generation int) *chronicle {
	c.generations = slices.Delete(c.generations, generation-1, generation)
	return c
}

func (c *chronicle) history() History { return historyOf(c.generations, c.changes, c.now, false) }

func onGeneration(n int) host.Snapshot {
	return host.Snapshot{Running: fmt.Sprint("/", n), Profile: fmt.Sprint("/", n), Generation: n}
}

func TestUndoOfARun(t *testing.T) {
	h := newChronicle
	first := Reported{ID: idOfMinute(1), Time: atMinute(1), System: "/2"}
	second := Reported{ID: idOfMinute(2), Time: atMinute(2)}
	withoutID := Reported{System: "/2", Time: atMinute(0), From: onGeneration(1), To: onGeneration(2)}
	for name, c := range map[string]struct {
		host     *chronicle
		run      Reported
		to       int
		obstacle UndoObstacle
	}{
		"a good deploy":                   {h().deploy("/2"), first, 1, 0},
		"a failed one":                    {h().activate("/2"), first, 1, 0},
		"and its failed retry":            {h().activate("/2").activate("/2"), first, 1, 0},
		"and its good retry":              {h().activate("/2").deploy("/2"), first, 1, DeployedSince},
		"the retry itself":                {h().activate("/2").deploy("/2"), second, 1, 0},
		"undone already":                  {h().deploy("/2").rollBack(1), first, 1, 0},
		"deployed since":                  {h().deploy("/2").deploy("/3"), first, 1, DeployedSince},
		"tested since":                    {h().deploy("/2").activate("/3"), first, 1, DeployedSince},
		"the earlier system tested since": {h().deploy("/2").activate("/1"), first, 1, DeployedSince},
		"a later deploy was undone":       {h().deploy("/2").deploy("/3").rollBack(2), first, 1, 0},
		"the same generation came back":   {h().deploy("/2").rollBack(1).returnTo(2, ""), first, 1, DeployedSince},
		"another tool brought it back":    {h().deploy("/2").install("/3").install("/2"), first, 1, DeployedSince},
		"superseded during the run":       {h().activate("/2").install("/3"), Reported{ID: first.ID, To: host.Snapshot{Running: "/3", Profile: "/3"}}, 1, DeployedSince},
		"the earlier one is gone":         {h().deploy("/2").without(1), first, 0, EarlierGone},
		"the earlier one is bad":          {h().deploy("/2").fail("/1"), first, 1, EarlierBad},
		"cut off before the activation":   {h().install("/9"), first, 2, 0},
		"cut off, without any record":     {h().install("/2"), Reported{System: "/2"}, 0, EarlierUnknown},
		"the first generation":            {h(), Reported{System: "/1", To: onGeneration(1)}, 0, NothingEarlier},
		"an earlier release":              {h().install("/2"), withoutID, 1, 0},
		"and another generation":          {h().install("/2").install("/3").install("/2"), withoutID, 1, DeployedSince},
		"and a later deploy of the same":  {h().install("/2").rollBack(1).returnTo(2, ""), withoutID, 1, DeployedSince},
	} {
		if to, obstacle := c.host.history().Undo(c.run); to.Generation != c.to || obstacle != c.obstacle {
			t.Errorf("%s: generation %d with obstacle %d, want %d with %d", name, to.Generation, obstacle, c.to, c.obstacle)
		}
	}
}

func TestWhatTheLastChangesShow(t *testing.T) {
	h := func() *chronicle { return newChronicle().deploy("/2") }
	for name, c := range map[string]struct {
		host *chronicle
		// target is that of a rollback, fate that of /3, and predecessor that of the present generation.
		target      int
		fate        Fate
		predecessor int
	}{
		"a deploy":                {h().deploy("/3"), 2, "", 2},
		"two deploys":             {h().deploy("/3").deploy("/4"), 3, "", 3},
		"an automatic rollback":   {h().fail("/3"), 2, FateFailed, 1},
		"and a rollback":          {h().fail("/3").keep(host.ForRollback), 1, FateFailed, 1},
		"and another tool":        {h().fail("/3").install("/4"), 2, FateFailed, 0},
		"restored secrets":        {h().keep(host.ForFailure), 2, "", 1},
		"a rollback and a fix":    {h().deploy("/3").rollBack(2).deploy("/4"), 2, FateRolledBack, 2},
		"a rollback and a return": {h().deploy("/3").rollBack(2).returnTo(3, ""), 2, "", 2},
	} {
		history := c.host.history()
		target, fate, predecessor := history.To(0).Generation, Rejected(c.host.changes, "/3"), history.Predecessor(c.host.now.Generation)
		if target != c.target || fate != c.fate || predecessor != c.predecessor {
			t.Errorf("%s: %d, %q, %d; want %d, %q, %d", name, target, fate, predecessor, c.target, c.fate, c.predecessor)
		}
	}
}

// The run to undo is in brackets. One by nixos-rebuild stands for an earlier release, which left no record on the host.
func TestUndoAfterOtherChanges(t *testing.T) {
	for _, tt := range []struct {
		story, to string
		rule      Rule
		obstacle  UndoObstacle
	}{
		{"switch b, boot c, [switch d]", "b", BeforeRun, 0},
		{"test b, [switch c]", "b", BeforeRun, EarlierGone},
		{"[boot b]", "a", BeforeRun, 0},
		{"[switch b], half-rollback a", "a", BeforeRun, 0},
		{"[switch b], boot-rollback a", "a", BeforeRun, 0},
		{"[switch b], switch a", "a", BeforeRun, 0},
		{"switch b, [cautious-trial c]", "b", BeforeRun, 0},
		{"switch b, [last-resort c]", "b", BeforeRun, EarlierBad},
		{"switch b, [last-resort c], nixos-rebuild test c", "b", BeforeRun, EarlierBad},
		{"boot b, [auto-rollback c]", "a", Untouched, 0},
		{"boot b, [auto-rollback b]", "a", BeforeRun, 0},
		{"boot b, [stall c]", "a", BeforeRun, 0},
		{"boot b, [test c]", "a", BeforeRun, 0},
		{"[test b], nixos-rebuild test c", "a", BeforeRun, DeployedSince},
		{"[test b], nixos-rebuild switch b", "a", BeforeRun, DeployedSince},
		{"[test b], reboot, test b", "a", BeforeRun, DeployedSince},
		{"[boot b], nixos-rebuild boot c", "a", BeforeRun, DeployedSince},
		{"[boot b], boot b", "a", BeforeRun, DeployedSince},
		{"[switch b], switch b", "a", BeforeRun, DeployedSince},
		{"[nixos-rebuild switch b]", "a", BeforeRun, 0},
	} {
		d := play(t, tt.story)
		cutOff := d.run
		cutOff.To = host.Snapshot{}
		for _, run := range []Reported{d.run, cutOff} {
			to, obstacle := SystemHistory(d.Host).Undo(run)
			if to.System != tt.to || to.Rule != tt.rule || obstacle != tt.obstacle {
				t.Errorf("%+v, last seen on %q: got %+v and obstacle %d", tt, run.To.Running, to, obstacle)
			}
		}
	}
}

func TestUndoOfARunThatNeverReportedOnTheHost(t *testing.T) {
	for _, tt := range []struct {
		story    string
		want     Destination
		obstacle UndoObstacle
	}{
		{"[skip b]", Destination{"a", 1, Untouched}, 0},
		{"[bad-secrets b]", Destination{"a", 1, BeforeRun}, 0},
		{"[skip b], stall c", Destination{"a", 1, Untouched}, 0},
		{"[nixos-rebuild test b]", Destination{}, EarlierUnknown},
		{"[nixos-rebuild boot b]", Destination{}, EarlierUnknown},
		{"[nixos-rebuild switch b], bad-secrets", Destination{}, EarlierUnknown},
	} {
		d := play(t, tt.story)
		to, obstacle := SystemHistory(d.Host).Undo(Reported{ID: d.run.ID, Time: d.run.Time, System: d.run.System})
		if to != tt.want || obstacle != tt.obstacle {
			t.Errorf("%+v: got %+v and obstacle %d", tt, to, obstacle)
		}
	}
}

func TestUndoOfAFirstProfileByTheHostsRecord(t *testing.T) {
	history := ProfileHistory(host.Profile{
		Generation: 1, Package: "a", Generations: []host.Generation{{Number: 1, System: "a"}},
		Changes: []host.Change{{Step: host.ChangeSetsDefault, Generation: 1, Deploy: "run", System: "a"}},
	})
	if _, obstacle := history.Undo(Reported{ID: "run"}); obstacle != NothingEarlier || len(history.Good) != 1 {
		t.Errorf("got obstacle %d, and the good systems %+v", obstacle, history.Good)
	}
}

func TestUndoByTheHostsRecordDespiteASlowClock(t *testing.T) {
	d := play(t, "[switch b], rollback a, delete b, switch b")
	d.run.Time = atMinute(60)
	if _, obstacle := SystemHistory(d.Host).Undo(d.run); obstacle != DeployedSince {
		t.Errorf("got obstacle %d", obstacle)
	}
}

// The command in brackets is the one that the next rollback would undo. Without any, another tool has brought the system.
func TestWhichDeployIsPending(t *testing.T) {
	for story, hasFailed := range map[string]bool{
		"[switch b], reboot":                             false,
		"[boot b]":                                       false,
		"test b, [switch b]":                             false,
		"boot b, [switch b]":                             false,
		"[switch b], switch b":                           false,
		"[switch b], delete a":                           false,
		"switch b, switch c, [switch b]":                 false,
		"[switch b], switch c, rollback b":               false,
		"[switch b], switch c, nixos-rebuild rollback b": false,
		"[switch b], auto-rollback c, stay":              false,
		"switch b, switch c, rollback a":                 false,
		"switch b, nixos-rebuild switch c":               false,
		"switch b, nixos-rebuild boot c":                 false,

		"switch b, nixos-rebuild test c":           true,
		"switch b, [test c]":                       true,
		"switch b, [test c], reboot":               true,
		"switch b, [fail c]":                       true,
		"switch b, [stall c]":                      true,
		"switch b, [auto-rollback c]":              true,
		"switch b, [switch c], half-rollback b":    true,
		"switch b, [switch c], stalled-rollback b": true,
		"switch b, [switch c], boot-rollback b":    true,
		"switch b, [switch c], reboot b":           true,
	} {
		d := play(t, story)
		history := SystemHistory(d.Host)
		if c, _ := history.Pending(false); c.Deploy != d.run.ID || history.HasFailed() != hasFailed {
			t.Errorf("%s: got %q, want %q; failed: %t", story, c.Deploy, d.run.ID, history.HasFailed())
		}
	}
	d := play(t, "switch b, [switch c], rollback b")
	if c, _ := SystemHistory(d.Host).Pending(true); c.Deploy != d.run.ID {
		t.Errorf("a rollback at the same time has taken away %q", d.run.ID)
	}
}
