// Package switchtest makes a NixOS host of a [scripttest.Host], for the tables of the scripts that activate a system or guard it.
package switchtest

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// These are paths on the host.
const (
	OldSystem   = "/nix/store/old"
	NewSystem   = "/nix/store/new"
	ThirdSystem = "/nix/store/third"

	CurrentSystem = "/run/current-system"
	Profile       = "/nix/var/nix/profiles/system"
	// OurDir is the folder of our deploy, d1.
	OurDir = "/run/deploy-ssh/d1/"
)

// These are parts of scripts.
const (
	// Ousted is the prelude of a deploy that has lost its lock.
	Ousted = "hold_id=d1; hold() { return 75; }; hold_through_reboot() { hold; }; keep_hold() { :; }\n"
	// MeetsLockOnce lets the first switch find its lock taken.
	MeetsLockOnce = "[ $n != 1 ] || { echo Could not acquire lock; exit 11; }"
	// SystemdRun is a stand-in that notes the unit's arguments in /run/FILE, and ends it well at once, unless $REFUSE names that file.
	SystemdRun = `for script; do :; done
did start "${script##*/}"
echo "$*" >"/run/${script##*/}"
[ "${script##*/}" != "$REFUSE" ] || { echo no bus; exit 1; }
printf 'service-result success\nexit-status 0\n' >"${script%.*}.result"`
)

// Processes are a parent, its child, and a process of another unit.
var Processes = scripttest.Files{
	"/proc/5000001/stat": "5000001 (a b) S 1 0 0 0 0 0 0 0 0 0 1 2 4 8 16\n", "/proc/5000001/io": "wchar: 1048577\nread_bytes: 1\nwrite_bytes: 2\n",
	"/proc/5000002/stat": "5000002 (c) S 5000001\n", "/proc/5000003/stat": "5000003 (d) S 1\n", "/proc/5000003/cgroup": "0::/db.service\n",
}

var (
	healthySystemd = []string{
		"--all * list-units", "echo app.service loaded active running",
		"--all --property=* show *", scripttest.Print("Id=app.service", "LoadState=loaded", "ActiveState=active", "InvocationID=first"),
		"-q is-active sysinit.target", ":", "*is-active *", "exit 3", "is-system-running", "echo running",
		"-P ActiveState show *", "echo inactive", "*show*", ":", "*list-*", ":",
		"*start *", ":", "*stop *", ":", "*kill *", ":", "cancel *", ":", "reset-failed*", ":", "daemon-reload", ":", "reboot", ":",
	}
	question   = regexp.MustCompile(`^systemctl.* (show|list-\S+|is-\S+)( |$)`)
	shellError = regexp.MustCompile(`not found|[Ii]llegal number|expected|[Ss]yntax error|arithmetic`)
	shorten    = strings.NewReplacer("/bin/switch-to-configuration", "", "/nix/store/", "", "systemctl ", "", "--no-block ", "", "-- ", "", "did ", "", "-p "+Profile+" ", "")
	// An empty system stands for the host's /etc, which package scripttest can't move.
	ownEtc = strings.NewReplacer("definition ''", "definition "+CurrentSystem, "firewall_of ''", "firewall_of "+CurrentSystem)
)

// Setup describes a host that runs and boots OldSystem.
type Setup struct {
	// OnSwitch is shell text at the start of switch-to-configuration. $n counts its calls, and activate changes the running system.
	OnSwitch string
	// Systemctl has patterns and answers that come before those of a healthy host.
	Systemctl []string
	// At has what happens so many seconds after the start.
	At map[int]string
}

// Install makes that host. Its scripts and stand-ins can call did, which only adds to the [Actions].
func (s Setup) Install(h *scripttest.Host) {
	h.Put(scripttest.Files{
		CurrentSystem: "-> " + OldSystem, Profile: "-> system-1-link", Profile + "-1-link": "-> " + OldSystem,
		ThirdSystem: scripttest.Folder, strings.TrimSuffix(OurDir, "/"): scripttest.Folder, "/run/switches": "0\n",
	})
	for _, system := range []string{OldSystem, NewSystem} {
		h.StandIn(system+"/bin/switch-to-configuration", `activate() { ln -sfn `+system+` /run/current-system; }
read -r n </run/switches; n=$((n + 1)); echo $n >/run/switches
[ ! -e /proc/self/fd/9 ] || did inherit the lock
`+s.OnSwitch+`
[ "$1" != test ] || activate`)
	}
	h.Answer("systemctl", slices.Concat(s.Systemctl, healthySystemd)...)
	for _, name := range []string{"did", "nix-store", "journalctl", "ip", "ss"} {
		h.StandIn(name, "")
	}
	for seconds, text := range s.At {
		h.At(scripttest.Uptime+seconds, text)
	}
}

// Run runs a script on such a host.
func Run(h *scripttest.Host, script string) scripttest.Result { return h.Run(ownEtc.Replace(script)) }

// AsUnit returns a script that runs a program as systemd does, with its output in the run's log, and then prints that log.
func AsUnit(h *scripttest.Host, name, program string) string {
	h.Write(OurDir+name+".sh", ownEtc.Replace(program))
	log := OurDir + name + ".log"
	return "(\n" + program + ") >>" + log + " 2>&1\nstatus=$?\ncat " + log + "\nexit $status\n"
}

// Actions returns the calls that have changed the host, in order and in short.
func Actions(h *scripttest.Host) (actions []string) {
	for _, call := range h.Calls("/nix/store/", "systemctl", "nix-env", "did") {
		if !question.MatchString(call) {
			actions = append(actions, shorten.Replace(call))
		}
	}
	return actions
}

// HasShellError reports whether an output has a complaint of the shell itself.
func HasShellError(output string) bool { return shellError.MatchString(output) }

// Outcome is what a script should have done.
type Outcome struct {
	Status int
	// Says are in the output in this order, and Omits are not there.
	Says, Omits []string
	// Actions are all that [Actions] returns.
	Actions []string
	// After has whole files, and Contains a part of each file's text.
	After, Contains scripttest.Files
	// Takes is how many seconds pass on the host's clock.
	Takes int
}

// Check fails the test for each difference.
func (o Outcome) Check(t *testing.T, h *scripttest.Host, result scripttest.Result) {
	output := result.Stdout + result.Stderr
	if result.Status != o.Status || HasShellError(output) {
		t.Errorf("expected status %d and no error of the shell, got status %d", o.Status, result.Status)
	}
	rest := output
	for _, text := range o.Says {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			t.Errorf("the output lacks %q, or has it too early", text)
			break
		}
	}
	for _, text := range o.Omits {
		if strings.Contains(output, text) {
			t.Errorf("the output has %q", text)
		}
	}
	if diff := cmp.Diff(o.Actions, Actions(h)); diff != "" {
		t.Errorf("actions (-want +got):\n%s", diff)
	}
	h.Expect(o.After)
	for file, part := range o.Contains {
		if text := h.Read(file); !strings.Contains(text, part) {
			t.Errorf("%s lacks %q:\n%.1000s", file, part, text)
		}
	}
	if took := h.Uptime() - scripttest.Uptime; took != o.Takes {
		t.Errorf("expected %d s on the host's clock, got %d s", o.Takes, took)
	}
	if t.Failed() {
		t.Logf("output:\n%s", output)
	}
}
