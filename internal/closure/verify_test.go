package closure

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// It is 5000 o'clock. The machine has booted at 4000, and the host, which is a container, at 4100.
func TestVerifyScript(t *testing.T) {
	const kernel, mark = "/nix/store/kernel", "/run/deploy-ssh-copy.damaged/kernel"
	for _, tt := range []struct {
		name                  string
		times                 string // of the kernel's birth and last change; empty if it is gone
		inUse, intact, marked bool
		want                  bool
	}{
		{name: "copied in this boot", times: "4200 4200"},
		{name: "copied in this boot, without birth times", times: "0 4200"},
		{name: "old and in use", times: "10 10", inUse: true},
		{name: "old and intact", times: "10 10", intact: true},
		{name: "old", times: "4050 4050", want: true},
		{name: "old, and deduplicated since", times: "10 4200", want: true},
		{name: "the clock is not set", times: "9000 9000", want: true},
		{name: "gone", want: true},
		{name: "a repair has failed", times: "4200 4200", marked: true, want: true},
		{name: "a repair has succeeded", times: "4200 4200", marked: true, intact: true},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Mkdir("/run/current-system", "/nix/var/nix/gcroots")
			h.Write("/proc/1/stat", "1 (an init) "+strings.Repeat("0 ", 19)+"10000 0\n")
			h.Allow("echo")
			h.StandIn("date", "echo 5000")
			h.StandIn("stat", scripttest.Print("10 10 /nix/store/system", tt.times+" "+kernel))
			running, verdict := "/nix/store/other", "exit 1"
			if tt.inUse {
				running = kernel
			}
			if tt.intact {
				verdict = ":"
			}
			if tt.marked {
				h.Write(mark, "")
			}
			h.Answer("nix-store", "-qR /run/current-system", scripttest.Print(running), "-qR /nix/store/system", scripttest.Print(kernel, "/nix/store/system"),
				"--verify-path *kernel*", verdict, "--verify-path /nix/store/system", ":")
			got := h.Output(program("verify.sh", shell.Vars{"roots": "/nix/store/system", "toplevel": ""}))
			want := ""
			if tt.want {
				want = kernel + "\n"
			}
			if got != want || h.Exists(mark) != tt.want {
				t.Errorf("damaged: %q, want %q; marked: %t", got, want, h.Exists(mark))
			}
		})
	}
}

// A container restarts in less than a second, so the fractions of all three times matter.
func TestPathsAroundAQuickReboot(t *testing.T) {
	const before, after = "/nix/store/before", "/nix/store/after"
	for _, tt := range []struct {
		name        string
		now, uptime string
		initTicks   string // when the first process began; in each row, that is between 4101 and 4102 o'clock
	}{
		{name: "whole seconds", now: "5001.000000000", uptime: "1000.00", initTicks: "10000"},
		{name: "late in a second", now: "5001.990000000", uptime: "1000.00", initTicks: "10000"},
		{name: "the fractions add up to a second", now: "5000.700000000", uptime: "1000.00", initTicks: "10060"},
		{name: "the uptime's fraction is the largest", now: "5002.100000000", uptime: "1000.90", initTicks: "10000"},
		{name: "a date without nanoseconds", now: "5001.%N", uptime: "1000.00", initTicks: "10000"},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Write("/proc/uptime", tt.uptime+" 0\n")
			h.Write("/proc/1/stat", "1 (init) "+strings.Repeat("0 ", 19)+tt.initTicks+" 0\n")
			seconds, _, _ := strings.Cut(tt.now, ".")
			h.Answer("date", "+%s", scripttest.Print(seconds), "+%s.%N", scripttest.Print(tt.now))
			h.StandIn("stat", scripttest.Print("4101 4101 "+before, "4102 4102 "+after, "10000 10000 /nix/store/future"))
			script := scripts.Program("leftovers.sh", nil).Call("made_since_boot", before+"\n"+after)
			if got := h.Output(script.String()); got != after+"\n" {
				t.Errorf("made since the boot: %q, want only %s", got, after)
			}
		})
	}
}

func TestInputsOfBuildsAreReadOnce(t *testing.T) {
	scripttest.Each(t, "two deploys", func(t *testing.T, h *scripttest.Host) {
		h.Mkdir("/nix/var/nix/gcroots")
		h.Allow("echo")
		h.Answer("nix-store", "-qR --include-outputs /nix/store/a.drv", scripttest.Print("/nix/store/gcc", "/nix/store/source"), "-qR", ":",
			"--verify-path *source", "exit 1", "--verify-path /nix/store/gcc", ":")
		var readings []int
		for range 2 {
			if got := h.Output(program("verify.sh", shell.Vars{"roots": "/nix/store/a.drv", "toplevel": "", "builds": true})); got != "/nix/store/source\n" {
				t.Errorf("damaged: %q", got)
			}
			readings = append(readings, len(h.Calls("nix-store --verify-path /nix/store/gcc")))
		}
		if readings[0] == 0 || readings[1] != readings[0] {
			t.Errorf("readings of the intact input after each deploy: %v", readings)
		}
	})
}

func TestFreeMemory(t *testing.T) {
	for limit, want := range map[string]string{"max": "900\n", "512000": "400\n", "99999999": "900\n"} {
		scripttest.Each(t, limit, func(t *testing.T, h *scripttest.Host) {
			h.Write("/proc/meminfo", "MemFree: 10 kB\nMemAvailable:   900 kB\n")
			h.Remove("/proc/self")
			h.Write("/proc/self/cgroup", "0::/user.slice/session.scope\n")
			h.Write("/sys/fs/cgroup/user.slice/memory.max", limit+"\n")
			h.Write("/sys/fs/cgroup/user.slice/memory.stat", "anon 102400\nfile 300000\n")
			if got := h.Output(scripts.Program("memory.sh", nil).Call("free_memory").String()); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
