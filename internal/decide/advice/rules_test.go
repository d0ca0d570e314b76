package advice

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// brokenHost is one combination of the facts that the advice of status goes by.
type brokenHost struct {
	Broken
	cause cause.Kind
}

type fact func(*brokenHost)

var (
	app        = []string{"app.service"}
	downgrades = []string{"app 3.0 → 2.0"}
	anyCall    = Call{Verb: "apply", Reaches: true, Repeats: true, Bare: func(string) bool { return true }}
)

func rollsBackBy(rule verdict.Rule) fact {
	return func(h *brokenHost) {
		h.Rollback.Destination = verdict.Destination{System: "/old", Generation: 4, Rule: rule}
	}
}

func together(facts ...fact) fact {
	return func(h *brokenHost) {
		for _, f := range facts {
			f(h)
		}
	}
}

var (
	oldFailure      fact = func(h *brokenHost) { h.Failed = app }
	newFailure      fact = func(h *brokenHost) { h.Failed, h.Blamed, h.StillFails = app, app, true }
	crashLoop       fact = func(h *brokenHost) { h.Crashing, h.Blamed, h.StillFails = app, app, true }
	scriptFailed    fact = func(h *brokenHost) { h.StillFails = true }
	checkFails      fact = func(h *brokenHost) { h.CheckFails = true }
	entryFailed     fact = func(h *brokenHost) { h.EntryFailed = true }
	noLoader        fact = func(h *brokenHost) { h.EntryFailed, h.cause = true, cause.LoaderNotInstalled }
	differs         fact = func(h *brokenHost) { h.Differs = true }
	unfinished      fact = func(h *brokenHost) { h.Unfinished = true }
	hasFlake        fact = func(h *brokenHost) { h.HasFlake = true }
	repaired        fact = func(h *brokenHost) { h.Unfinished, h.Repaired = true, true }
	lacksSecrets    fact = func(h *brokenHost) { h.LacksSecrets = true }
	mayNotBoot      fact = func(h *brokenHost) { h.MayNotBoot = true }
	wantsDefault    fact = func(h *brokenHost) { h.WantsDefault = true }
	rejectedDefault fact = func(h *brokenHost) { h.RejectedDefault = verdict.FateFailed }
	pendingKernel   fact = func(h *brokenHost) { h.PendingKernel = true }
	downgraded      fact = func(h *brokenHost) { h.Downgraded = downgrades }
	failedDowngrade fact = func(h *brokenHost) { h.FailedDowngrades = downgrades }
	badSystem       fact = func(h *brokenHost) { h.Rejected.System = true }
	unconfirmed     fact = func(h *brokenHost) { h.Rejected.Unconfirmed = true }
	badProfile      fact = func(h *brokenHost) { h.Rejected.Profiles = []string{"home"} }
	badSecret       fact = func(h *brokenHost) { h.Rejected.Secrets = []string{"key"} }
	wouldDowngrade  fact = func(h *brokenHost) { h.RollbackDowngrades = true }
	lockedOut       fact = func(h *brokenHost) { h.Rollback.Unconfirmed = true }
	older                = rollsBackBy(verdict.RanBefore)
)

// dimensions has the facts that exclude each other in one row. A host may also have none of a row.
var dimensions = [][]fact{
	{oldFailure, newFailure, crashLoop, scriptFailed},
	{checkFails}, {differs, hasFlake}, {unfinished, repaired}, {lacksSecrets}, {pendingKernel},
	{entryFailed, noLoader},
	{mayNotBoot, together(mayNotBoot, wantsDefault), rejectedDefault},
	{downgraded, failedDowngrade},
	{badSystem, unconfirmed, badProfile, badSecret},
	{older, together(older, wouldDowngrade), together(older, lockedOut), rollsBackBy(verdict.Finishes)},
}

func everyCombination(h brokenHost, rest [][]fact, visit func(brokenHost)) {
	if len(rest) == 0 {
		visit(h)
		return
	}
	everyCombination(h, rest[1:], visit)
	for _, f := range rest[0] {
		with := h
		f(&with)
		everyCombination(with, rest[1:], visit)
	}
}

func (h brokenHost) advice() Advice {
	c := Case{Node: "web", Call: anyCall}
	c.Cause.Kind = h.cause
	return ForBroken(c, h.Broken)
}

// position returns the index of the first command with this text; -1 if there is none.
func (a Advice) position(text string) int {
	for i, c := range a.Commands {
		if strings.Contains(c.Line, text) {
			return i
		}
	}
	return -1
}

func (a Advice) offers(text string) bool { return a.position(text) >= 0 }
func (a Advice) says(text string) bool   { return strings.Contains(a.Next, text) }

func (a Advice) purposes() string {
	var all []string
	for _, c := range a.Commands {
		all = append(all, c.Purpose)
	}
	return strings.Join(all, ", ")
}

