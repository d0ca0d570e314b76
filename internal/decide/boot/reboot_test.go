package boot

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// plainSwitch is a host that runs the system /old, and gets /new without a reboot.
func plainSwitch() RebootInput {
	f := RebootInput{ToBoot: "/new", ToRun: "/new", Mode: nodemap.RebootNever, GoalActivates: true}
	f.Host = Host{Running: plain("/old"), Booted: plain("/old")}
	f.Compatibility.Running.Interface = "2"
	return f
}

func always(f *RebootInput)     { f.Mode = nodemap.RebootAlways }
func needed(f *RebootInput)     { f.Mode = nodemap.RebootNeeded }
func onlyBoots(f *RebootInput)  { f.GoalActivates = false }
func runsNew(f *RebootInput)    { f.Host.Running = plain("/new") }
func onDeployer(f *RebootInput) { f.Host.IsDeployer = true }

func newInit(f *RebootInput) {
	f.Compatibility.ToBoot.Interface = "3"
	f.Compatibility.ToRun.Interface = "3"
}

func wantsGUI(f *RebootInput) {
	f.ToRun = "/gui"
	f.Specialisation = "gui"
}

const initChanges = "the init interface changes (2 -> 3), which needs a reboot"

func TestWhetherAHostSwitchesOrReboots(t *testing.T) {
	const notBooted = "reboots: the host has not booted this system yet"
	flag := func(f *RebootInput) { f.ModeByFlag = true }
	force := func(f *RebootInput) { f.Force = true }
	newKernel := func(f *RebootInput) { f.Unbooted = []string{"kernel"} }
	bootedNew := func(f *RebootInput) { f.Host.Booted = plain("/new") }
	runsGUI := func(f *RebootInput) { f.Host.Running = System{"/gui", "/new"} }
	unproven := func(f *RebootInput) { f.IsUnproven = true }
	first := func(f *RebootInput) { f.ActivateFirst = true }
	noCheck := func(f *RebootInput) { f.NoCheck = true }
	inhibited := func(f *RebootInput) {
		f.Compatibility.Running.Inhibitors = `{"a":"x"}`
		f.Compatibility.ToRun.Inhibitors = `{"a":"y"}`
	}
	rollsBackTo := func(c Compatibility) func(*RebootInput) { return func(f *RebootInput) { f.ChosenByHost = &c } }
	decide := func(f RebootInput) string {
		r := DecideReboot(f)
		switch {
		case r.IsDue() && r.Activates:
			return "switches, reboots: " + r.Reason()
		case r.IsDue():
			return "reboots: " + r.Reason()
		case r.Activates:
			return "switches"
		}
		return "neither"
	}
	check(t, plainSwitch, decide, map[string]row[RebootInput]{
		"nobody has asked for a reboot":   gives("switches", newKernel, newInit),
		"the goal boot":                   gives("neither", onlyBoots),
		"it is not needed":                gives("switches", needed),
		"a new kernel is activated first": gives("switches, reboots: new kernel", needed, newKernel),
		"several parts":                   gives("reboots: new kernel, initrd", always, func(f *RebootInput) { f.Unbooted = []string{"kernel", "initrd"} }),
		"a new init can't be activated":   gives("reboots: "+initChanges, needed, newKernel, newInit),
		"it runs already":                 gives("switches", needed, newInit, runsNew),
		"an inhibitor":                    gives("reboots: critical components change (a: x -> y), which needs a reboot", needed, inhibited),
		"--no-check skips it":             gives("switches", needed, inhibited, noCheck),
		"nothing runs": gives("reboots: the host has no /run/current-system, without which it can't switch; a reboot makes that link again",
			needed, func(f *RebootInput) { f.Host.Running = System{} }),
		"a rollback to another init":          gives("reboots: "+initChanges, needed, rollsBackTo(Compatibility{Interface: "3"})),
		"a rollback ignores the map's system": gives("switches", needed, newInit, rollsBackTo(Compatibility{Interface: "2"})),
		"a rollback with --no-check":          gives("switches", needed, inhibited, noCheck, rollsBackTo(Compatibility{Inhibitors: `{"a":"z"}`})),

		"every system gets a boot":         gives(notBooted, always),
		"an activation first, on request":  gives("switches, "+notBooted, always, first),
		"but not with the goal boot":       gives(notBooted, always, first, onlyBoots),
		"it was only switched to":          gives(notBooted, always, runsNew),
		"it was booted and then left":      gives(notBooted, always, bootedNew),
		"it was booted":                    gives("neither", always, flag, onlyBoots, bootedNew, runsNew),
		"its specialisation was booted":    gives("switches", always, runsNew, func(f *RebootInput) { f.Host.Booted = System{"/gui", "/new"} }),
		"it is a specialisation itself":    gives("switches", always, runsNew, func(f *RebootInput) { f.Host.Booted = System{"/new", "/base"} }),
		"a switch repairs a failed boot":   gives("switches", always, bootedNew, runsNew, unproven),
		"the goal boot can't":              gives(notBooted, always, onlyBoots, bootedNew, runsNew, unproven),
		"a switch leaves a specialisation": gives("switches", always, bootedNew, runsGUI),
		"nor can the goal boot do that":    gives(notBooted, always, onlyBoots, bootedNew, runsGUI),
		"that switch is impossible":        gives("reboots: "+initChanges, always, bootedNew, runsGUI, newInit),
		"the right specialisation runs":    gives("neither", always, onlyBoots, bootedNew, runsGUI, wantsGUI),

		"--force with the flag":          gives("reboots: --force was given", always, flag, force, bootedNew, runsNew),
		"--force with the map's setting": gives("switches", always, force, bootedNew, runsNew),
		"--force with --reboot=needed":   gives("switches", needed, flag, force, bootedNew, runsNew),
		"the deployer ignores the map":   gives("switches", always, onDeployer),
		"but not the flag":               gives(notBooted, always, flag, onDeployer),
	})
}

