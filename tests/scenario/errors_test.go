package scenario_test

import (
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

var updateErrors = flag.Bool("update-errors", false, "rewrite docs/errors.md and testdata/errors.txt")

const errorsHead = `# Errors

These are the most common failures. Each example is the summary that ` + "`deploy-ssh apply`" + ` prints when it finishes, in an 80-column terminal.
With ` + "`-v`, in a pipe and in `deploy-ssh report`" + ` you get the long form. The exit code is 1 unless a heading gives another.

<!-- make errors writes this page, by causing each failure on a test host. It shortens the waits, replaces hashes and times,
     and leaves out the log's path and the closing count of nodes. -->
`

const errorsFlake = `{
  outputs = _:
    let
      toplevels = import ./toplevels { };
      system = name: more: toplevels.mkToplevel ({ inherit name; label = "26.05"; loader = "grub"; inhibitors.dbus-implementation = "dbus"; } // more);
      node = name: { inherit name; host = name; toplevel = system name (import ./shared.nix); } // import ./node.nix;
    in {
      first = system "web1" { };
      nodes = map node (import ./names.nix);
    };
}`

// mishap is a failure whose screen the test compares with a file.
type mishap struct {
	// chapter begins with this section, if it is set.
	chapter, title string
	// inManual puts the screen into docs/errors.md, and not into testdata/errors.txt.
	inManual bool
	// node and system are attributes of the node and of its system. others names more nodes beside web1.
	node, system, others, flags string
	// hurry has flags that only shorten a wait. The page leaves them out of the suggested commands.
	hurry []string
	// here runs on the deployer first. there runs on the host first, and undo afterwards.
	here, there, undo string
	// want is empty if the run must end before any node has a result.
	want verdict.Verdict
}

const (
	edited  = `etc.motd = "new";`
	byAlice = `ssh.user = "alice"; elevate = "sudo";`
)

var mishaps = []mishap{
	{chapter: "In the flake", title: "A field of a node is misspelt", node: `ssh.usr = "alice";`},
	{title: "No node has that name", flags: "--on wbe1"},
	{title: "git does not track a new file", inManual: true, system: "etc = import ./new.nix;", here: "echo {} >new.nix", want: verdict.EvalFailed},
	{title: "A file that all nodes share has an error", system: "etc.motd = greeting;", others: `"web2" "db1"`, want: verdict.EvalFailed},
	{title: "A package does not build", others: `"web2" "db1"`, want: verdict.BuildFailed,
		system: `etc.app.source = derivation { name = "billing-1.4"; inherit ((import ./toplevels { }).mkToplevel { name = "any"; }) system;
			builder = "/bin/sh"; args = [ "-c" "echo 'main.c:3: libpq-fe.h: No such file or directory'; exit 1" ]; };`},
	{title: "A secret can't be read", node: `secrets.token.command = [ "cat" "token.txt" ];`},

	{chapter: "On the way to the host", title: "The name does not resolve", node: `host = "web1.invalid";`, want: verdict.Unreachable},
	{title: "Nothing listens on the port", node: `ssh.options = [ "Port=2222" ];`, want: verdict.Unreachable},
	{title: "The jump host is down", node: `ssh.options = [ "ProxyJump=localhost:2222" ];`, want: verdict.Unreachable},
	{title: "The host's key has changed", inManual: true, here: "echo web1 " + otherKey + " >" + stateKeys, want: verdict.HostKeyRefused},
	{title: "The host's key is not the pinned one", node: `ssh.hostKey = "` + otherKey + `";`, want: verdict.HostKeyRefused},
	{title: "The host refuses the login", inManual: true, node: `ssh.user = "bob";`, want: verdict.LoginRefused},
	{title: "Another host answers", node: `expect.hostName = "db1";`, want: verdict.WrongHost},

	{chapter: "Becoming root", title: "The user is not root", node: `ssh.user = "alice";`, system: edited, want: verdict.Unusable},
	{title: "sudo wants a password", inManual: true, node: byAlice, want: verdict.ElevationRefused},
	{title: "The password is wrong", node: byAlice, flags: "--password-file /root/password", here: "umask 77; echo tr0ub4dor >/root/password", want: verdict.ElevationRefused,
		// A switch soon after her logout would have a note about her systemd.
		undo: "loginctl terminate-user alice || :; await '! loginctl show-user alice'"},

	{chapter: "Before the switch", title: "The system is for another processor", system: `faults.system = "riscv64-linux";`, want: verdict.Refused},
	{title: "A dangerous change is refused", inManual: true, want: verdict.Refused,
		system: `etc.fstab = "/dev/disk/by-label/backup /srv/backup ext4 defaults 0 2\n";`},
	{title: "The host has changed since the plan was saved", system: edited, flags: "--plan fleet.plan", want: verdict.Stale,
		here:  "deploy-ssh plan --out fleet.plan",
		there: "cd /nix/var/nix/profiles && cp -P system-2-link system-3-link && ln -sfn system-3-link system",
		undo:  "cd /nix/var/nix/profiles && ln -sfn system-2-link system && rm system-3-link"},
	{title: "The change needs a reboot", system: `inhibitors.dbus-implementation = "broker";`, want: verdict.Refused},
	{title: "The host's store is full", system: "payload.compressible = 4194304;", want: verdict.CopyFailed,
		there: "mkdir /root/small && mount -t tmpfs -o size=3m tmpfs /root/small && cp -a /nix/store/. /root/small && mount --bind /root/small /nix/store",
		undo:  "umount -l /nix/store /root/small"},
	{title: "The host's /boot is full", inManual: true, system: `kernel = "6.12.2"; initrdMiB = 24;`, want: verdict.CopyFailed,
		there: "cp -a /boot /root/boot && mount -t tmpfs -o size=1m tmpfs /boot && cp -a /root/boot/. /boot && ! cat /dev/zero >/boot/fill",
		undo:  "umount -l /boot"},
	{title: "The host's /run is full", system: edited, want: verdict.Unscheduled,
		there: "mount -o remount,size=64m /run && ! cat /dev/zero >/run/fill", undo: "rm /run/fill"},
	{title: "A requirement is not met", system: edited, node: `before = [ { name = "backup"; check.run = "ls /srv/backup"; } ];`, want: verdict.Unmet},
	{title: "A step before the switch fails", system: edited, node: `before = [ { name = "drain"; run = "echo 'the balancer does not answer'; exit 1"; } ];`, want: verdict.BeforeFailed},
	{title: "A pre-switch check fails", system: `preSwitchChecks.database = "echo 'the data directory is of PostgreSQL 15'; false";`, want: verdict.Refused},
	{title: "Another switch holds the lock", system: edited, hurry: []string{"--lock-attempts 1"}, there: otherSwitch, undo: ": >/root/switch", want: verdict.Locked},

	{chapter: "During and after the switch", title: "A unit fails", inManual: true, want: verdict.Degraded,
		system: `units."billing.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo could not connect to server: Connection refused; journalctl --sync; exit 1'\n"; };`},
	{title: "The activation script fails", system: `faults.activate = "fails";`, want: verdict.ActivationFailed},
	{title: "A health check fails", inManual: true, system: edited, node: `after = [ { name = "healthy"; check.run = "echo '502 Bad Gateway'; false"; } ];`, want: verdict.AfterFailed},
	{title: "The boot loader can't be installed", system: `faults.loader = "fails";`, want: verdict.Unfinalized},
	{title: "The new system locks you out, and the host rolls back", inManual: true, system: locksOut, hurry: []string{"--confirm-timeout 8s"}, want: verdict.RolledBack},
	{title: "The new system locks you out, with --confirm-timeout 0", system: locksOut, flags: "--confirm-timeout 0", undo: "systemctl stop keys", want: verdict.NoLogin},
	{title: "The new kernel fails its trial boot", inManual: true, system: `kernel = "6.12.2";`, flags: "--reboot --trial-boot", there: failsTrial, want: verdict.RolledBack},
	// This one comes last, because the host stays away.
	{title: "Contact is lost, and the result is unknown", inManual: true, hurry: []string{"--confirm-timeout 8s", "--reconnect-timeout 2s"}, want: verdict.Unknown,
		system: `preSwitchChecks.away = "[ $2 != test ] || systemctl mask --runtime --now ssh"; faults.killSessions = true;`},
}

// otherSwitch holds NixOS's lock under the command line of a switch, until the pipe /root/switch is closed.
const otherSwitch = `cd /root && mkfifo switch && mkdir -p /run/nixos
lock=/run/nixos/switch-to-configuration.lock
setsid flock --no-fork $lock bash -c 'exec -a switch-to-configuration cat switch' >/dev/null 2>&1 </dev/null &
await "! flock -n $lock true"`

// failsTrial makes a container look like a machine whose new kernel panics: GRUB's folder seems to be on a plain disk, and
// after the reboot the one-time entry is used up and the old system runs.
const failsTrial = `echo 'r! /boot/grub/grubenv' >/usr/lib/tmpfiles.d/trial.conf
cp /usr/bin/findmnt /root/findmnt
cat >/usr/bin/findmnt <<'END'
#!/bin/sh
case $* in *FSTYPE,MAJ:MIN*/boot/grub) echo ext4 . ;; *) exec /root/findmnt "$@" ;; esac
END`

const locksOut = `units."keys.service" = { wantedBy = [ "multi-user.target" ];
	text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/mv /root/.ssh /root/away\nExecStop=/bin/mv /root/away /root/.ssh\n"; };`

// varying is what differs from run to run, with what the page has instead.
var varying = [][2]string{
	{`/nix/store/[0-9a-z]{32}`, "/nix/store/…"},
	{`SHA256:[\w+/]{43}`, "SHA256:…"},
	{`\d{8}T\d{6}-[0-9a-f]+`, "20260131T120000-1a2b3c4d"},
	{`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d`, "2026-01-31 12:00:00"},
	{`pid \d+`, "pid 1234"},
	{`run-[\dT.]+Z-\d+`, "run-…"},
	{`store has [\d.]+ \w+ free`, "store has 2.0 MB free"},
	// The waits that the test shortens are shown with their defaults.
	{`no new connection within \w+`, "no new connection within 13m0s"},
	{`\b8s after`, "2m0s after"},
	{`aarch64`, "x86_64"},
	{`Temporary failure in name resolution`, "Name or service not known"},
}

// pathList matches a list of store paths. Nix sorts it by their hashes, which change with any edit to the test systems.
var pathList = regexp.MustCompile(`'/nix/store/…[^']*'(, '/nix/store/…[^']*')+`)

func steady(text string) string {
	for _, v := range varying {
		text = regexp.MustCompile(v[0]).ReplaceAllString(text, v[1])
	}
	return pathList.ReplaceAllStringFunc(text, func(list string) string {
		paths := strings.Split(list, ", ")
		slices.Sort(paths)
		return strings.Join(paths, ", ")
	})
}

// docs/errors.md shows what the program really says.
func TestErrorsDocument(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, errorsFlake)
	w := &identities{rig: r, web1: r.Host("web1")}
	w.write(t, w.web1, "/root/password", rightPassword, 0o600)
	w.sh(t, w.web1, usersScript)
	// A trial boot reads the version of systemd from the name of its store path.
	w.sh(t, r.Deployer, `sed -i 's/build.tree "systemd"/build.tree "systemd-257"/' `+rigworld.Flake+"/toplevels/toplevel.nix")
	w.sh(t, r.Deployer, "cd "+rigworld.Flake+" && touch node.nix shared.nix names.nix && git init -q && git add . && git -c user.name=x -c user.email=x commit -qm x")
	repair := func() {
		if o := (mishap{}).apply(t, w); o.Code != 0 {
			t.Fatalf("back to the first system: %s%s", o.Stdout, o.Stderr)
		}
	}
	repair()
	keys := w.sh(t, r.Deployer, "cat "+stateKeys)

	page := errorsHead
	var others string
	needsRepair := false
	for _, m := range mishaps {
		if needsRepair {
			repair()
		}
		o := m.apply(t, w)
		result := o.results["web1"]
		if o.Code == 0 || result.Verdict != m.want {
			t.Errorf("%s: exit code %d and %q, want %q\n%s%s", m.title, o.Code, result.Verdict, m.want, result.Reason.Whole(), o.Stderr)
		}
		if m.chapter != "" {
			page += "\n## " + m.chapter + "\n"
		}
		heading := m.title
		if o.Code != verdict.ExitFailed {
			heading += fmt.Sprintf(" (exit code %d)", o.Code)
		}
		section := fmt.Sprintf("\n### %s\n\n```text\n%s\n```\n", heading, sshdLog.ReplaceAllString(strings.TrimSpace(o.lastScreen(t)), ""))
		if m.inManual {
			page += section
		} else {
			others += section
		}
		w.write(t, r.Deployer, stateKeys, keys, 0o600)
		// The first deploy after a rollback has a note about it, which doesn't belong in the next section.
		needsRepair = result.HostChanged == verdict.Yes || result.HostChanged == verdict.Maybe || result.Verdict == verdict.RolledBack
	}

	compareScreens(t, "../../docs/errors.md", page)
	compareScreens(t, "testdata/errors.txt", others)
}

