package job_test

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/boot"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestWhenAHostReboots(t *testing.T) {
	always, needed := reboot(nodemap.RebootAlways), reboot(nodemap.RebootNeeded)
	byMap := func(w *world) { w.node.Deploy.Reboot = new(nodemap.RebootAlways) }
	why := question("reason for a reboot", func(p *job.Plan) string { return described(p).Reboot })
	gui := func(w *world) {
		w.node.Deploy.Specialisation = new("gui")
		w.System.Specialisations = map[string]host.System{"gui": {Toplevel: system(50), Interface: "systemd 2"}}
	}
	situations{
		"nobody has asked":                    {newKernel, why("")},
		"a kernel waits for it":               {upToDate, func(w *world) { w.Host.NeedsReboot = []string{"kernel"} }, says("reboot advised"), needed, why("new kernel"), says("waits for a reboot")},
		"it is not needed":                    {needed, why(""), says("may reboot")},
		"a new kernel is activated first":     {needed, newKernel, why("new kernel"), does("copy switch finalize reboot review")},
		"a new init can't be":                 {needed, newInit, does("copy finalize reboot review")},
		"a new init without a reboot":         {newInit, refused("needs a reboot")},
		"a new init for the next boot":        {newInit, goal(job.GoalBoot), goesOn},
		"a rollback to an older init":         {rollsBack, func(w *world) { w.Host.Interface, w.Host.ChosenInterface = "3", "2" }, refused("needs a reboot")},
		"the system was only switched to":     {always, upToDate, why("the host has not booted this system yet")},
		"the system was booted":               {always, upToDate, booted(5), is(verdict.Unchanged), goal(job.GoalBoot), is(verdict.Unchanged)},
		"it was booted and then left":         {always, booted(5), does("copy finalize reboot review")},
		"--force with the flag":               {always, upToDate, booted(5), force, why("--force was given")},
		"--force with the map's setting":      {byMap, upToDate, booted(5), force, goesOn, why("")},
		"the goal boot ignores the map":       {byMap, goal(job.GoalBoot), why("")},
		"but not the flag":                    {always, goal(job.GoalBoot), does("copy finalize reboot review")},
		"this machine ignores the map":        {byMap, local, why("")},
		"a specialisation follows the reboot": {gui, always, does("copy finalize reboot specialise review")},
		"its base can't switch to it":         {gui, always, newInit, refused("boot menu")},
		"it is not the boot default":          {gui, goal(job.GoalBoot), says("starts the base system")},
		"it runs already":                     {gui, boots(5), runs(50), is(verdict.Unchanged), says(`specialisation "gui"`)},
		"its name has a typo":                 {gui, func(w *world) { w.Deploy.Specialisation = new("giu") }, refused("giu")},
		"it has followed the reboot already": {gui, always, boots(5), booted(5), runs(50), func(w *world) {
			w.Host.Specialisations = []host.Specialisation{{Name: "gui", System: system(50), Base: system(5)}}
		}, is(verdict.Unchanged)},
		"the map asks for it":                    {byMap, does("copy finalize reboot review"), says("generation 4"), reboot(nodemap.RebootNever), why("")},
		"a test never reboots":                   {always, goal(job.GoalTest), why("")},
		"an activation comes first on request":   {always, func(w *world) { w.ActivateFirst = true }, does("copy switch finalize reboot review"), goal(job.GoalBoot), does("copy finalize reboot review")},
		"a switch can repair a failed boot":      {always, boots(5), booted(5), failedSwitch(5, 5), why(""), goal(job.GoalBoot), does("copy finalize reboot review")},
		"a switch can leave a specialisation":    {always, boots(5), booted(5), runsGUI(5), func(w *world) { w.Deploy.Specialisation = new("") }, why(""), newInit, does("copy finalize reboot review")},
		"no reboot would start that variant":     {gui, func(w *world) { w.Host.Interface, w.System.Interface = "systemd 3", "systemd 3" }, refused("boot menu")},
		"the running system can switch to it":    {gui, newInit, goesOn},
		"this machine is rebooted by hand":       {upToDate, func(w *world) { w.Host.NeedsReboot = []string{"kernel"} }, says("--reboot=needed"), local, omits("--reboot")},
		"a test has replaced the booted default": {always, boots(5), booted(5), does("copy finalize reboot review")},
	}.run(t)
}

func trial(mode nodemap.TrialMode) move {
	return all(reboot(nodemap.RebootAlways), func(w *world) { w.node.Deploy.TrialBoot, w.Host.Trial.Obstacle = &mode, host.NoObstacle })
}

