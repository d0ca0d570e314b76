package units

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// system reads "NAME: LINE; LINE" for each file. The text "masked" masks it.
func system(files ...string) System {
	s, all := System{}, map[string]File{"multi-user.target": {Text: "[Unit]\n"}}
	for _, file := range files {
		name, text, _ := strings.Cut(file, ": ")
		text = strings.ReplaceAll(text, "; ", "\n")
		if name == "fstab" {
			s.Fstab = map[string]Mount{}
			for line := range strings.Lines(text) {
				f := strings.Fields(line)
				s.Fstab[f[1]] = Mount{f[0], f[2], f[3]}
			}
		} else {
			all[name] = File{Text: text, Masked: text == "masked", Unread: text == "unread"}
		}
	}
	s.Units = NewFolder(all)
	return s
}

func TestPredict(t *testing.T) {
	list := strings.Fields
	a := list("a.service")
	stopAndStart := Prediction{Stop: a, Start: a}
	const one, two = "a.service: [Service]; ExecStart=1", "a.service: [Service]; ExecStart=2"
	const wantsA = "multi-user.target.wants/a.service"
	for _, tt := range []struct {
		name, before, after string // files, separated by " | "
		states              string // units that are active, or UNIT=STATE
		want                Prediction
	}{
		{"unchanged", one, one, "a.service", Prediction{}},
		{"changed", one, two, "a.service", stopAndStart},
		{"changed while starting", one, two, "a.service=activating", stopAndStart},
		{"changed, not running", one, two, "", Prediction{}},
		{"changed, not running, wanted", one + " | " + wantsA, two + " | " + wantsA, "", Prediction{Wanted: a}},
		{"failed and wanted", one + " | " + wantsA, one + " | " + wantsA, "a.service=failed", Prediction{Wanted: a}},
		{"a finished one-shot", one + " | " + wantsA, one + " | " + wantsA, "", Prediction{}},
		{"new", "", one + " | " + wantsA, "", Prediction{Wanted: a}},
		{"new, behind a new target", "", one + " | b.target: [Unit]; Wants=a.service | multi-user.target.wants/b.target", "", Prediction{Wanted: a}},
		{"new, not wanted", "", one, "", Prediction{}},
		{"removed", one, "", "a.service", Prediction{Stop: a}},
		{"masked", one, "a.service: masked", "a.service", Prediction{Stop: a}},
		{"removed, but stays", one + "; [Unit]; X-StopOnRemoval=false", "", "a.service", Prediction{}},
		{"not from /etc", "", two, "a.service", Prediction{}},
		{"order, comments and [Install]", one + "; Nice=1", "a.service: [Service]; # x; Nice=1; ExecStart=1; [Install]; WantedBy=x", "a.service", Prediction{}},
		{"description", one, one + "; [Unit]; Description=x", "a.service", Prediction{}},
		{"the same key in another section", one, one + "; Description=x", "a.service", stopAndStart},
		{"a drop-in", one, one + " | a.service.d/o.conf: [Service]; Nice=1", "a.service", stopAndStart},
		{"a drop-in resets", two, one + " | a.service.d/o.conf: [Service]; ExecStart=; ExecStart=2", "a.service", Prediction{}},
		{"restart trigger", one, one + "; [Unit]; X-Restart-Triggers=x", "a.service", stopAndStart},
		{"reload trigger", one, one + "; [Unit]; X-Reload-Triggers=x", "a.service", Prediction{Reload: a}},
		{"reload trigger removed", one + "; [Unit]; X-Reload-Triggers=x", one, "a.service", Prediction{}},
		{"ExecReload", one, one + "; ExecReload=x", "a.service", Prediction{Reload: a}},
		{"ExecReload removed", one + "; ExecReload=x", one, "a.service", Prediction{}},
		{"reloadIfChanged", one, two + "; X-ReloadIfChanged=true", "a.service", Prediction{Reload: a}},
		{"restartIfChanged", one, two + "; X-RestartIfChanged=false", "a.service", Prediction{Kept: a}},
		{"RefuseManualStop", one, two + "; [Unit]; RefuseManualStop=yes", "a.service", Prediction{Kept: a}},
		{"stopIfChanged", one, two + "; X-StopIfChanged=false", "a.service", Prediction{Restart: a}},
		{"socket-activated", one + " | a.socket", two + " | a.socket", "a.service a.socket", Prediction{Stop: list("a.service a.socket"), Start: list("a.socket"), OnDemand: a}},
		{"another socket", one + " | b.socket", two + "; Sockets=b.socket | b.socket", "a.service b.socket", Prediction{Stop: list("a.service b.socket"), Start: list("b.socket"), OnDemand: a}},
		{"notSocketActivated", one + " | a.socket", two + "; X-NotSocketActivated=true | a.socket", "a.service a.socket", Prediction{Stop: list("a.service a.socket"), Start: list("a.service a.socket")}},
		{"gains a socket", one, two + " | a.socket", "a.service", Prediction{Stop: a, OnDemand: a}},
		{"loses its socket", one + " | a.socket", two, "a.service a.socket", Prediction{Stop: list("a.service a.socket"), Start: a}},
		{"socket", "a.socket: [Socket]; X=1", "a.socket: [Socket]; X=2", "a.socket", Prediction{Ignored: list("a.socket")}},
		{"timer", "a.timer: [Timer]; X=1", "a.timer: [Timer]; X=2", "a.timer", Prediction{Restart: list("a.timer")}},
		{"slice", "a.slice: [Slice]; X=1", "a.slice: [Slice]; X=2", "a.slice", Prediction{}},
		{"mount options", "a.mount: [Mount]; Options=1", "a.mount: [Mount]; Options=2", "a.mount", Prediction{Reload: list("a.mount")}},
		{"mount", "a.mount: [Mount]; What=1", "a.mount: [Mount]; What=2", "a.mount", Prediction{Restart: list("a.mount")}},
		{"/nix", "nix.mount: [Mount]; What=1", "nix.mount: [Mount]; What=2", "nix.mount", Prediction{Reload: list("nix.mount")}},
		{"template", "t@.service: [Service]; X=1", "t@.service: [Service]; X=2", "t@x.service", Prediction{Stop: list("t@x.service"), Start: list("t@x.service")}},
		{"instance removed", "t@.service | t@x.service.d/o.conf", "t@.service", "t@x.service t@y.service", Prediction{Stop: list("t@x.service")}},
		{"a target that only stops", "b.target", "b.target: [Unit]; X-StopOnReconfiguration=true; X-OnlyManualStart=true", "b.target", Prediction{Stop: list("b.target")}},
		{
			"dependents", one + " | b.service: [Unit]; Requires=a.service | c.service: [Unit]; PartOf=b.service | multi-user.target.wants/b.service",
			two + " | b.service: [Unit]; Requires=a.service | c.service: [Unit]; PartOf=b.service | multi-user.target.wants/b.service", "a.service b.service c.service",
			Prediction{Stop: a, Start: a, Dependents: list("b.service c.service"), StayDown: list("c.service")},
		},
		{
			"fstab", "fstab: a / x o; a /gone x o; a /auto x x-systemd.automount; a /my-disk x o; a /opt x o", "fstab: b / x o; b /my-disk x o; a /opt x p; a /new x o; a /no x noauto", "",
			Prediction{Stop: list("auto.automount gone.mount"), Restart: list(`my\x2ddisk.mount`), Reload: list("opt.mount"), Kept: list("-.mount"), Wanted: list("new.mount")},
		},
		{"unread", one, "a.service: unread", "a.service", Prediction{Unknown: []string{"the files of these units could not be read: a.service"}}},
	} {
		h := Host{States: map[string]string{"multi-user.target": "active"}}
		for _, word := range list(tt.states) {
			unit, state, given := strings.Cut(word, "=")
			if !given {
				state = "active"
			}
			h.States[unit] = state
		}
		got := Predict(system(strings.Split(tt.before, " | ")...), system(strings.Split(tt.after, " | ")...), h)
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestAnInterruptedSwitchIsFinished(t *testing.T) {
	h := Host{Start: []string{"a.service"}, Restart: []string{"b.service"}, Reload: []string{"c.service"}}
	got := Predict(System{Manager: "257"}, System{Manager: "258"}, h)
	if diff := cmp.Diff(Prediction{Start: h.Start, Restart: h.Restart, Reload: h.Reload, Systemd: true}, got); diff != "" {
		t.Error(diff)
	}
}

func TestStoppedUnitsStartAgain(t *testing.T) {
	const (
		wanted      = " | multi-user.target.wants/a.service"
		conditional = "a.service: [Unit]; ConditionPathExists=/x" + wanted
	)
	for _, tt := range []struct {
		name, files, unit string
		hasPassed, want   bool
	}{
		{"a service", "a.service" + wanted, "a.service", true, true},
		{"one that has never started", "a.service" + wanted, "a.service", false, true},
		{"a timer", "a.timer | multi-user.target.wants/a.timer", "a.timer", true, true},
		{"one that a wanted service requires", "b.service | a.service: [Unit]; Requires=b.service" + wanted, "b.service", true, true},
		{"a job that stays active", "a.service: [Service]; Type=oneshot; RemainAfterExit=true" + wanted, "a.service", true, true},
		{"its condition has passed", conditional, "a.service", true, true},
		{"its condition has failed", conditional, "a.service", false, false},
		{"a job that every switch runs", "a.service: [Service]; Type=oneshot" + wanted, "a.service", true, false},
		{"nothing wants it", "a.service", "a.service", true, false},
		{"it is masked", "a.service: masked" + wanted, "a.service", true, false},
	} {
		s := system(strings.Split(tt.files, " | ")...)
		h := Host{States: map[string]string{"multi-user.target": "active"}, Inactive: map[string]bool{tt.unit: tt.hasPassed}}
		if got := Predict(s, s, h).Wanted; (strings.Join(got, " ") == tt.unit) != tt.want {
			t.Errorf("%s: the switch would start %q", tt.name, got)
		}
	}
}
