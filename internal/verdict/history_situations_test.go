package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// diary is a host on which things happen. Its systems are letters, and at first it has booted generation 1, which is a.
type diary struct {
	host.Host
	// change is what the present command of deploy-ssh records; its Deploy is empty for another tool.
	change host.Change
	// minute counts the commands, and run is the report of the one in brackets.
	minute int
	run    Reported
}

// play runs the commands of a story, which are separated by commas.
func play(t *testing.T, story string) *diary {
	d := &diary{Host: host.Host{Loader: host.GRUB, Generations: []host.Generation{{Number: 1, System: "a"}}}}
	d.Generation, d.Profile, d.BootEntry = 1, "a", "a"
	d.start("a")
	for written := range strings.SplitSeq(story, ", ") {
		command, before := strings.Trim(written, "[]"), SystemSnapshot(d.Host)
		d.do(t, command)
		if command != written {
			d.run = Reported{ID: d.change.Deploy, Time: atMinute(d.minute), System: command[len(command)-1:], From: before, To: SystemSnapshot(d.Host)}
		}
	}
	return d
}

func (d *diary) record(step host.ChangeStep, system string, purpose host.ChangePurpose) {
	if c := d.change; c.Deploy != "" {
		c.Step, c.System, c.Generation, c.Purpose = step, system, d.Generation, purpose
		d.Changes = append(d.Changes, c)
	}
}

func (d *diary) activate(system string, purpose host.ChangePurpose) {
	d.record(host.ChangeActivates, system, purpose)
	d.Running, d.LinkOrder, d.Unproven, d.FailedUnits = system, host.LinkOrder{}, nil, nil
}

// setDefault makes a new generation for a deploy, and otherwise selects the system's own.
func (d *diary) setDefault(system string, purpose host.ChangePurpose) {
	if purpose == host.ForFallback && system == d.Profile {
		return
	}
	if purpose == "" && system != d.Profile {
		d.Generations = append(d.Generations, host.Generation{Number: d.Generations[len(d.Generations)-1].Number + 1, System: system, Time: atMinute(d.minute)})
	}
	for _, g := range d.Generations {
		if g.System == system {
			d.Generation = g.Number
		}
	}
	d.Profile, d.BootEntry, d.LinkOrder.Staged = system, system, true
	d.record(host.ChangeSetsDefault, system, purpose)
}

func (d *diary) start(system string) {
	d.BootID += "b"
	d.Running, d.Booted, d.LinkOrder, d.Unproven = system, system, host.LinkOrder{SinceBoot: true}, nil
}

// do takes a command of the form "[nixos-rebuild] VERB SYSTEM".
func (d *diary) do(t *testing.T, command string) {
	d.minute++
	d.change = host.Change{}
	command, byOther := strings.CutPrefix(command, "nixos-rebuild ")
	if !byOther {
		d.change = host.Change{Deploy: idOfMinute(d.minute), Before: SystemSnapshot(d.Host)}
	}
	verb, system, _ := strings.Cut(command, " ")
	before := d.Running
	switch verb {
	case "switch", "rollback":
		purpose := map[string]host.ChangePurpose{"rollback": host.ForRollback}[verb]
		d.activate(system, purpose)
		d.setDefault(system, purpose)
		d.LinkOrder.Staged = !byOther // nixos-rebuild sets the profile first
	case "test":
		d.activate(system, "")
	case "fail":
		d.activate(system, "")
		d.FailedUnits, d.Unproven = []string{"app.service"}, &host.Activation{Before: before, Systems: []string{system}}
	case "blame":
		d.record(host.ChangeActivates, system, host.ForFailure)
	case "auto-rollback": // the system fails, and the deploy restores the previous one
		d.activate(system, "")
		d.record(host.ChangeActivates, system, host.ForFailure)
		d.Running = before
	case "stall", "stalled-rollback": // the activation stops before the system counts as running
		d.record(host.ChangeActivates, system, map[string]host.ChangePurpose{"stalled-rollback": host.ForRollback}[verb])
		d.Unproven = failedSince(before, system)
	case "bad-secrets":
		d.OldSecrets = before
	case "stay": // a rollback finds the host restored already
		d.record(host.ChangeKeeps, before, host.ForRollback)
	case "skip": // a run leaves the host alone
	case "unbooted-trial":
		d.setDefault(before, host.ForFallback)
		d.record(host.ChangeTrial, system, "")
	case "cautious-trial": // the fallback is the system that has last booted
		d.setDefault(d.Booted, host.ForFallback)
		d.record(host.ChangeTrial, system, "")
		d.start(system)
	case "half-rollback":
		d.activate(system, host.ForRollback)
	case "boot-rollback":
		d.setDefault(system, host.ForRollback)
	case "boot":
		d.setDefault(system, "")
	case "loader-fails":
		d.BootEntry, d.UnmadeEntry = system, d.Profile
	case "reboot":
		d.start(cmp.Or(system, d.BootEntry))
	case "trial", "passed-trial", "last-resort":
		booted := d.Booted
		d.setDefault(before, host.ForFallback)
		d.record(host.ChangeTrial, system, "")
		d.start(system)
		if verb == "passed-trial" {
			d.setDefault(system, "")
		}
		if verb == "last-resort" {
			d.start(booted)
			d.setDefault(booted, host.ForFallback)
		}
	case "delete":
		d.Generations = slices.DeleteFunc(d.Generations, func(g host.Generation) bool { return g.System == system })
	default:
		t.Fatalf("unknown command %q", command)
	}
}

