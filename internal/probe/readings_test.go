package probe

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// Each script, as the deployer sends it, prints the facts of its parts.
func TestReadings(t *testing.T) {
	const (
		old, running = "/nix/store/old", "/nix/store/new"
		identity     = "uid *; hostname web; machine-id id; boot-id " + scripttest.BootID + "; booted /nix/store/old; observed yes; "
		rebootNote   = "/nix/var/deploy-ssh-reboot"
	)
	leftovers := tree{
		"/nix/var/deploy-ssh-version": "2\n", "/nix/var/deploy-ssh-hold": "a b 0 0 ann\n", "/nix/var/deploy-ssh-origins/new": "ann\n",
		"/nix/var/deploy-ssh/steps": "one\n\ntwo", "/nix/var/deploy-ssh/failed": "x\n", "/etc/NIXOS": "", running + "/etc/hostname": "www\n",
	}
	const leftoverFacts = "state-version 2; hold a 0 0 ann; origin /nix/store/new deployed ann; open-step one; open-step two; failed-before-steps x; nixos yes; system-hostname www; "
	crashLoop := units{"a.service": justStarted + "NRestarts=1"}
	diesSoon := func(h *machine) {
		h.SetUnits(units{"a.service": justStarted})
		h.SetUnitsAt(uptime+4, units{"a.service": failed})
	}
	bootLog := func(lines ...string) func(*machine) {
		return func(h *machine) {
			diesSoon(h)
			h.Answer("journalctl", "-b -q -o cat _UID=0 + _TRANSPORT=kernel", scripttest.Print(lines...), "-q --file=*", ":")
		}
	}
	// Here want lists only some of the lines. One may end in *, and one that begins with ! must be missing.
	for _, e := range []example{
		{name: "a healthy host", call: ObserveForDeploy(running, WithBootLayoutIfDue()), files: merged(bootable, tree{"/run/systemd/system": folder, "/etc/os-release": "ID=nixos\n"}),
			want: identity + "running /nix/store/new; profile /nix/store/new; generation 10; valid yes; units-read yes; machine x86_64; nixos yes; systemd yes; link-times *; " +
				"tool-flock /bin/flock; tool-nix-env *; tool-nix-store *; tool-systemd-run *; boot-entry /nix/store/new; !boot-layout *; !wrapped *; !trial-left *; !baseline *"},
		{name: "all that deploys can leave", call: "salt=s secrets_folder=/run/deploy-ssh-secrets\n" + ObserveForDeploy(running), units: crashLoop,
			files: merged(leftovers, tree{
				baseline: "x y\nb\nc ActiveState=active\n", "/nix/var/deploy-ssh-rescue": "event x\n", "/nix/var/deploy-ssh-trial": "", "/run/deploy-ssh/unmade-entry": "z\n",
				"/run/deploy-ssh/x/boot.sh": "", "/run/nixos/start-list": "a\n", "/run/systemd/container": "lxc", "/nix/var/deploy-ssh-history": `test {"system":"/nix/store/new"}`,
				"/run/deploy-ssh-secrets/a": "", "/run/deploy-ssh-secrets/.maps/a,": "", "/run/deploy-ssh-secrets/.old/text/a": "", "/run/deploy-ssh-secrets/.old/system": "s\n",
				running + "/etc/deploy-ssh-secrets": "a b\n", running + "/switch-inhibitors": "{\n}", running + "/specialisation/s": "-> " + old,
			}),
			want: leftoverFacts + "baseline x y; baseline-failed b; !baseline-failed c; rescue event x; trial-left yes; unmade-entry z; run x boot cut *; list start-list; container lxc; " +
				"change test *; secret extra a; old-secrets s; needs-secret a; lacks-secret b; !lacks-secret a; inhibitors {}; specialisation *; restarting a.service"},
		{name: "a missing system", call: Observe("/nix/store/none"), files: tree{profile: "-> system-2-link", "/nix/var/deploy-ssh-origins": folder, "/etc/os-release": "ID=debian\n"},
			want: "!valid *; !nixos *; !systemd *; wrapped yes; profile /nix/store/older; origin /nix/store/new foreign *; origin /nix/store/older foreign *"},
		{name: "a half-copied system", call: Observe("/nix/store/older"), files: tree{rebootNote: "x " + running + "\n"}, want: "!valid *; !baseline *"},
		{name: "a rollback", call: ObserveEarlier(0, "", WithBootLayoutIfDue(), WithTrial()), files: merged(bootable, tree{rebootNote: "x " + old + "\n"}), prepare: withBootPartition, units: crashLoop,
			want: "chosen /nix/store/old; valid yes; history yes; boot-layout installer /nix/store/old read; trial obstacle replaced; restarting a.service; !baseline *"},
		{name: "extras", call: ObserveAll(running, WithBootLayout(), WithTrial(), WithUnitChanges()), prepare: withBootPartition,
			files: merged(bootable, tree{baseline: "x y\na.service ActiveState=active\n"}), units: units{"a.service": inactive},
			want: "history yes; boot-layout complete; trial obstacle none; trial wanted-loader grub *; trial booted-loader *; unit a.service *; unit-before a.service *; units-compared yes"},
		{name: "a loader", call: LoaderOf(running), files: bootable, want: "loader grub *; boot-layout installer *; boot-layout system *; boot-layout complete"},
		{name: "generations", call: ObserveGenerations(), files: leftovers, want: "past-stamp ann; past-foreign yes"},
		{name: "units", call: ObserveUnits(running), units: units{"a.service": inactive}, want: "unit a.service *; observed yes"},
		{name: "a reboot that nobody saw", call: ObserveChanges(running), want: "baseline x /nix/store/new; units-compared yes", prepare: bootLog(),
			files: tree{rebootNote: "x " + running + "\na ActiveState=active\n", "/run/booted-system": "-> " + running}},
		{name: "steady", call: ObserveSteady(running, 5*time.Second, 0), prepare: diesSoon, want: "failed a.service; unit a.service *; !alive *"},
		{name: "a boot", call: ObserveBooted(running, 5*time.Second), prepare: bootLog("booting system configuration "+old, "Activation script snippet 'etc' failed (1)"),
			want: "failed a.service; unit a.service *; boot-snippet etc; !boot-unlogged *"},
		{name: "a boot without a log", call: ObserveBooted(running, 0), prepare: bootLog(), want: "boot-unlogged yes"},
		{name: "failures", call: Failures, units: merged(crashLoop, units{"b.service": failed}), want: identity + "failed a.service; failed b.service; !darwin *"},
		{name: "a quiet watch", call: Watch(), files: merged(leftovers, tree{profile: "-> system-2-link"}),
			want: identity + "state-version 2; hold a *; running /nix/store/new; profile /nix/store/older; !units-read *"},
		{name: "a late failure", call: Watch(), units: units{"b.service": failed, "c.service": justStarted + pausing + "Result=signal"}, want: "failed b.service; restart-due c.service first"},
		{name: "a late crash loop", call: Watch(), units: crashLoop, want: "failed a.service; up-again a.service first"},
		{name: "a watch without systemd", call: Watch(), prepare: withoutSystemd, want: "units-error no bus"},
		{name: "no system", call: WithoutSystem, files: leftovers, prepare: func(h *machine) { h.StandIn("id", "echo 0") },
			want: identity + leftoverFacts + "no-system yes; valid yes; account 0:0; machine x86_64; tool-nix-env *"},
		{name: "a user's own steps", call: WithoutSystem, files: tree{"/nix/var/deploy-ssh/steps": "root's\n"}, want: "!open-step *; !nixos *"},
		{name: "secrets", call: "salt=s secrets='a 0 0 400 x 1 /var/a' secrets_folder=/run/s\n" + Secrets, want: identity + "secret missing a"},
		{name: "host keys", call: HostKeys, files: tree{"/etc/ssh/ssh_host_a_key.pub": "ssh-a AAAA comment", "/etc/ssh/ssh_host_a_key": "private key\n"}, want: "host-key ssh-a AAAA; !host-key private *"},
	} {
		scripttest.Each(t, e.name, func(t *testing.T, h *machine) {
			example{files: generations, units: units{"sshd.service": ""}, prepare: withJournal("", "a.service")}.applyTo(h)
			h.Mkdir("/nix/var/nix/db")
			h.Answer("nix-store", "--check-validity "+old, `[ "$NIX_REMOTE" = local ]`, "--check-validity /nix/store/older", "exit 1", "--check-validity /run/current-system", ":")
			h.Answer("uname", "-nm", "echo web x86_64", "-sn", "echo Linux web", "-m", "echo x86_64")
			h.Write("/run/deploy-ssh/activated", "id\n")
			e.applyTo(h)
			out := h.Output(e.call)
			for want := range strings.SplitSeq(e.want, "; ") {
				pattern, unwanted := strings.CutPrefix(want, "!")
				if hasLine(out, pattern) == unwanted {
					t.Errorf("expected %s", want)
				}
			}
			if t.Failed() {
				t.Log(out)
			}
		})
	}
}

func hasLine(text, pattern string) bool {
	prefix, isPrefix := strings.CutSuffix(pattern, "*")
	return slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool {
		return line == pattern || isPrefix && strings.HasPrefix(line, prefix)
	})
}
