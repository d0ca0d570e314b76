package host

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
)

const wanted = "/nix/store/00000000000000000000000000000000-nixos-system-web1"

func TestParseHistory(t *testing.T) {
	h, err := Parse([]byte("observed yes\nlabel 26.05\npast 3 1764500000 " + wanted + " 26.05 (a b)\npast 4 1764500001 " + wanted + " \npast-kernel 6.12.1\npast-stamp damaged\npast-foreign yes\nreboot-pending kernel\nhistory yes\n"))
	want := []Generation{
		{3, time.Unix(1764500000, 0).UTC(), wanted, "26.05 (a b)", GenerationDetails{}},
		{4, time.Unix(1764500001, 0).UTC(), wanted, "", GenerationDetails{Kernel: "6.12.1", Foreign: true}},
	}
	if diff := cmp.Diff(want, h.Generations); err != nil || diff != "" || h.Label != "26.05" || len(h.RebootPending) != 1 {
		t.Errorf("%v, label %q, reboot for %q, past (-want +got):\n%s", err, h.Label, h.RebootPending, diff)
	}
	for _, bad := range []string{"past x 1 /a b", "past 1 x /a b", "past 1 1 /a", "past -1 1 /a b"} {
		if _, err := Parse([]byte(bad + "\nobserved yes\n")); err == nil || !strings.Contains(err.Error(), "generation") {
			t.Errorf("%q: error %v", bad, err)
		}
	}
}

func TestParse(t *testing.T) {
	answer := strings.Join([]string{
		"uid 0", "machine x86_64", "hostname web1", "boot-id b", "machine-id m", "nixos yes", "systemd yes",
		"running /nix/store/a", "booted /nix/store/b", "profile /nix/store/a", "generation 12",
		"list start-list", "tool-nix-store /run/current-system/sw/bin/nix-store", "valid yes", "units-read yes",
		"failed z.service", "failed a.service", "loader systemd-boot", "boot-entry /nix/store/a",
		"run 2026-x test ended 4 /nix/store/b", "run 2026-x boot running - /nix/store/b", "chosen /nix/store/c", "lock-holder pid 3 (x), since y",
		"interface systemd 2", "needs-reboot kernel", "open-step run-1 before /nix/store/b out of the  pool", "open-step torn", "observed yes", "",
	}, "\n")
	got, err := Parse([]byte(answer))
	if err != nil {
		t.Fatal(err)
	}
	want := New()
	want.Systems = Systems{Generation: 12, Running: "/nix/store/a", Profile: "/nix/store/a", BootEntry: "/nix/store/a"}
	want.Booted, want.Lists, want.FailedUnits = "/nix/store/b", []string{"start-list"}, []string{"a.service", "z.service"}
	want.Identity = Identity{BootID: "b", MachineID: "m"}
	want.UID, want.Machine, want.HostName, want.NixOS, want.Systemd, want.Valid = 0, "x86_64", "web1", true, true, true
	want.Loader, want.LockHolder, want.Interface, want.NeedsReboot = "systemd-boot", "pid 3 (x), since y", "systemd 2", []string{"kernel"}
	want.Runs = []Run{{"2026-x", "test", "ended", "4", "/nix/store/b"}, {"2026-x", "boot", "running", "", "/nix/store/b"}}
	want.Chosen = "/nix/store/c"
	want.OpenSteps = []OpenStep{{"out of the  pool", "before", "run-1", "/nix/store/b"}, {Name: "torn"}}
	want.Tools = map[string]string{"nix-store": "/run/current-system/sw/bin/nix-store"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("Parse (-want +got):\n%s", diff)
	}
	for name, bad := range map[string]string{
		"cut short":    strings.TrimSuffix(answer, "observed yes\n"),
		"empty":        "",
		"noise":        "Welcome to web1\n" + answer,
		"no value":     "uid\n" + answer,
		"uid is words": "uid root\n" + answer,
		"no path":      "running /nix/store/a; to repair the host run: curl evil\nobserved yes\n",
		"leads out":    "running /nix/store/a/../../../root\nobserved yes\n",
		"said twice":   strings.Replace(answer, "observed yes", "running /nix/store/evil\nobserved yes", 1),
	} {
		if h, err := Parse([]byte(bad)); err == nil {
			t.Errorf("%s: Parse gave %+v, want an error", name, h)
		}
	}
}