func TestRulesOfStatusForEveryCombination(t *testing.T) {
	everyCombination(brokenHost{}, dimensions, func(h brokenHost) {
		a := h.advice()
		rule := func(name string, applies, isKept bool) {
			if applies && !isKept {
				t.Fatalf("%s\n%+v\nnext: %s\n%v", name, h, a.Next, a.Commands)
			}
		}
		fails, hasUnits := h.StillFails || h.CheckFails, len(h.Failed)+len(h.Crashing) > 0
		isRejected := h.Rejected.System || h.Rejected.Unconfirmed || len(h.Rejected.Profiles)+len(h.Rejected.Secrets) > 0
		refusesData := fails && len(h.FailedDowngrades) > 0
		deploys, reboots, rollsBack := a.offers(" apply "), a.offers("apply web --reboot"), a.offers(" rollback ")
		deploysPlainly := deploys && a.position(" apply ") != a.position("apply web --reboot")

		rule("there is always a command", true, len(a.Commands) > 0)
		rule("the log of broken units comes first", hasUnits, a.position("logs web -u app") == 0)
		rule("only a failed check without broken units needs the output of all services", true, (a.position("_TRANSPORT=stdout") == 0) == (h.CheckFails && !hasUnits))
		rule("only failed units are started", a.offers("systemctl start"), len(h.Failed) > 0)
		rule("only missing secrets are uploaded", a.offers(" secrets "), h.LacksSecrets)
		rule("a rollback needs a target", rollsBack, h.Rollback.System != "")
		rule("a rollback needs a reason", rollsBack, fails || hasUnits || h.Unfinished || h.MayNotBoot || h.LacksSecrets || h.RejectedDefault != "" || h.Rollback.Rule == verdict.Finishes)

		rule("no deploy of what fails", fails, !deploysPlainly)
		rule("only what the host already has is deployed", deploys, h.HasFlake)
		rule("a deploy has something to finish", deploysPlainly, h.Unfinished || h.EntryFailed)
		rule("no deploy of what was rolled back", isRejected, !deploys)
		rule("no deploy of what may not boot", h.MayNotBoot && h.WantsDefault, !deploys)
		rule("an upload of secrets that were rolled back has a warning", len(h.Rejected.Secrets) > 0 && a.offers(" secrets "), a.says("corrected key"))
		rule("no rollback that locked us out", h.Rollback.Unconfirmed && !refusesData, !rollsBack && a.says("generation 4") && a.offers(" generations "))
		rule("a difference gets a plan", h.Differs, a.offers(" plan "))

		rule("nothing leads away from the data", refusesData, !rollsBack && !deploys && !a.says(FixTheFlake))
		rule("the newer version is named", refusesData && !h.MayNotBoot && !h.LacksSecrets, a.says("app 3.0") && a.says("backup"))
		rule("a rollback that downgrades has a warning", true, a.says(MindTheData) == (rollsBack && h.RollbackDowngrades))

		rule("a start resets the start limit", a.offers("systemctl start"), a.offers("systemctl reset-failed app; systemctl start app"))

		rule("a warning whenever the flake has what was rolled back", true, a.says("rolled back") == isRejected)
		rule("the timer blames no system", h.Rejected.Unconfirmed, a.says("No login confirmed the system") && !a.says("revert"))

		rule("a reboot needs a pending kernel and broken units", reboots, h.PendingKernel && hasUnits && a.says("kernel"))
		rule("a reboot is only one possibility", reboots, a.position("--reboot") == len(a.Commands)-1)
		rule("a pending kernel is named", h.PendingKernel && h.HasFlake && hasUnits && !isRejected && !refusesData && !h.EntryFailed && !h.MayNotBoot, reboots)
	})
}

// The rules forbid bad advice. This table has the good advice of each row.
func TestRemedies(t *testing.T) {
	keepsRunning := func(h *brokenHost) {
		h.History = &verdict.History{Rollback: verdict.Destination{System: "/old", Generation: 4, Rule: verdict.KeepsRunning}}
	}
	finishes := rollsBackBy(verdict.Finishes)
	for _, tt := range []struct {
		facts          fact
		next, commands string
	}{
		{together(), "", "look"},
		{together(older), "", "look"},
		{together(older, differs), "", "look, compare"},
		{together(mayNotBoot, keepsRunning), "Replace the default", "go back"},
		{together(mayNotBoot, differs), "Replace the default", "look, compare"},
		{together(keepsRunning, checkFails), "", "look"},
		{together(lacksSecrets), "", "upload secrets"},
		{together(lacksSecrets, newFailure, older), "", "look, upload secrets, go back"},
		{together(newFailure, failedDowngrade, differs), "Units have failed since the host downgraded app 3.0 → 2.0.", "look, compare"},
		{together(failedDowngrade, unfinished, hasFlake), "", "deploy"},
		{together(entryFailed, finishes, hasFlake), "", "go back"},
		{together(entryFailed, older, hasFlake), "", "deploy"},
		{together(entryFailed, older), "", "look, compare"},
		{together(noLoader, hasFlake), "If the host's boot loader is new", "install"},
		{together(entryFailed, oldFailure, pendingKernel, hasFlake), "", "look, deploy"},
		{together(crashLoop, older, unfinished, hasFlake), "", "look, go back"},
		{together(checkFails, older), "", "look, go back"},
		{together(newFailure, older, wouldDowngrade), MindTheData, "look, start, go back"},
		{together(newFailure, older, unfinished), "", "look, go back, compare"},
		{together(newFailure, older, pendingKernel, hasFlake), "The host has not booted", "look, start, go back, reboot"},
		{together(newFailure), "", "look, start, history"},
		{together(finishes), "", "go back"},
		{together(repaired, hasFlake, older), "", "deploy, go back"},
		{together(repaired, differs, older), "", "compare, go back"},
		{together(unfinished, hasFlake, older, oldFailure), "", "look, start, go back, deploy"},
		{together(unfinished, checkFails, differs), "", "look, compare"},
		{together(oldFailure, hasFlake), "", "look, start"},
		{together(oldFailure, downgraded), newerData, "look, start"},
		{together(oldFailure, differs), "", "look, start, compare"},
		{together(rejectedDefault, older), "", "go back"},
		{together(unfinished, hasFlake, badSystem), FixTheFlake, "look"},
	} {
		var h brokenHost
		tt.facts(&h)
		if a := h.advice(); !strings.HasPrefix(a.Next, tt.next) || (a.Next == "") != (tt.next == "") || a.purposes() != tt.commands {
			t.Errorf("expected %q with %s, got %q with %s", tt.next, tt.commands, a.Next, a.purposes())
		}
	}
}

