package trial

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// stageAll prepares a trial of "new", with "old" as its fallback and "booted" as its last resort.
func (h tree) stageAll(timer time.Duration) {
	h.t.Helper()
	b := Boot{ID: "run-1", Toplevel: h.new, Fallback: h.system("old"), LastResort: h.system("booted"), Timer: timer}
	h.must(Stage(h.t.Context(), h, b, time.Minute))
	h.must(StageFallbacks(h.t.Context(), h, b, time.Minute))
}

// start changes the files as a loader does when it starts the entry of "new" or "old", and as that system's boot does.
// tests/boots checks this against the real loaders.
func (h tree) start(loader, system string) {
	h.t.Helper()
	entry, next, mark := "deploy-ssh-trial", "deploy-ssh-trial-previous", "trial"
	if system == "old" {
		entry, next, mark = next, "deploy-ssh-trial-booted", "previous"
	}
	if loader == "grub" {
		h.write("boot/grub/grubenv", grubenv("next_entry="+next+"\n"))
	} else {
		_ = os.Remove(h.root + "/" + efivars + "LoaderEntryOneShot-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f") // only the trial has it
		h.must(os.Rename(h.path("boot/loader/entries/"+entry+"+1.conf"), h.path("boot/loader/entries/"+entry+"+0-1.conf")))
	}
	h.write("proc/cmdline", "init=/x deploy-ssh."+mark+"=run-1")
	h.link("run/booted-system", h.system(system))
	h.link("run/current-system", h.system(system))
}

// watch runs the host's own script, and reports whether it has succeeded.
func (h tree) watch(mode string) bool {
	return h.Run(h.t.Context(), remote.Script{Text: `exec sh "$root/nix/var/deploy-ssh-trial.sh" ` + mode}) == nil
}

func (h tree) has(name string) bool {
	_, err := os.Stat(h.root + "/" + name)
	return err == nil
}

var loaders = []string{"grub", "systemd-boot"}

func TestEachSystemStartsOnce(t *testing.T) {
	t.Parallel()
	for _, loader := range loaders {
		h := newTree(t, loader)
		if loader == "systemd-boot" { // as with bootCounting
			h.write("boot/loader/loader.conf", "timeout 5\npreferred nixos-1.conf\ndefault nixos-*\n")
		}
		before := h.files()
		h.stageAll(time.Minute)
		if !h.startsNext("old") {
			t.Errorf("%s: staging has changed what the host boots", loader)
		}
		h.arm()
		for _, system := range []string{"new", "old", "booted"} {
			if !h.startsNext(system) {
				t.Fatalf("%s doesn't start %s: %q", loader, system, h.files())
			}
			if system != "booted" {
				h.start(loader, system)
			}
		}
		h.must(Clear(t.Context(), h, true))
		if diff := cmp.Diff(before, h.files()); diff != "" {
			t.Errorf("%s: (-before +after)\n%s", loader, diff)
		}
	}
}

func TestARebootOutOfATrialStartsWithTheFallback(t *testing.T) {
	t.Parallel()
	for _, loader := range loaders {
		h := newTree(t, loader)
		h.new = ""
		h.stageAll(time.Minute)
		h.arm()
		first := h.startsNext("old")
		h.start(loader, "old")
		if !first || !h.startsNext("booted") {
			t.Errorf("%s: got %q", loader, h.files())
		}
	}
}

func TestTheLastResortSharesAKernel(t *testing.T) {
	t.Parallel()
	for _, loader := range loaders {
		h := newTree(t, loader)
		h.stageAll(time.Minute)
		if got := h.files(); !strings.Contains(got["boot/deploy-ssh-trial/booted-kernel"]+got["boot/grub/deploy-ssh-trial/booted-kernel"], "booted kernel") {
			t.Errorf("%s: its own kernel was not copied: %q", loader, got)
		}
		h.link("nix/store/booted/kernel", h.system("old")+"/kernel")
		h.link("nix/store/booted/initrd", h.system("old")+"/initrd")
		h.stageAll(time.Minute)
		got := h.files()
		entry := got["boot/deploy-ssh-trial/booted"] + got["boot/grub/deploy-ssh-trial/booted"]
		if !strings.Contains(entry, "linux /k") || !strings.Contains(entry, " init="+h.system("booted")+"/init quiet panic=3\n") {
			t.Errorf("%s: got the entry\n%s", loader, entry)
		}
	}
}