func TestWhatProtectsAReboot(t *testing.T) {
	fallbacks := func(first, last int) move {
		return question("fallbacks", func(p *job.Plan) [2]int {
			return [2]int{p.Trial.Fallback.Generation, p.Trial.LastResort.Generation}
		})([2]int{first, last})
	}
	protection := question("protection", func(p *job.Plan) report.TrialProtection {
		return cmp.Or(described(p).TrialBoot, &report.PlannedTrial{}).Protection
	})
	showsLastResort := question("the plan shows a last resort", func(p *job.Plan) bool { return described(p).TrialBoot.LastResort != nil })
	timer := question("timer", func(p *job.Plan) time.Duration { return p.Trial.Timer })
	waits := question("wait", func(p *job.Plan) time.Duration { return p.Trial.WaitLimit(p.Limits.Reboot) })
	cleansUp := question("removes the earlier trial", func(p *job.Plan) bool { return p.Takes(job.OldTrial) })
	loaders := func(from, to string) move {
		return func(w *world) { w.Host.Trial.BootedLoader.Kind, w.System.Loader.Kind = from, to }
	}
	encrypted := func(w *world) { w.Host.Trial.Passphrase = true }
	leftOver := func(w *world) { w.Host.Trial.Left = true }
	wasFallback := func(w *world) { w.Host.Trial.WasFallback = true }
	cantWatch := func(w *world) { w.Host.Trial.ProfileCantWatch = true }
	staged := func(w *world) { w.Host.LinkOrder.Staged = true }
	entry := func(toplevel string) move { return func(w *world) { w.Host.BootEntry = toplevel } }
	ageInDays := question("age of the fallback", func(p *job.Plan) float64 { return described(p).TrialBoot.AgeSeconds / 86400 })
	reaches := func(toplevel string, want int) move {
		return question("reached fallback", func(p *job.Plan) int { return p.Trial.Reached(toplevel).Generation })(want)
	}
	situations{
		"a usual host": {loaders(host.GRUB, host.GRUB), does("copy reboot review finalize"), actions("[boot-entry reboot]"), fallbacks(4, 0), protection(report.TrialFull),
			timer(5 * time.Minute), waits(20 * time.Minute), noNotes},
		"no trial":                        {trial(nodemap.TrialNever), protection(report.TrialOff), waits(10 * time.Minute), container, protection("")},
		"a reboot into the booted system": {booted(5), goesOn, protection("")},
		"this machine":                    {local, protection("")},
		"a container":                     {container, refused("container")},
		"a container with auto":           {container, trial(nodemap.TrialAuto), does("copy finalize reboot review"), protection(report.TrialImpossible), says("won't recover")},
		"no test login":                   {func(w *world) { w.Deploy.Confirm = new(nodemap.Duration(0)) }, refused("confirm timeout")},
		"a reinstalled loader":            {installLoader, refused("reinstalled")},
		"another kind of loader":          {loaders(host.GRUB, host.SystemdBoot), is(verdict.Refused)},
		"the system is not built yet":     {loaders(host.GRUB, ""), goesOn},
		"an encrypted disk":               {encrypted, refused("passphrase")},
		"a step unlocks it": {encrypted, func(w *world) {
			w.node.DuringReboot = []nodemap.Step{{Name: "unlock", Run: nodemap.Command{Script: "x"}}}
		}, timer(0), waits(10 * time.Minute), protection(report.TrialPartial), is(verdict.Refused)},
		"the running system has never booted":              {booted(2), fallbacks(4, 2), showsLastResort(true), waits(30 * time.Minute)},
		"the fallback can't watch its boot":                {booted(2), func(w *world) { w.Host.Trial.ProfileCantWatch = true }, fallbacks(4, 0), goesOn, says("may not recover")},
		"systemd-boot has dropped the last resort's entry": {booted(2), loaders(host.SystemdBoot, ""), fallbacks(4, 0), showsLastResort(true)},
		"the new system is the default already":            {upToDate, booted(2), fallbacks(4, 2)},
		"the host was rolled back since its boot":          {runs(3), boots(3), fallbacks(3, 4)},
		"a killed trial has left files":                    {leftOver, cleansUp(true), goal(job.GoalBoot), cleansUp(true), goal(job.GoalPush), cleansUp(false)},
		"they belong to the deploy that runs us":           {leftOver, nested, cleansUp(false)},
		"they keep the host on its last resort":            {leftOver, booted(2), runs(2), func(w *world) { w.Host.BootEntry = system(2) }, cleansUp(false)},
		"the new system has a generation too": {upToDate, booted(2), func(w *world) {
			w.Host.Generations = append(w.Host.Generations, host.Generation{Number: 5, System: system(5)})
		}, fallbacks(4, 2)},
		"no reboot is needed":                      {reboot(nodemap.RebootNeeded), does("copy switch review finalize"), timer(0)},
		"the host has booted a variant of it":      {hasGUI(5), booted(50), protection("")},
		"Secure Boot":                              {func(w *world) { w.Host.Trial.Obstacle = "signed" }, refused("signed images")},
		"the host says nothing about trials":       {func(w *world) { w.Host.Trial.Obstacle = "" }, is(verdict.Refused)},
		"the booted system is unknown":             {func(w *world) { w.Host.Trial.Booted = "" }, refused("has booted")},
		"the booted loader is unknown":             {loaders("", host.GRUB), goesOn},
		"no timer, and no last resort":             {booted(2), cantWatch, unlockDisk, refused("duringReboot")},
		"--no-steps doesn't unlock the disk":       {unlockDisk, noSteps, timer(0), encrypted, refused("passphrase")},
		"the default has never run":                {booted(2), runs(3), staged, cantWatch, fallbacks(3, 2)},
		"nor has it since a rollback":              {booted(3), runs(2), staged, fallbacks(2, 3)},
		"a test has failed since a rollback":       {recorded("last", 4, 3, host.ForRollback), failedSwitch(3, 6), fallbacks(3, 4)},
		"the booted system was on trial itself":    {booted(3), runs(3), staged, fallbacks(3, 0), wasFallback, fallbacks(4, 3)},
		"the new system is never its own fallback": {boots(5), staged, wasFallback, fallbacks(4, 0)},
		"the default has two generations":          {runs(3), boots(3), booted(3), func(w *world) { w.Host.Generations[3].System = system(3) }, fallbacks(3, 0)},
		"the only fallback":                        {ageInDays(1), showsLastResort(false), reaches("", 4)},
		"it has no generation":                     {func(w *world) { w.Host.Generations = nil }, ageInDays(0), func(w *world) { w.Host.Trial.BootedAt = today.AddDate(0, 0, -9) }, ageInDays(9)},
		"two fallbacks":                            {booted(2), reaches(system(2), 2), reaches(system(4), 4)},
		"a killed trial is still armed":            {leftOver, entry(system(5)), cleansUp(true)},
		"an old entry alone is no last resort":     {booted(2), entry(system(2)), question("on its last resort", func(p *job.Plan) bool { return p.OldTrial == boot.OnLastResort })(false)},
		"systemd-boot still lists the last resort": {booted(2), loaders(host.SystemdBoot, ""), func(w *world) {
			w.Host.BootLayout = bootmenu.Layout{Complete: true, Partitions: []bootmenu.Partition{{Free: 1 << 30, Entries: []bootmenu.Entry{{System: system(2)}}}}}
		}, fallbacks(4, 2)},
		"the running system's generation is deleted": {booted(2), runs(6), staged, fallbacks(3, 2)},
		"a specialisation's base has booted":         {wantsGUI, booted(5), protection("")},
		"that base is never its own fallback": {wantsGUI, upToDate, func(w *world) {
			w.Host.Generations = append(w.Host.Generations, host.Generation{Number: 5, System: system(5)})
		}, fallbacks(4, 0), wasFallback, fallbacks(4, 0)},
		"a specialisation's own kernel has booted": {runsGUI(4), hasGUI(5), booted(40), fallbacks(0, 0), protection(report.TrialFull)},
		"an older specialisation runs":             {hasGUI(5), booted(3), runsGUI(2), staged, fallbacks(2, 3)},
		"a test runs on the last resort":           {leftOver, booted(2), entry(system(2)), runs(6), cleansUp(false)},
	}.run(t, trial(nodemap.TrialRequired))
}