func TestRulesOfResultsForEveryCombination(t *testing.T) {
	kinds := []cause.Kind{0}
	for kind := range byCause {
		kinds = append(kinds, kind)
	}
	// usual is the advice for the same case without a pending kernel or a failed downgrade.
	check := func(c Case, a, usual Advice) {
		rule := func(name string, applies, isKept bool) {
			if applies && !isKept {
				t.Fatalf("%s\n%+v\n%+v", name, c, a)
			}
		}
		refusesData := len(c.FailedDowngrades) > 0
		isAboutUnits := c.Cause.Kind == cause.FailedUnits || c.Cause.Kind == cause.UnitsSentBack
		rule("all placeholders are filled", true, !strings.ContainsAny(a.Meaning+a.Next, "{}") || c.Cause.Kind == cause.RootRefused)
		rule("a rollback has no new system", c.Rollback, !strings.Contains(a.Meaning, "the new system"))
		rule("nothing leads away from the data", refusesData, !a.offers("--to 4"))
		rule("the newer version is named", refusesData && isAboutUnits, a.says("app 3.0") && !a.says("kernel"))
		rule("no rollback that locked us out", c.Back == 0, !a.offers("--to "))
		rule("a result keeps its retry", true, strings.Contains(a.purposes(), "again") == strings.Contains(usual.purposes(), "again"))
		rule("a pending kernel is named", c.PendingKernel && isAboutUnits && !refusesData, a.says("kernel") && a.offers("--reboot") != c.OnDeployer)
		rule("a kernel explains only units", c.Cause.Kind != 0 && !isAboutUnits, a.Next == usual.Next)
	}
	for _, row := range verdict.Table() {
		for _, kind := range kinds {
			if row.Verdict.Good() {
				continue
			}
			var usual Advice
			for flags := range 1 << 5 {
				has := func(bit int) bool { return flags>>bit&1 == 1 }
				if kind != 0 && row.Verdict != verdict.Degraded && (has(2) || has(3)) {
					continue // these two facts only change commands, which go by the cause and not by the verdict
				}
				c := Case{Node: "web", Call: anyCall, PendingKernel: has(0), OnDeployer: has(2), Rollback: has(4)}
				c.Decision = verdict.Decision{Verdict: row.Verdict, Units: app, Cause: cause.Cause{Kind: kind}}
				c.State = verdict.State{Runs: verdict.Wanted, Boots: verdict.Other}
				c.Offer(verdict.Rollback{Destination: verdict.Destination{System: "/old", Generation: 4}, Unconfirmed: has(3)})
				rollbackIsKnown := c.Back == 4
				if rollbackIsKnown == has(3) {
					t.Fatalf("the offered generation is %d", c.Back)
				}
				if has(1) {
					c.FailedDowngrades = downgrades
				}
				a := For(c)
				if !has(0) && !has(1) {
					usual = a
				}
				check(c, a, usual)
			}
		}
	}
}

func TestTheLogCoversEveryFailedUnit(t *testing.T) {
	var units []string
	for i := range 5 {
		units = append(units, fmt.Sprintf("app%d.service", i))
	}
	got := ForOthers(Case{Node: "web", Call: anyCall}, slices.Concat(units, []string{"$(evil).service"}), false)
	if want := "deploy-ssh logs web -u app0 -u app1 -u app2 -u app3 -u app4"; len(got) != 1 || got[0].Line != want {
		t.Errorf("expected %s, got %v", want, got)
	}
	if got := resetAndStart(Case{Node: "web", Call: anyCall}, []string{"a; reboot"}, app); got.Line != "" {
		t.Errorf("a host has written the command %s", got.Line)
	}
}