// network is what a host's programs say about it.
type network struct{ route, address, neighbour, active string }

var working = network{
	route: "default via 192.0.2.1 dev eth0 proto static", address: "2: eth0 inet 192.0.2.7/24 scope global\n5: wg0 inet 10.9.0.2/24 scope global",
	neighbour: "192.0.2.1 lladdr 52:54:00:00:00:01 STALE", active: "multi-user.target sshd.service",
}

// connect gives the host a network and units, and shortens its sleeps.
func (h tree) connect(n network) {
	h.program("ip", `case $* in
'-4 route'*) echo '`+n.route+`' ;;
*address*) echo '`+n.address+`' ;;
neighbour*) echo '`+n.neighbour+`' ;;
esac`)
	h.program("systemctl", `case $* in *reboot.target) : >"$root/rebooted"; exit ;; esac
for unit; do case ' `+n.active+` ' in *" $unit "*) exit ;; esac; done
exit 3`)
	h.program("sleep", `PATH=${PATH#*:} exec sleep 0.1`)
	h.program("journalctl", "")
}

func TestOnlyEvidenceLeadsToTheLastResort(t *testing.T) {
	tooltest.Slow(t)
	t.Setenv("SSH_CONNECTION", "10.9.0.1 50000 10.9.0.2 22")
	for _, tt := range []struct {
		name  string
		spoil func(*network)
		want  string
	}{
		{"no login", func(*network) {}, ""},
		{"a service still starts", func(n *network) { n.active = "sshd.service" }, ""},
		{"sshd starts on demand", func(n *network) { n.active = "multi-user.target sshd.socket" }, ""},
		{"a link has another name", func(n *network) { n.address = "5: vpn inet 10.9.0.2/24 scope global" }, ""},
		{"emergency mode", func(n *network) { n.active = "emergency.target" }, "it went into emergency mode"},
		{"no route", func(n *network) { n.route = "" }, "it had no default route"},
		{"no carrier", func(n *network) { n.route += " linkdown" }, "it had no default route"},
		{"no VPN", func(n *network) { n.address = "2: eth0 inet 192.0.2.7/24 scope global" }, "it had no address on wg0"},
		{"a wrong gateway", func(n *network) { n.neighbour = "192.0.2.1 FAILED" }, "its gateway did not answer"},
		{"no sshd", func(n *network) { n.active = "multi-user.target" }, "sshd did not start"},
	} {
		for _, loader := range loaders {
			h, now := newTree(t, loader), working
			h.connect(now)
			h.stageAll(time.Second)
			h.arm()
			h.start(loader, "new")
			h.start(loader, "old")
			tt.spoil(&now)
			h.connect(now)
			h.watch("previous")
			next := map[bool]string{true: "old", false: "booted"}[tt.want == ""]
			if got := Postmortem(t.Context(), h, "run-1").FallbackFailure; got != tt.want || h.has("rebooted") != (tt.want != "") || !h.startsNext(next) {
				t.Errorf("%s, %s: expected %q and next %s, got %q, a reboot: %v, and next %[4]s: %[7]v", tt.name, loader, tt.want, next, got, h.has("rebooted"), h.startsNext(next))
			}
		}
	}
}