func TestWhichSwitchesAreRefused(t *testing.T) {
	const menu = `the specialisation "gui" can only be started from the boot menu: in a switch from its base system, `
	onlyBaseDiffers := func(f *RebootInput) {
		f.Compatibility.ToBoot.Interface = "3"
		f.Compatibility.ToRun.Interface = "2"
	}
	onlyGUIDiffers := func(f *RebootInput) {
		f.Compatibility.ToBoot.Interface = "2"
		f.Compatibility.ToRun.Interface = "3"
	}
	inhibited := func(f *RebootInput) {
		f.Compatibility.ToBoot.Inhibitors = `{"a":"x"}`
		f.Compatibility.ToRun.Inhibitors = `{"a":"y"}`
	}
	refused := func(reason string, kind cause.Kind) string { return fmt.Sprint(verdict.Refused, reason, kind) }
	decide := func(f RebootInput) string {
		end := DecideReboot(f).Refusal()
		if end == nil {
			return ""
		}
		return fmt.Sprint(end.Verdict, end.Reason.Whole(), end.Cause.Kind)
	}
	check(t, plainSwitch, decide, map[string]row[RebootInput]{
		"a plain switch":                      gives[RebootInput](""),
		"a new init":                          gives(refused(initChanges, cause.NeedsReboot), newInit),
		"it is for the next boot":             gives("", newInit, onlyBoots),
		"the host reboots":                    gives("", newInit, needed),
		"the base can't switch to it":         gives(refused(menu+"the init interface changes (3 -> 2), which needs a reboot", 0), wantsGUI, onlyBaseDiffers, always),
		"the running system can":              gives("", wantsGUI, onlyBaseDiffers),
		"neither can, so a reboot won't help": gives(refused(menu+initChanges, 0), wantsGUI, onlyGUIDiffers),
		"--no-check skips its inhibitors":     gives("", wantsGUI, always, inhibited, func(f *RebootInput) { f.NoCheck = true }),
	})
}

func TestAdviceToReboot(t *testing.T) {
	const advised = "reboot advised: the new kernel will not run until then"
	pending := func(f *RebootInput) { f.Unbooted = []string{"kernel"} }
	openTofu := func(f *RebootInput) { f.UnderOpenTofu = true }
	check(t, plainSwitch, func(f RebootInput) string { return DecideReboot(f).Advice(f.Unbooted) }, map[string]row[RebootInput]{
		"nothing waits":    gives[RebootInput](""),
		"a kernel waits":   gives(advised+" (--reboot=needed)", pending),
		"a reboot follows": gives("", pending, needed),
		"the deployer":     gives(advised, pending, onDeployer, openTofu),
		"under OpenTofu": gives(advised+"; add --reboot=needed to the module's flags, and run tofu apply -replace='ADDRESS' with the address that begins this line",
			pending, openTofu),
	})
}
