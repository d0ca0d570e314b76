package activate

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/switchtest"
)

func runOf(action Action) func(*scripttest.Host, Run) string {
	return func(h *scripttest.Host, r Run) string {
		r.Action = action
		h.Answer("nix-env",
			"* --set *", `ln -sfn "$4" "$2-9-link"; ln -sfn system-9-link "$2"`,
			"* --switch-generation *", `ln -sfn "system-$4-link" "$2"`)
		h.StandIn("df", "echo; echo disk 1 1 99999999")
		return switchtest.AsUnit(h, string(action), runProgram(r).String())
	}
}

func recorded(r *Run) {
	r.Stamp = "ann"
	r.Change = "{}"
}

// The dry run is the smallest program with the locks and retries that all runs share.
func TestTurnsAndRetries(t *testing.T) {
	const run = ourDir + "dry-activate"
	once, twice := lines{"new dry-activate"}, lines{"new dry-activate", "new dry-activate"}
	runCases(t, runOf(DryActivate), []scriptCase{
		{name: "a dry run records nothing", run: recorded, prelude: "export LC_ALL=C", actions: once,
			onSwitch: `echo "[$LC_ALL,$NIXOS_NO_CHECK,$NIXOS_INSTALL_BOOTLOADER]"; flock -n /run/deploy-ssh/lock did find our lock free`, says: lines{"[,,0]"},
			after: files{historyFile: absent, baselineNote: absent, run + ".tries": "1\n", "/run/deploy-ssh/holder": "d1 dry-activate " + newSystem + "\n"}},
		{name: "a withdrawn run", before: files{run + ".sh": absent}},
		{name: "the deploy keeps its lock", prelude: locked, actions: lines{"keep_hold", "hold", "new dry-activate"}},
		{name: "another deploy has taken the host", prelude: ousted, status: 76, after: files{run + ".why": "superseded yes\n"}},
		{name: "another run has our lock", prelude: "exec 7>>/run/deploy-ssh/lock; flock 7", before: files{"/run/deploy-ssh/holder": "d2"},
			status: 75, takes: 4, says: lines{"held by deploy-ssh run d2"}, after: files{run + ".locked": "deploy-ssh run d2\n", run + ".tries": "3\n"}},
		{name: "another switch ends", tools: tools{"stat": `case $2 in %D*) echo 1 7 ;; *) original "$@" ;; esac`},
			before: files{"/run/nixos/switch-to-configuration.lock": "", "/proc/locks": "1: FLOCK ADVISORY WRITE 5000000 00:01:7 0 EOF\n"},
			at:     map[int]string{4: ": >/proc/locks"}, takes: 4, actions: once, after: files{run + ".locked": absent}},
		{name: "only the last try's output counts", onSwitch: switchtest.MeetsLockOnce + "; exit 11", status: 11, takes: 2, actions: twice},
		{name: "a stale list is moved once", onSwitch: "mkdir -p /run/nixos; echo $n >/run/nixos/reload-list; echo Error: Failed to get unit x; exit 1",
			status: 1, actions: twice, after: files{ourDir + "reload-list": "1\n"}},
		{name: "another failure keeps the list", before: files{"/run/nixos/reload-list": "x\n"}, onSwitch: "exit 1", status: 1, actions: once},
		{name: "a user has logged out", onSwitch: "echo warning: user activation for ann failed; exit 4", tools: tools{"id": "echo 1000"},
			status: 4, takes: 12, actions: twice, says: lines{"no systemd of their own runs for user ann"}},
		{name: "a lingering user was removed", onSwitch: "echo warning: user activation for ann failed; exit 4", tools: tools{"id": "echo no such user >&2; exit 1"},
			status: 4, actions: once, says: lines{"ignoring the removed user ann"}, omits: lines{"no such user", "no systemd"}},
		{name: "a user is gone half-way", onSwitch: "[ $n != 1 ] || { echo Error: Failed to get GID for ann; exit 1; }", takes: 12, actions: twice},
		{name: "a unit has failed beside a user", onSwitch: "echo warning: user activation for ann failed; echo warning: the following units failed: a; exit 4",
			tools: tools{"id": "echo 1000"}, systemctl: lines{"* show user@1000.service", "echo active"}, status: 4, actions: once, omits: lines{"no systemd"}},
	})
}

