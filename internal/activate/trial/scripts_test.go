package trial

import (
	"cmp"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

type files = scripttest.Files

const (
	grubEnv     = "/boot/grub/grubenv"
	staged      = "/boot/grub/deploy-ssh-trial"
	trialNote   = "/nix/var/deploy-ssh-trial"
	panicTime   = "/proc/sys/kernel/panic"
	profile     = "/nix/var/nix/profiles/system"
	withoutLock = "hold_id=d1; hold() { return 75; }\n"
)

var sampleBoot = Boot{ID: "d1", Toplevel: "/nix/store/c-new", Fallback: "/nix/store/b-old", LastResort: "/nix/store/a-booted", Timer: 30 * time.Second}

// inFallback makes a host with GRUB that has booted the first fallback of sampleBoot. /run/active lists its active units.
func inFallback(h *scripttest.Host) {
	h.Put(files{
		trialNote: "grub /boot/grub\n", staged: scripttest.Folder, grubEnv: grubenv("next_entry=deploy-ssh-trial-booted\n"),
		"/boot/grub/grub.cfg": "save_env next_entry\nmenuentry \"NixOS\" {\n  savedefault\n  linux /k init=/nix/store/b-old/init\n}\n",
		"/proc/cmdline":       "quiet deploy-ssh.previous=d1", panicTime: "7\n", "/run/active": "multi-user.target\n", "/sys/dev/block/8:1": scripttest.Folder,
		profile: "-> /nix/store/b-old", "/run/booted-system": "-> /nix/store/b-old", "/run/current-system": "-> /nix/store/b-old",
	})
	for _, system := range []string{sampleBoot.Toplevel, sampleBoot.Fallback, sampleBoot.LastResort} {
		h.Put(files{system + "/kernel": system, system + "/initrd": "", system + "/init": "", system + "/kernel-params": "panic=1 panic=3", system + "/systemd": "-> x-systemd-257"})
		h.StandIn(system+"/bin/switch-to-configuration", `[ "$NIXOS_NO_CHECK" = 1 ]`)
	}
	h.Answer("systemctl", "-q is-active *", `grep -qxF "$3" /run/active`, "is-active *", `grep -qxF "$2" /run/active && echo active`, "restart *", "exit 5", "*", ":")
	h.StandIn("findmnt", "echo ext4 8:1")
	h.StandIn("stat", `[ "$2" = '%X %Z' ] || original "$@"`) // nobody types on this host, whatever happens on the real one
	for _, name := range []string{"journalctl", "nix-env", "systemd-run"} {
		h.StandIn(name, "")
	}
}

func TestScriptsInAFallback(t *testing.T) {
	t.Parallel()
	watch := "set -- previous\n" + Scripts.Program("watch.sh", sampleBoot.inputs()).String()
	const reboots = "systemctl --no-block --job-mode=replace-irreversibly start reboot.target"
	const emergency = "emergency.target\n"
	stays := files{grubEnv: grubenv(""), panicTime: "3\n", "/run/deploy-ssh-trial": ""}
	for _, c := range []struct {
		name, script  string
		before, after files
		recoversAt    int
		status, takes int
		calls         []string
	}{
		{name: "two good checks end the watch", script: watch, takes: 10, after: stays},
		{name: "a slow boot is no failure", script: watch, before: files{"/run/active": ""}, takes: 30, after: stays},
		{name: "nor is one bad check at the end", script: watch, before: files{"/run/active": emergency}, recoversAt: 35, takes: 35, after: stays},
		{name: "a failed boot", script: watch, before: files{"/run/active": emergency + "multi-user.target\n"}, takes: 35, calls: []string{reboots},
			after: files{grubEnv: grubenv("next_entry=deploy-ssh-trial-booted\n"), trialNote + ".log": "previous-failed it went into emergency mode\n"}},
		{name: "after the host's own switch", script: watch, before: files{"/run/active": emergency, "/run/current-system": "-> /nix/store/c-new"}, takes: 35,
			calls: []string{"nix-env -p " + profile + " --set /nix/store/a-booted", "/nix/store/a-booted/bin/switch-to-configuration boot", reboots}},
		{name: "a try that the firmware has not counted", script: watch, takes: 35, calls: []string{reboots},
			before: files{"/run/active": emergency, trialNote: "systemd-boot /boot\n", "/boot/loader/entries/deploy-ssh-trial-previous+1.conf": ""},
			after:  files{"/boot/loader/entries/deploy-ssh-trial-previous+1.conf": scripttest.Absent}},
		{name: "a host that must not reboot", before: files{"/run/active": emergency}, takes: 3 * 43200,
			script: "sleep() { command sleep 43200; }\n" + strings.Replace(watch, "seconds='30'", "seconds=0", 1)},

		{name: "more time", script: extendScript(time.Minute), after: files{"/run/deploy-ssh-trial.logins": "0\n"}, calls: []string{
			"systemd-run --quiet --unit=deploy-ssh-trial-late --on-active=60 --timer-property=AccuracySec=1 --timer-property=DefaultDependencies=no " +
				"--timer-property=IgnoreOnIsolate=yes -p DefaultDependencies=no -p IgnoreOnIsolate=yes systemctl start --no-block deploy-ssh-trial.service"}},
		{name: "no timer in another boot", script: extendScript(time.Minute), before: files{"/proc/cmdline": "quiet"}},
		{name: "clearing", script: clearScript(true), after: stays},
		{name: "a sysctl has set the time after a panic", script: clearScript(true), before: files{panicTime: "60\n"}, after: files{panicTime: "60\n"}},
		{name: "the timer has elapsed", script: clearScript(true), before: files{"/run/active": "deploy-ssh-trial.service\n"}, status: 1, after: files{staged: scripttest.Folder}},
		{name: "the partition is not mounted", script: clearScript(true), before: files{"/boot": scripttest.Absent}, status: 1},
		{name: "that of an earlier deploy is gone", script: clearScript(false), before: files{"/boot": scripttest.Absent}, after: files{trialNote: scripttest.Absent}},
		{name: "a damaged note", script: clearScript(false), before: files{trialNote: "grub boot/grub\n"}, after: files{staged: scripttest.Folder}},
		{name: "a full grubenv", script: armScript(), before: files{staged + "/entry": "x\n", grubEnv: "#\na=b\n"}, status: 1, after: files{grubEnv: "#\na=b\n", staged + "/armed": scripttest.Absent}},
		{name: "a collected system", script: stageScript(sampleBoot), before: files{"/nix/store/c-new/init": scripttest.Absent}, status: 1},
		{name: "no clearing without the lock", script: withoutLock + clearScript(true), status: 75},
		{name: "no staging", script: withoutLock + stageScript(sampleBoot), status: 75},
		{name: "no fallbacks", script: withoutLock + fallbacksScript(sampleBoot), status: 75},
	} {
		scripttest.Each(t, c.name, func(t *testing.T, h *scripttest.Host) {
			inFallback(h)
			h.Put(c.before)
			h.At(scripttest.Uptime+cmp.Or(c.recoversAt, 1e6), ": >/run/active")
			result := h.Run(c.script)
			calls := h.Calls("systemctl --no-block", "systemd-run", "nix-env", "/nix/store")
			took := h.Uptime() - scripttest.Uptime
			if result.Status != c.status || took != c.takes || !slices.Equal(calls, c.calls) {
				t.Errorf("expected status %d after %d s and %q, got %+v after %d s and %q", c.status, c.takes, c.calls, result, took, calls)
			}
			h.Expect(c.after)
		})
	}
}

func TestStagedEntries(t *testing.T) {
	t.Parallel()
	const unit = "[Unit]\nDefaultDependencies=no\nIgnoreOnIsolate=yes\nConditionPathExists=!/run/deploy-ssh-trial\n"
	encodedUnit := regexp.MustCompile(`extra-unit\S*:(\S+)`)
	scripttest.Each(t, "GRUB", func(t *testing.T, h *scripttest.Host) {
		inFallback(h)
		h.Output(stageScript(sampleBoot))
		h.Output(fallbacksScript(sampleBoot))
		h.Expect(files{
			"/nix/var/nix/gcroots/deploy-ssh.trial/previous": "-> " + sampleBoot.Fallback,
			"/nix/var/nix/gcroots/deploy-ssh.trial/booted":   "-> " + sampleBoot.LastResort,
			staged + "/kernel": sampleBoot.Toplevel,
		})
		if mode := h.Mode(staged + "/booted-initrd"); mode != 0o600 {
			t.Errorf("an initrd, which can have secrets, has the mode %v", mode)
		}
		for entry, parts := range map[string][]string{
			"entry": {"then set default=0;", "set next_entry=deploy-ssh-trial-previous\n  save_env next_entry\n", "initrd\n  boot\n  reboot\n}",
				" deploy-ssh.trial=d1 deploy-ssh.fallback=b ", " systemd.mask=systemd-bless-boot.service ", " systemd.crash_action=reboot ",
				unit + "[Timer]\nOnActiveSec=30\n", unit + "FailureAction=reboot\n[Service]\nExecStart=/bin/sh " + trialNote + ".sh trial\n"},
			"previous": {"set next_entry=deploy-ssh-trial-booted\n  save_env next_entry\n  linux /k init=/nix/store/b-old/init deploy-ssh.previous=d1 ",
				" systemd.wants=deploy-ssh-trial-watch.service ", unit, trialNote + ".sh previous\n", "FailureAction=reboot-force", "-lt 30 ]"},
			"booted": {"set next_entry=deploy-ssh-trial-booted\n", "booted-initrd\n}"},
		} {
			text := h.Read(staged + "/" + entry)
			for _, match := range encodedUnit.FindAllStringSubmatch(text, -1) {
				decoded, _ := base64.StdEncoding.DecodeString(match[1]) // a damaged unit lacks its parts
				text += strings.ReplaceAll(string(decoded), h.Dir, "")
			}
			for _, part := range parts {
				if !strings.Contains(text, part) {
					t.Errorf("%s lacks %q:\n%s", entry, part, text)
				}
			}
		}
	})
}
