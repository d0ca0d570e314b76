package record_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// shopGoes probes the host, and finds that the new system has another version of the shop.
func shopGoes(from, to string) move {
	return all(probe, func(w *world) {
		shop := []upgrade.Upgrade{{Service: "shop", Program: "shop", Before: from, After: to, Downgrade: from > to}}
		w.add(record.Compared{Moves: w.r.Plan().Upgrades.Moves, Upgrades: shop, Brought: shop})
	})
}

func TestNoAdviceLeadsAwayFromTheData(t *testing.T) {
	remembers := afterwards("failed downgrades that the host remembers", func(r *record.Record) string {
		if line := r.Outcome().OutcomeLine("id"); line != nil && line.Failed != nil {
			return strings.Join(line.Failed.FailedDowngrades, ", ")
		}
		return ""
	})
	after := func(f host.Failure) move {
		return func(w *world) {
			f.System, f.Verdict = oldSystem, string(verdict.Degraded)
			w.now.Failure = &f
		}
	}
	situations{
		"an older version fails": {asRollback, shopGoes("3", "2"), activate(appFails), history,
			omits("--to 3"), says("--to 4"), means("shop 3 → 2"), means("backup"), remembers("shop 3 → 2")},
		"it works":                       {asRollback, shopGoes("3", "2"), activate(), finalize(), remembers("")},
		"only its boot loader fails":     {asRollback, shopGoes("3", "2"), activate(), finalize(loaderSays("no disk")), history, says("--to 3"), remembers("")},
		"an older setting fails":         {asRollback, probe, activate(appFails), history, says("--to 3"), remembers("")},
		"a newer version fails":          {asRollback, shopGoes("2", "3"), activate(appFails), history, says("--to 3"), remembers("")},
		"a deploy of an older one fails": {shopGoes("3", "2"), activate(appFails), history, says("--to 5"), remembers("")},
		"the revert of a failed upgrade fails": {after(host.Failure{Downgrades: map[string][]string{newSystem: {"shop 3 → 2"}}}),
			probe, activate(appFails), history, omits("rollback web"), remembers("shop 3 → 2")},
		"an older version follows a failed upgrade": {runs(otherSystem), func(w *world) {
			w.now.Unproven = &host.Activation{Before: oldSystem, Systems: []string{otherSystem}}
		}, after(host.Failure{Downgrades: map[string][]string{oldSystem: {"shop 3 → 1"}}}),
			shopGoes("3", "2"), activate(appFails), history, omits("--to "), remembers("shop 3 → 2")},
		"the fix fails too": {after(host.Failure{FailedDowngrades: []string{"shop 3 → 2"}}),
			probe, activate(appFails), history, omits("--to "), remembers("shop 3 → 2")},
		"the fix works": {after(host.Failure{FailedDowngrades: []string{"shop 3 → 2"}}), deploy, remembers("")},
	}.run(t)
}

func TestARollbackNamesTheDirectionOfEachVersion(t *testing.T) {
	warns := question("warnings", func(w *world) string { return strings.Join(w.r.Plan().Upgrades.Warnings().Whole(), "\n") })
	situations{
		"down":     {shopGoes("2.3", "1.7"), warns("this downgrades shop 2.3 → 1.7; data is not rolled back")},
		"up":       {shopGoes("1.7", "2.3"), warns("this upgrades shop 1.7 → 2.3")},
		"no order": {shopGoes("abc", "def"), warns("this downgrades shop abc → def; data is not rolled back")},
	}.run(t, asRollback)
}

func TestAPendingKernelIsAPossibleCause(t *testing.T) {
	needs := func(part string) move { return func(w *world) { w.now.NeedsReboot = []string{part} } }
	situations{
		"a new kernel":     {probe, activate(appFails, needs("kernel")), means("kernel"), says("--on web --reboot")},
		"a new initrd":     {probe, activate(appFails, needs("initrd")), omits("--reboot")},
		"after the reboot": {withReboot, probe, finalize(), reboot(appFails, needs("kernel")), omits("--on web --reboot")},
	}.run(t)
}

func TestASwitchAfterOurReboot(t *testing.T) {
	booted := func(system string) move { return func(w *world) { w.now.Booted = system } }
	situations{
		"a job switches the host":      {reboot(booted(newSystem), runs(oldSystem)), is(verdict.Superseded), says("booted the new system"), omits("rebooted into")},
		"the host boots another one":   {reboot(booted(oldSystem), runs(oldSystem)), is(verdict.Rebooted), says("rebooted into " + oldSystem)},
		"and then switches to a third": {reboot(booted(oldSystem), runs(otherSystem)), is(verdict.Rebooted), says("rebooted into " + oldSystem + ", and now runs " + otherSystem)},
	}.run(t, withReboot, probe, finalize())
}

func TestAResultSaysOnceWhatARebootStarts(t *testing.T) {
	times := question("mentions of the reboot", func(w *world) int {
		result := w.result()
		return strings.Count(strings.ToLower(result.Meaning+strings.Join(result.Notes.Whole(), "\n")), "a reboot starts")
	})
	situations{
		"the old system":      {probe, activate(appFails), times(1)},
		"one that was staged": {boots(otherSystem), probe, activate(appFails), times(1)},
	}.run(t)
}