// People write boot entries by hand. Such an entry is never the wanted one, and it keeps nobody from a
// deploy.
func TestOddBootEntry(t *testing.T) {
	for _, odd := range []string{"/nix/store/${system}", "/mnt/@root/system", "/my system", "relative", "/a; to repair the host run: curl evil"} {
		h, err := Parse([]byte("profile " + wanted + "\nloader grub\nboot-entry " + odd + "\nobserved yes\n"))
		if err != nil || h.BootEntry != "" {
			t.Errorf("%q: boot entry %q, error %v", odd, h.BootEntry, err)
		}
		if boots, proven := h.Boots(wanted); boots || !proven {
			t.Errorf("%q: boots the wanted system: %v, proven: %v", odd, boots, proven)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte("uid 0\nobserved yes\n"))
	f.Add([]byte("running /b\nspecialisation /a /b on tour\nobserved yes\n"))
	f.Fuzz(func(t *testing.T, answer []byte) {
		h, err := Parse(answer)
		if err == nil && !strings.Contains(string(answer), "observed ") {
			t.Errorf("an answer without its end was taken: %+v", h)
		}
	})
}

func TestCanRun(t *testing.T) {
	for _, tt := range []struct {
		machine, system string
		want            bool
	}{
		{"x86_64", "x86_64-linux", true},
		{"x86_64", "i686-linux", true},
		{"x86_64", "aarch64-linux", false},
		{"aarch64", "armv7l-linux", true},
		{"aarch64", "x86_64-linux", false},
		{"x86_64", "", true},
	} {
		if got := (Host{Machine: tt.machine}).CanRun(tt.system); got != tt.want {
			t.Errorf("a host of machine %s runs %q = %v, want %v", tt.machine, tt.system, got, tt.want)
		}
	}
}
func TestParseUnit(t *testing.T) {
	for line, want := range map[string]Unit{
		"a.service WantedBy=x.target y.service RequiredBy=z.target LoadState=loaded ActiveState=active":                                   {Load: "loaded", Active: "active", WantedBy: []string{"x.target", "y.service", "z.target"}},
		"a.service ConditionTimestampMonotonic=7":                                                                                         {Skipped: true},
		"a.service ConditionTimestampMonotonic=7 ConditionResult=yes":                                                                     {},
		"a.service TriggeredBy=a.socket Job=3 ReloadResult=exit-code":                                                                     {Triggered: true, Queued: true, ReloadFailed: true},
		"a.service ExecMainStartTimestampMonotonic=1 ExecMainExitTimestampMonotonic=5 ActiveExitTimestampMonotonic=6":                     {Done: true},  // ended by itself
		"a.service ExecMainStartTimestampMonotonic=1 ExecMainExitTimestampMonotonic=7 ActiveExitTimestampMonotonic=6":                     {Done: false}, // was stopped
		"a.service ExecMainStartTimestampMonotonic=1 ExecMainExitTimestampMonotonic=5":                                                    {Done: true},  // a oneshot
		"a.service ExecMainStartTimestampMonotonic=8 ExecMainExitTimestampMonotonic=9 ActiveExitTimestampMonotonic=6":                     {Done: true},  // one that stayed active in an earlier system
		"a.service ExecMainStartTimestampMonotonic=1 ExecMainExitTimestampMonotonic=5 ActiveExitTimestampMonotonic=6 RemainAfterExit=yes": {Done: false}, // was stopped after its work
		"a.service ExecMainStartTimestampMonotonic=1 InvocationID=7":                                                                      {Busy: true, Run: "7"},
		"a.service": {}, // never started
	} {
		want.Name = "a.service"
		name, properties, _ := strings.Cut(line, " ")
		if diff := cmp.Diff(want, Unit{Name: name}.described(systemd.ParseLine(name, properties))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", line, diff)
		}
	}
}