// sshdLog matches a quote from sshd's last two minutes, which depends on how quickly the earlier mishaps have passed.
var sshdLog = regexp.MustCompile(`\n +the host shows:\n +\| sshd: .*(\n +\| .*)*`)

func compareScreens(t *testing.T, path, page string) {
	t.Helper()
	if *updateErrors {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(page, "\n")); diff != "" || err != nil {
		t.Errorf("%s (-page +program; make errors accepts): %v\n%s", path, err, diff)
	}
}

// apply causes the mishap and deploys.
func (m mishap) apply(t *testing.T, w *identities) outcome {
	t.Helper()
	for name, text := range map[string]string{"node": "{ " + m.node + " }", "shared": "{ " + m.system + " }", "names": `[ "web1" ` + m.others + " ]"} {
		if err := w.rig.Deployer.WriteFile(t.Context(), rigworld.Flake+"/"+name+".nix", []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	w.sh(t, w.rig.Deployer, "cd "+rigworld.Flake+"\n"+m.here)
	w.sh(t, w.web1, m.there)
	defer w.sh(t, w.web1, m.undo)
	o := w.program(t, "", "apply --json "+m.flags+" "+strings.Join(m.hurry, " "))
	for _, hidden := range append([]string{"--json"}, m.hurry...) {
		o.Stdout = strings.ReplaceAll(o.Stdout, " "+hidden, "")
	}
	o.Stdout, o.Stderr = steady(o.Stdout), steady(o.Stderr)
	return o.read(t)
}

// leftOut matches the closing count of nodes and the path of the log, which would repeat in every section.
var leftOut = regexp.MustCompile(`(?m)^(0 of \d+ nodes? succeeded| +log +/).*\n`)

// lastScreen is what a terminal shows at the end of the run. It comes from the records, because
// [steady] must see the texts before they are wrapped.
func (o outcome) lastScreen(t *testing.T) string {
	t.Helper()
	var shown strings.Builder
	text := &screen.Text{Out: &shown, Err: io.Discard, Width: 80}
	for _, r := range o.records {
		if err := text.Handle(r); err != nil {
			t.Fatal(err)
		}
	}
	return leftOut.ReplaceAllString(shown.String(), "") + screen.Wrap(o.Stderr, 80)
}