func TestActivation(t *testing.T) {
	const (
		newNote     = oldSystem + " " + newSystem + "\n"
		earlierNote = thirdSystem + " " + oldSystem + "\nbroken.service\n"
		longerNote  = thirdSystem + " " + oldSystem + " " + newSystem + "\nbroken.service\n"
		// hasBegun shows whether the rollback timer has something to undo.
		hasBegun = "trap '[ ! -L " + ourDir + "test.began ] || did begin' EXIT"
	)
	once := lines{"new test"}
	fresh := func(r *Run) { r.FreshBaseline = true }
	changedApp := files{oldSystem + unitFiles + "app.service": "a", newSystem + unitFiles + "app.service": "b"}
	restartsApp := `read -r n </run/switches; printf 'Id=app.service\nLoadState=loaded\nActiveState=active\nInvocationID=run%s\n' $n`
	runCases(t, runOf(Test), []scriptCase{
		{name: "a good one", run: recorded, prelude: hasBegun, before: files{rescueNote: "old"}, actions: lines{"new test", "begin"},
			systemctl: lines{"-P ExecMainStart*d1-test.service", "echo 990000000", "-P UnitsLoad*", "echo 990001000"},
			contains:  files{baselineNote: newNote + "\n\napp.service LoadState=loaded ActiveState=active"},
			after: files{ourDir + "test.good": "", ourDir + "test.why": "reached " + newSystem + "\n", ourDir + "test.unloaded": absent,
				rescueNote: absent, historyFile: "test 1 {}\n", origins + "new": "ann\n", origins + "old": "",
				"/run/deploy-ssh/activated": "d1\n", "/run/deploy-ssh/ahead": "10000\n", profile: "-> system-1-link"}},
		{name: "a retry adds to the history once", run: recorded, onSwitch: switchtest.MeetsLockOnce, takes: 2, actions: lines{"new test", "new test"},
			after: files{historyFile: "test 1 {}\n"}, contains: files{baselineNote: newNote, "/nix/var/deploy-ssh-version": "\n"}},
		{name: "a second switch keeps the mark of the first", tools: tools{"id": "echo 1000"}, takes: 12, actions: lines{"new test", "new test"}, after: files{ourDir + "test.began": "-> first"},
			onSwitch: "activate; [ $n != 1 ] || { ln -sfn first " + ourDir + "test.began; echo warning: user activation for ann failed; exit 4; }"},
		{name: "a failed one", prelude: hasBegun, onSwitch: "exit 1", status: 1, actions: lines{"new test", "begin"},
			after: files{ourDir + "test.good": absent, historyFile: absent, origins: absent}, contains: files{baselineNote: newNote}},
		{name: "a pre-switch check refuses", prelude: hasBegun, onSwitch: "echo Pre-switch checks failed; exit 1", systemctl: lines{"-P UnitsLoad*", "echo 5000"},
			status: 1, actions: once, after: files{baselineNote: absent, ourDir + "test.unloaded": absent}},
		{name: "a refusal keeps an earlier note", prelude: hasBegun, before: files{baselineNote: earlierNote}, onSwitch: "exit 100",
			status: 100, actions: once, after: files{baselineNote: longerNote}},
		{name: "no refusal after a change", prelude: hasBegun, onSwitch: "activate; exit 100",
			status: 100, actions: lines{"new test", "begin"}, contains: files{baselineNote: newNote}},
		{name: "it never gets the lock", run: func(r *Run) { r.Attempts = 1 }, prelude: hasBegun, onSwitch: switchtest.MeetsLockOnce, status: 75, actions: once,
			after: files{baselineNote: absent}},
		{name: "a lock keeps an earlier note", run: func(r *Run) { r.Attempts = 1 }, prelude: hasBegun, before: files{baselineNote: earlierNote}, onSwitch: switchtest.MeetsLockOnce,
			status: 75, actions: once, after: files{baselineNote: longerNote}},
		{name: "the try after a lock makes the note again", prelude: hasBegun, onSwitch: switchtest.MeetsLockOnce + "; exit 1", status: 1, takes: 2,
			actions: lines{"new test", "new test", "begin"}, contains: files{baselineNote: newNote}},
		{name: "the units can't be listed", prelude: hasBegun, systemctl: lines{"--all * list-units", "echo no bus; exit 1"}, status: 77, says: lines{"no bus"}},
		{name: "the last deploy ended well", run: fresh, before: files{baselineNote: earlierNote}, actions: once,
			systemctl: lines{"--all --property=*", scripttest.Print("Id=app.service", "ActiveState=failed")}, contains: files{baselineNote: newNote + "app.service\n"}},
		{name: "but somebody has switched since", run: fresh, before: files{baselineNote: earlierNote, currentSystem: "-> " + thirdSystem},
			actions: once, after: files{baselineNote: longerNote}},
		{name: "a retraction", run: func(r *Run) { fresh(r); r.Retracts = true }, before: files{acceptedNote: earlierNote},
			actions: once, after: files{baselineNote: longerNote, acceptedNote: absent}},
		{name: "a retraction of another system", run: func(r *Run) { r.Retracts = true }, before: files{acceptedNote: newNote}, actions: once, after: files{acceptedNote: newNote}},
		{name: "an unseen boot", before: files{rebootNote: earlierNote, acceptedNote: earlierNote, "/run/booted-system": "-> " + oldSystem},
			actions: once, after: files{baselineNote: longerNote, acceptedNote: earlierNote}},
		{name: "a failed reload is repeated", before: with(changedApp, files{baselineNote: earlierNote}), actions: once,
			systemctl: lines{"--all --property=*", scripttest.Print("Id=app.service", "ReloadResult=timeout", "", "Id=gone.service", "ReloadResult=timeout")},
			after:     files{"/run/nixos/reload-list": "app.service\n"}},
		{name: "systemd refuses to load the units", before: changedApp, systemctl: lines{"-P UnitsLoad*", "echo 5000", "--all --property=*", restartsApp}, actions: once,
			after: files{ourDir + "test.unloaded": "yes\n", "/run/nixos/restart-list": "app.service\n", "/run/nixos/start-list": "multi-user.target\n"}},
		{name: "and nothing was restarted", before: changedApp, systemctl: lines{"-P UnitsLoad*", "echo 5000"}, actions: once, after: files{"/run/nixos/restart-list": absent}},
		{name: "a socket has moved", before: changedApp,
			systemctl: lines{"*list-sockets", "read -r n </run/switches; echo :8$n Stream app.socket app.service", "-P ActiveEnter*", "echo 5000",
				"-P Triggers *", "echo app.service", "-q is-active app.service", ":"},
			actions: lines{"new test", "--job-mode=ignore-requirements stop app.service", "restart app.socket", "start app.service"}, after: files{"/run/deploy-ssh/deaf": absent}},
	})
}