func TestRollbackAfterAWeekOfChanges(t *testing.T) {
	for _, tt := range []struct {
		story, target string
		rule          Rule
		skipped       string
	}{
		{"reboot", "", 0, ""},
		{"switch b, switch c", "b", RanBefore, ""},
		{"switch b, switch c, switch b", "c", RanBefore, ""},
		{"switch b, switch c, delete b", "a", RanEarlier, ""},
		{"switch b, delete a", "", 0, ""},

		{"switch b, switch c, rollback b", "a", RanBefore, "c:rolled-back"},
		{"switch b, switch c, rollback a", "", 0, "c:rolled-back"},
		{"switch b, rollback a, switch c", "a", RanBefore, "b:rolled-back"},
		{"switch b, rollback a, switch b, switch c", "b", RanBefore, ""},
		{"switch b, switch c, half-rollback b", "b", Finishes, "c:rolled-back"},
		{"switch b, switch c, rollback b, loader-fails c", "b", Finishes, "c:rolled-back"},
		{"switch b, switch c, boot-rollback b", "b", RanBefore, "c:rolled-back"},
		{"switch b, switch c, boot-rollback b, reboot", "a", RanBefore, "c:rolled-back"},
		{"switch b, switch c, rollback b, reboot c", "a", RanBefore, "b:not-booted c:rolled-back"},
		{"switch b, rollback a, loader-fails b, reboot", "a", RanBefore, "b:rolled-back"},
		{"switch b, rollback a, switch a, loader-fails b", "", 0, "b:rolled-back"},
		{"switch b, switch c, rollback b, reboot", "a", RanBefore, "c:rolled-back"},
		{"switch b, switch c, switch d, rollback b, switch e, rollback b", "a", RanBefore, "d:rolled-back e:rolled-back"},
		{"switch b, switch c, switch d, rollback a, switch e, delete a", "c", ByNumber, "d:rolled-back"},
		{"switch b, switch c, half-rollback b, reboot", "b", RanBefore, ""},
		{"switch b, fail a, stalled-rollback a", "a", Finishes, "b:rolled-back"},
		{"fail b, half-rollback a, boot c", "a", KeepsRunning, "b:failed c:never-ran"},
		{"switch b, half-rollback a, switch c", "a", RanBefore, "b:rolled-back"},
		{"switch b, switch c, loader-fails b", "b", RanBefore, ""},

		{"switch b, test c", "b", RanBefore, ""},
		{"switch b, test a", "b", RanBefore, ""},
		{"switch b, test a, test c, nixos-rebuild test a", "b", RanBefore, ""},
		{"switch b, test a, reboot a", "a", KeepsRunning, "b:not-booted"},
		{"switch b, test c, reboot", "a", RanBefore, ""},
		{"switch b, test c, switch d", "b", RanBefore, ""},
		{"switch b, test c, rollback a", "", 0, "b:rolled-back c:rolled-back"},
		{"test b, boot b, switch c", "b", RanBefore, ""},
		{"switch b, fail c", "b", RanBefore, "c:failed"},
		{"switch b, fail c, rollback b", "a", RanBefore, "c:failed"},
		{"fail b, switch b, switch c", "b", RanBefore, ""},
		{"switch b, fail a, unbooted-trial c", "b", RanBefore, "a:failed"},
		{"boot b, auto-rollback c", "a", KeepsRunning, "b:never-ran c:failed"},
		{"boot b, auto-rollback c, reboot, nixos-rebuild switch d", "b", ByNumber, "c:failed"},
		{"switch b, blame b, reboot, switch c", "a", RanBefore, "b:failed"},

		{"switch b, boot c", "b", KeepsRunning, "c:never-ran"},
		{"switch b, boot a, rollback b", "a", RanBefore, ""},
		{"test b, boot c", "a", RanBefore, "c:never-ran"},
		{"boot b, boot c, reboot", "a", RanBefore, "b:never-ran"},
		{"boot b, switch c", "a", RanBefore, "b:never-ran"},
		{"boot b, reboot, switch c", "b", RanBefore, ""},
		{"boot b, reboot a", "a", KeepsRunning, "b:not-booted"},
		{"switch b, reboot a, delete a", "a", KeepsRunning, "b:not-booted"},
		{"boot b, switch c, switch d, rollback b", "a", ByNumber, "d:rolled-back"},
		{"boot b, switch c, switch d, half-rollback b, rollback b", "a", ByNumber, "d:rolled-back"},
		{"boot b, switch c, boot-rollback b", "b", RanBefore, "c:rolled-back"},
		{"boot b, switch c, nixos-rebuild switch d, reboot", "c", ByNumber, "b:never-ran"},
		{"switch b, boot c, delete b", "b", KeepsRunning, "c:never-ran"},

		{"switch b, passed-trial c", "b", RanBefore, ""},
		{"switch b, trial c", "b", RanBefore, ""},
		{"switch b, trial c, reboot", "a", RanBefore, "c:failed-trial"},
		{"switch b, last-resort c, switch d", "a", RanBefore, "b:failed-trial c:failed-trial"},
		{"switch b, unbooted-trial c", "a", RanBefore, ""},
		{"switch b, trial a", "b", RanBefore, ""},
		{"switch b, cautious-trial c", "b", RanBefore, ""},
		{"switch b, cautious-trial c, rollback b", "a", RanBefore, "c:rolled-back"},
		{"switch b, cautious-trial c, reboot, switch d, rollback a", "b", RanBefore, "c:failed-trial d:rolled-back"},
		{"switch b, cautious-trial c, reboot b", "b", KeepsRunning, "c:failed-trial"},
		{"switch b, trial a, passed-trial c", "b", RanBefore, ""},
		{"switch b, boot c, trial d, reboot a", "a", KeepsRunning, "b:not-booted c:never-ran d:failed-trial"},
		{"boot b, trial c, nixos-rebuild switch b, reboot a", "a", KeepsRunning, "b:not-booted c:failed-trial"},
		{"switch b, reboot a, trial c", "a", RanBefore, "b:not-booted"},
		{"trial b, blame b", "a", RanBefore, "b:failed"},
		{"trial b, switch c", "a", RanBefore, ""},
		{"trial b, stalled-rollback a", "a", Finishes, "b:rolled-back"},
		{"trial b, half-rollback a, nixos-rebuild switch c", "a", ByNumber, "b:rolled-back"},
		{"boot b, trial b, reboot", "", 0, "b:failed-trial"},
		{"trial b, nixos-rebuild switch b, nixos-rebuild switch c", "b", ByNumber, ""},

		{"switch b, nixos-rebuild switch c, nixos-rebuild switch d", "c", ByNumber, ""},
		{"switch b, rollback a, nixos-rebuild switch c", "a", ByNumber, "b:rolled-back"},
		{"switch b, switch c, nixos-rebuild rollback b", "a", RanBefore, "c:rolled-back"},
		{"switch b, nixos-rebuild boot c, nixos-rebuild boot d", "b", KeepsRunning, "c:never-ran d:never-ran"},
		{"switch b, test c, nixos-rebuild boot d", "b", RanBefore, "d:never-ran"},
		{"switch b, nixos-rebuild switch c, nixos-rebuild test d", "c", RanBefore, ""},
		{"switch b, nixos-rebuild fail a", "b", RanBefore, "a:failed"},
		{"boot b, reboot, nixos-rebuild switch c", "b", ByNumber, ""},
		{"boot b, reboot, nixos-rebuild switch c, reboot", "b", ByNumber, ""},
		{"auto-rollback b, nixos-rebuild switch b", "a", ByNumber, ""},
		{"boot b, nixos-rebuild switch b, nixos-rebuild boot c", "b", KeepsRunning, "c:never-ran"},
		{"boot b, nixos-rebuild boot c, test d, reboot", "a", RanBefore, "b:never-ran"},
		{"nixos-rebuild boot b, boot a", "", 0, "b:never-ran"},
		{"nixos-rebuild boot b, delete a, fail c", "", 0, "b:never-ran c:failed"},
		{"nixos-rebuild switch b, auto-rollback a", "", 0, "a:failed"},
		{"nixos-rebuild switch b, boot-rollback a", "a", RanBefore, "b:rolled-back"},
		{"nixos-rebuild switch b, nixos-rebuild switch c, reboot a", "a", KeepsRunning, "c:not-booted"},
		{"nixos-rebuild switch b, nixos-rebuild boot c, switch a", "b", RanBefore, "c:never-ran"},
		{"nixos-rebuild switch b, nixos-rebuild test c, nixos-rebuild boot d", "b", ByNumber, "d:never-ran"},
		{"nixos-rebuild boot b, nixos-rebuild rollback a, boot c", "a", KeepsRunning, "c:never-ran"},
		{"switch b, switch c, switch d, nixos-rebuild rollback b, switch e, rollback b", "a", RanBefore, "d:rolled-back e:rolled-back"},
		{"switch b, switch c, rollback a, nixos-rebuild boot d", "a", KeepsRunning, "c:rolled-back d:never-ran"},
		{"switch b, rollback a, switch c, nixos-rebuild test b", "c", RanBefore, "b:rolled-back"},
		{"switch b, rollback a, nixos-rebuild test b, boot c", "a", RanBefore, "b:rolled-back c:never-ran"},
		{"nixos-rebuild test b, boot a", "a", RanBefore, ""},
		{"nixos-rebuild test b, nixos-rebuild boot a", "a", RanBefore, ""},
		{"switch b, test c, nixos-rebuild boot a", "b", RanBefore, ""},
		{"nixos-rebuild test b, nixos-rebuild boot c", "a", ByNumber, "c:never-ran"},
		{"nixos-rebuild test b, boot b, nixos-rebuild switch c", "b", ByNumber, ""},
		{"switch b, nixos-rebuild rollback a, delete b, nixos-rebuild switch c", "a", ByNumber, ""},
		{"boot b, reboot a, nixos-rebuild switch c", "a", ByNumber, "b:never-ran"},
	} {
		history := SystemHistory(play(t, tt.story).Host)
		got := history.Rollback
		if got.System != tt.target || got.Rule != tt.rule || fmt.Sprint(history.Fates) != "map["+tt.skipped+"]" {
			t.Errorf("%s: got %+v and %v, want %q by rule %d and [%s]", tt.story, got, history.Fates, tt.target, tt.rule, tt.skipped)
		}
	}
}

func TestWhichRollbackGoesForward(t *testing.T) {
	history := History{Good: []Destination{{System: "good"}}}
	for to, want := range map[Destination]bool{
		{System: "left", Generation: 4}: true,
		{System: "left", Generation: 3}: false,
		{System: "good", Generation: 4}: false,
	} {
		if history.GoesForward(to, 3) != want {
			t.Errorf("from generation 3 to %+v: want %t", to, want)
		}
	}
}

func TestRollbackReturnsToTheGenerationThatRan(t *testing.T) {
	for story, want := range map[string]int{
		"switch b, boot a":                       2,
		"switch b, boot a, switch c, rollback b": 1,
		"boot b, switch a, switch c":             3,
		"switch b, switch a, switch c":           3,
	} {
		if got := SystemHistory(play(t, story).Host).Rollback; got.Generation != want {
			t.Errorf("%s: got %+v, want generation %d", story, got, want)
		}
	}
}