func TestALoginRefutesTheEvidence(t *testing.T) {
	t.Parallel()
	h := newTree(t, "grub")
	h.connect(working)
	h.stageAll(time.Second)
	h.arm()
	h.start("grub", "old")
	h.connect(network{active: working.active})
	h.program("journalctl", "echo Accepted publickey for root")
	h.watch("previous")
	if h.has("rebooted") || !h.startsNext("old") {
		t.Errorf("the host has given up a system to which somebody has logged in: %q", h.files())
	}
}

func TestOnlyAPersonsSwitchStopsTheTimer(t *testing.T) {
	t.Parallel()
	const login = "Accepted publickey for root"
	typed := func(h tree) {
		h.write("dev/tty1", "")
		h.must(os.Chtimes(h.path("dev/tty1"), time.Now().Add(time.Minute), time.Time{}))
	}
	for _, tt := range []struct {
		name, journal string
		switches      bool
		more          func(tree)
		stays         bool
	}{
		{name: "nothing happens"},
		{name: "only a login", journal: login},
		{name: "a switch over SSH", journal: login, switches: true, stays: true},
		{name: "a switch on a console", switches: true, more: typed, stays: true},
		{name: "a switch and a logout", journal: "pam_unix(login:session): session closed for user root", switches: true, stays: true},
		{name: "autoUpgrade", switches: true},
		{name: "autoUpgrade and an automatic login", journal: "pam_unix(login:session): session opened for user kiosk", switches: true, more: func(h tree) { h.write("dev/tty1", "") }},
		{name: "autoUpgrade after our own login", journal: login, switches: true, more: func(h tree) { h.must(Extend(t.Context(), h, time.Minute)) }},
	} {
		h := newTree(t, "grub")
		menu := h.files()["boot/grub/grub.cfg"]
		h.write("old.cfg", menu)
		h.write("nix/store/old/bin/switch-to-configuration", "#!/bin/sh\ncp \"$root/old.cfg\" \"$root/boot/grub/grub.cfg\"\n")
		h.link("nix/var/nix/profiles/system-4-link", h.system("old"))
		h.program("nix-env", `[ "$3 $4" = '--switch-generation 4' ] && ln -sfn system-4-link "$2"`)
		h.program("journalctl", "echo '"+tt.journal+"'")
		h.program("systemd-run", "")
		h.stageAll(time.Minute)
		h.arm()
		h.start("grub", "new")
		if tt.switches {
			h.link("nix/var/nix/profiles/system", h.new)
			h.write("boot/grub/grub.cfg", strings.ReplaceAll(menu, h.system("old"), h.new))
		}
		if tt.more != nil {
			tt.more(h)
		}
		next := map[bool]string{true: "new", false: "old"}[tt.stays]
		if stays := h.watch("trial"); stays != tt.stays || !h.startsNext(next) {
			t.Errorf("%s: the host stays: %v, and starts %s next: %v", tt.name, stays, next, h.startsNext(next))
		}
		if guarded := strings.Contains(h.files()["boot/grub/grub.cfg"], "deploy-ssh.previous="); guarded == tt.stays {
			t.Errorf("%s: the menu has the fallbacks: %v", tt.name, guarded)
		}
		if undone := Postmortem(t.Context(), h, "run-1").OwnSwitch; undone != (tt.switches && !tt.stays) {
			t.Errorf("%s: the host says that it has undone a switch: %v", tt.name, undone)
		}
	}
}

func TestPostmortemFindsAnIgnoredEntry(t *testing.T) {
	t.Parallel()
	for _, loader := range loaders {
		h := newTree(t, loader)
		h.program("journalctl", "")
		h.must(h.stage(time.Minute))
		h.arm()
		if got := Postmortem(t.Context(), h, "run-1"); got.IgnoredBy != loader || !got.NeverStarted() {
			t.Errorf("%s has not started the trial, but got %+v", loader, got)
		}
		h.start(loader, "new")
		if got := Postmortem(t.Context(), h, "run-1"); got.NeverStarted() {
			t.Errorf("%s has started the trial, but got %+v", loader, got)
		}
	}
}