func TestBootEntry(t *testing.T) {
	const hidden, extlinux = "/nix/var/nix/profiles/deploy-ssh-removed-2", "a-extlinux-conf-builder.sh"
	usual := lines{"nix-env --set new", "new boot"}
	superseded := files{ourDir + "boot.why": "superseded yes\n"}
	second := files{profile + "-2-link": "-> " + newSystem}
	early := files{ourDir + "boot.sh": absent, ourDir + "boot.early": ""}
	prunes := func(r *Run) {
		r.Toplevel = oldSystem
		r.Present = 1
		r.Surplus = []int{1, 2, 3}
		r.DeleteFirst = lines{"/boot/kernel"}
	}
	otherInstaller := func(r *Run) { r.InstallerOf = thirdSystem }
	installer := files{thirdSystem + "/bin/switch-to-configuration": "export INSTALL_BOOTLOADER='/nix/store/install -v'\n"}
	installs := func(command string) string { return "export INSTALL_BOOTLOADER='/nix/store/" + command + "'" }
	lanzaboote := files{"/nix/store/hook": "/nix/store/tool/bin/lzbt install /boot /nix/var/nix/profiles/system-*-link\n"}
	toSecond := func(r *Run) { r.Generation = 2 }
	// The default is generation 3. The current one has failed to get its entry.
	fullESP := with(lanzaboote, with(second, files{
		profile + "-3-link": "-> " + oldSystem, "/boot/EFI/nixos/initrd..tmp": "",
		"/boot/EFI/Linux/nixos-generation-2-a.efi": "", "/boot/EFI/Linux/nixos-generation-3-a.efi": "", "/boot/EFI/Linux/nixos-generation-10-a.efi": "",
	}))
	makesRoom := func(r *Run) { r.Toplevel, r.Present, r.Surplus = oldSystem, 1, []int{2} }
	seesOnlyThird := installs("hook") + "\n[ \"$(echo " + profile + "-*-link)\" = " + profile + "-3-link ] || exit 9\n"
	runCases(t, runOf(Boot), []scriptCase{
		{name: "a new generation", run: recorded, actions: usual, after: files{unmadeEntry: absent, historyFile: "boot 9 {}\n", origins + "new": "ann\n"},
			contains: files{ourDir + "boot.found": "trial replaced " + oldSystem + "\n"}},
		{name: "options", run: func(r *Run) { r.InstallBootloader, r.NoCheck = true, true }, onSwitch: `echo "[$NIXOS_NO_CHECK,$NIXOS_INSTALL_BOOTLOADER]"`,
			says: lines{"[1,1]"}, actions: usual, contains: files{ourDir + "boot.found": "run d1 boot running"}},
		{name: "an earlier generation", run: toSecond, onSwitch: installs(extlinux), before: second, actions: lines{"nix-env --switch-generation 2", "new boot"}},
		{name: "that has another system by now", run: func(r *Run) { r.Generation = 1 }, onSwitch: installs(extlinux), actions: usual},
		{name: "a new one all the same", run: func(r *Run) { r.Generation, r.NewGeneration = 2, true }, onSwitch: installs(extlinux), before: second, actions: usual},
		{name: "lanzaboote needs the newest", run: toSecond, onSwitch: installs("hook"), before: with(second, lanzaboote), actions: usual},
		{name: "even if the profile has the system", onSwitch: installs("hook"), before: with(with(second, lanzaboote), files{profile: "-> system-2-link"}), actions: usual},
		{name: "an unknown loader may", run: toSecond, before: second, actions: usual},
		{name: "a container has none", run: toSecond, before: with(second, files{"/run/systemd/container": "lxc"}), actions: lines{"nix-env --switch-generation 2", "new boot"}},
		{name: "a retry sets the profile once", onSwitch: installs(extlinux) + "\n" + switchtest.MeetsLockOnce, takes: 2, actions: append(usual, "new boot"), contains: files{ourDir + "boot.found": "replaced " + oldSystem}},
		{name: "somebody has switched", before: files{currentSystem: "-> " + thirdSystem}, status: 76, after: with(superseded, files{unmadeEntry: absent})},
		{name: "somebody sets the profile between tries", onSwitch: switchtest.MeetsLockOnce, at: map[int]string{1: "ln -sfn system-1-link " + profile},
			status: 76, takes: 2, actions: usual, after: superseded},
		{name: "the profile can't be set", before: files{"/nix/var/nix/db/schema": ""}, tools: tools{"nix-env": "echo $NIX_REMOTE disk full; exit 1"}, status: 76, actions: usual[:1],
			after: files{ourDir + "boot.why": "profile-error local disk full\n"}},
		{name: "the installer fails", onSwitch: "exit 1", status: 1, actions: usual, after: files{unmadeEntry: newSystem + "\n"}},
		{name: "a service has crashed meanwhile", before: files{ourDir + "started": "app.service\n"}, actions: usual,
			systemctl: lines{"*NRestarts*", scripttest.Print("Id=app.service", "NRestarts=1")}, contains: files{ourDir + "boot.found": "failed app.service\n"}},
		{name: "another system's installer", run: otherInstaller, actions: lines{"nix-env --set new", "install -v new"},
			before: with(installer, files{"/boot/loader/loader.tmp": ""}), after: files{"/boot/loader/loader.tmp": absent},
			tools: tools{"/nix/store/install": "exit\nEFI_SYS_MOUNT_POINT = Path(\"/boot\")\nBOOT_MOUNT_POINT = Path(\"/boot\")"}},
		{name: "which fails", run: otherInstaller, before: installer, tools: tools{"/nix/store/install": "exit 3"}, status: 1, actions: lines{"nix-env --set new", "install -v new"}},
		{name: "a long history is cut", run: recorded, before: files{historyFile: strings.Repeat("test 1 {}\n", 9000)}, actions: usual,
			after: files{historyFile: strings.Repeat("test 1 {}\n", 99) + "boot 9 {}\n"}},

		{name: "an early unit may begin", before: early, at: map[int]string{2: ": >" + ourDir + "boot.sh"}, takes: 2, actions: usual},
		{name: "it is dismissed", before: early, at: map[int]string{2: dismissScript(Run{ID: "d1"})}, takes: 2},
		{name: "it is forgotten", before: early, prelude: "sleep() { command sleep 100; }", takes: 600, after: files{ourDir + "boot.early": absent}},

		{name: "generations are deleted", run: prunes, before: with(second, files{"/boot/kernel": ""}), onSwitch: "[ -L " + hidden + " ] || exit 1", actions: lines{"old boot"},
			after: files{profile + "-1-link": "-> " + oldSystem, profile + "-2-link": absent, hidden: absent, "/boot/kernel": absent}},
		{name: "lanzaboote has nothing to write first", run: makesRoom, before: fullESP, onSwitch: seesOnlyThird, actions: lines{"old boot"},
			after: files{profile + "-1-link": "-> " + oldSystem, profile + "-2-link": absent, "/boot/EFI/nixos/initrd..tmp": absent}},
		{name: "and fails all the same", run: makesRoom, before: fullESP, onSwitch: seesOnlyThird + "exit 1", status: 1, actions: lines{"old boot"},
			after: with(second, files{profile + "-1-link": "-> " + oldSystem})},
		{name: "a killed run has hidden one", before: files{"/nix/var/nix/profiles/deploy-ssh-hidden-7": "-> " + thirdSystem}, actions: usual,
			after: files{profile + "-7-link": "-> " + thirdSystem, "/nix/var/nix/profiles/deploy-ssh-hidden-7": absent}},
		{name: "they return after a failure", run: prunes, before: second, onSwitch: "exit 1", status: 1, actions: lines{"old boot"},
			after: with(second, files{unmadeEntry: oldSystem + "\n"})},
		{name: "with their entries", run: func(r *Run) { prunes(r); r.CanRestore = true }, before: second, onSwitch: "[ $n = 2 ] || exit 1",
			status: 1, actions: lines{"old boot", "old boot"}, after: with(second, files{unmadeEntry: absent})},
		{name: "they can't be hidden", run: prunes, before: second, tools: tools{"mv": "exit 1"}, status: 1},
		{name: "they stay if the profile has moved", run: prunes, before: with(second, files{profile: "-> system-2-link"}), status: 76, after: with(second, superseded)},
		{name: "or the running system", run: prunes, before: with(second, files{currentSystem: "-> " + newSystem}), status: 76, after: second},
	})
}

func TestNotesDescribeTheRollbacksTarget(t *testing.T) {
	const note, route = ourDir + "before.routing", ourDir + "before.route"
	runCases(t, func(h *scripttest.Host, r Run) string {
		r.Confirm = r.Interval
		return switchtest.AsUnit(h, "test", runProgram(r).String())
	}, []scriptCase{
		{name: "it runs", actions: lines{"new test"}, after: files{note: "", route: ""}},
		{name: "an unconfirmed system runs", before: files{currentSystem: "-> " + thirdSystem}, actions: lines{"new test"}, after: files{note: absent, route: ""}},
	})
}