// The rules are those of package boot. These situations check the facts that it gets.
func TestWhetherABootEntryFits(t *testing.T) {
	// The boot partition has 1 MiB free, and initrds of 10 MiB for generation 1 and for the others. The new system brings a third.
	fullBoot := func(w *world) {
		lines := []string{"partition /boot 1024 1024 own", "file 10485760 EFI/nixos/1.efi", "file 10485760 EFI/nixos/4.efi"}
		for n, initrd := range []int{1, 4, 4, 4, 5} {
			toplevel := system(n + 1)
			lines = append(lines, "installer "+toplevel+" place systemd_boot|/boot|/boot", "installer "+toplevel+" limit 10",
				fmt.Sprintf("system %s 1 /nix/store/kernel 10485760 /nix/store/%d", toplevel, initrd))
		}
		for _, g := range w.Host.Generations {
			lines = append(lines, fmt.Sprintf("generation system-%d-link %s", g.Number, g.System))
		}
		for _, line := range append(lines, "current system-4-link", "complete") {
			w.Host.BootLayout.Read(line)
		}
	}
	because := question("cause", func(p *job.Plan) cause.Kind { return p.End.Cause.Kind })
	ownInitrd := func(w *world) { w.Host.BootLayout.Systems[system(3)] = w.Host.BootLayout.Systems[system(5)] }
	noHistory := func(w *world) { w.Host.Generations = nil }
	situations{
		"gc would make room":                {is(verdict.CopyFailed), because(cause.BootFull), noHistory, because(cause.BootFull)},
		"the host has booted the other one": {booted(1), because(cause.ProtectedKernels), noHistory, because(cause.ProtectedKernels)},
		"--no-check":                        {func(w *world) { w.NoCheck = true }, goesOn},
		"no entry is made":                  {goal(job.GoalTest), goesOn},
		"a rollback goes ahead":             {rollsBack, ownInitrd, goesOn, says("until there is room")},
	}.run(t, fullBoot)
}
