package activate

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

type (
	files = scripttest.Files
	lines = []string
	tools = map[string]string
)

const (
	absent = scripttest.Absent
	folder = scripttest.Folder

	oldSystem   = "/nix/store/old"
	newSystem   = "/nix/store/new"
	thirdSystem = "/nix/store/third"
	unitFiles   = "/etc/systemd/system/"

	currentSystem = "/run/current-system"
	profile       = "/nix/var/nix/profiles/system"
	gcRoot        = "/nix/var/nix/gcroots/deploy-ssh-"
	ourDir        = "/run/deploy-ssh/d1/"
	theirDir      = "/run/deploy-ssh/d2/"
	baselineNote  = "/run/deploy-ssh/failed-before"
	acceptedNote  = "/run/deploy-ssh/accepted"
	unmadeEntry   = "/run/deploy-ssh/unmade-entry"
	rebootNote    = "/nix/var/deploy-ssh-reboot"
	rescueNote    = "/nix/var/deploy-ssh-rescue"
	historyFile   = "/nix/var/deploy-ssh-history"
	origins       = "/nix/var/deploy-ssh-origins/"

	// locked is a prelude for a deploy that has locked its host, and ousted for one that has lost that lock.
	locked = "hold_id=d1; hold() { did hold; }; keep_hold() { did keep_hold; }; renew_hold() { did renew_hold $1; }; end_hold() { did end_hold; }\n"
	ousted = "hold_id=d1; hold() { return 75; }; hold_through_reboot() { hold; }; keep_hold() { :; }\n"
)

// scriptCase runs a real script on a host that runs and boots oldSystem, for the deploy d1 of newSystem.
type scriptCase struct {
	name    string
	run     func(*Run)
	prelude string
	before  files
	// onSwitch is shell text at the start of switch-to-configuration. $n counts its calls, and activate changes the running system.
	onSwitch string
	// systemctl has patterns and answers that come before those of a healthy host.
	systemctl lines
	// tools are further stand-ins. They can call did, which only adds to the actions.
	tools tools
	// at has what happens so many seconds after the start.
	at map[int]string

	status int
	// says are in the output in this order, and omits are not there.
	says, omits lines
	// actions are all calls that change the host, in order.
	actions lines
	after   files
	// contains has a part of each file's text.
	contains files
	// takes is how many seconds pass on the host's clock.
	takes int
}

var (
	healthySystemd = lines{
		"--all * list-units", "echo app.service loaded active running",
		"--all --property=* show *", scripttest.Print("Id=app.service", "LoadState=loaded", "ActiveState=active", "InvocationID=first"),
		"-q is-active sysinit.target", ":", "*is-active *", "exit 3", "is-system-running", "echo running",
		"-P ActiveState show *", "echo inactive", "*show*", ":", "*list-*", ":",
		"*start *", ":", "*stop *", ":", "*kill *", ":", "cancel *", ":", "reset-failed*", ":", "daemon-reload", ":", "reboot", ":",
	}
	question   = regexp.MustCompile(`^systemctl.* (show|list-\S+|is-\S+)( |$)`)
	shellError = regexp.MustCompile(`not found|[Ii]llegal number|expected|[Ss]yntax error|arithmetic`)
	shorten    = strings.NewReplacer("/bin/switch-to-configuration", "", "/nix/store/", "", "systemctl ", "", "--no-block ", "", "-- ", "", "did ", "", "-p "+profile+" ", "")
	// An empty system stands for the host's /etc, which package scripttest can't move.
	ownEtc = strings.NewReplacer("definition ''", "definition "+currentSystem, "firewall_of ''", "firewall_of "+currentSystem)
)

// runCases runs the text that script returns. That may also prepare the host, ahead of each case's own files and tools.
func runCases(t *testing.T, script func(*scripttest.Host, Run) string, cases []scriptCase) {
	t.Parallel()
	for _, c := range cases {
		scripttest.Each(t, c.name, func(t *testing.T, h *scripttest.Host) {
			r := Run{ID: "d1", Action: Test, Toplevel: newSystem, Running: oldSystem, Old: oldSystem, BootID: scripttest.BootID, Attempts: 3, Interval: 2 * time.Second}
			if c.run != nil {
				c.run(&r)
			}
			c.install(h)
			text := script(h, r)
			h.Put(c.before)
			for name, text := range c.tools {
				h.StandIn(name, text)
			}
			c.check(t, h, h.Run(c.prelude+"\n"+ownEtc.Replace(text)))
		})
	}
}

func (c scriptCase) install(h *scripttest.Host) {
	h.Put(files{
		currentSystem: "-> " + oldSystem, profile: "-> system-1-link", profile + "-1-link": "-> " + oldSystem,
		thirdSystem: folder, path.Clean(ourDir): folder, "/run/switches": "0\n",
	})
	for _, system := range []string{oldSystem, newSystem} {
		h.StandIn(system+"/bin/switch-to-configuration", `activate() { ln -sfn `+system+` /run/current-system; }
read -r n </run/switches; n=$((n + 1)); echo $n >/run/switches
[ ! -e /proc/self/fd/9 ] || did inherit the lock
`+c.onSwitch+`
[ "$1" != test ] || activate`)
	}
	h.Answer("systemctl", slices.Concat(c.systemctl, healthySystemd)...)
	for _, name := range []string{"did", "nix-store", "journalctl", "ip", "ss"} {
		h.StandIn(name, "")
	}
	for seconds, text := range c.at {
		h.At(scripttest.Uptime+seconds, text)
	}
}

func (c scriptCase) check(t *testing.T, h *scripttest.Host, result scripttest.Result) {
	output := result.Stdout + result.Stderr
	if result.Status != c.status || shellError.MatchString(output) {
		t.Errorf("expected status %d and no error of the shell, got status %d", c.status, result.Status)
	}
	rest := output
	for _, text := range c.says {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			t.Errorf("the output lacks %q, or has it too early", text)
			break
		}
	}
	for _, text := range c.omits {
		if strings.Contains(output, text) {
			t.Errorf("the output has %q", text)
		}
	}
	var actions lines
	for _, call := range h.Calls("/nix/store/", "systemctl", "nix-env", "did") {
		if !question.MatchString(call) {
			actions = append(actions, shorten.Replace(call))
		}
	}
	if diff := cmp.Diff(c.actions, actions); diff != "" {
		t.Errorf("actions (-want +got):\n%s", diff)
	}
	h.Expect(c.after)
	for file, part := range c.contains {
		if text := h.Read(file); !strings.Contains(text, part) {
			t.Errorf("%s lacks %q:\n%.1000s", file, part, text)
		}
	}
	if took := h.Uptime() - scripttest.Uptime; took != c.takes {
		t.Errorf("expected %d s on the host's clock, got %d s", c.takes, took)
	}
	if t.Failed() {
		t.Logf("output:\n%s", output)
	}
}

// asUnit returns a script that runs a program as systemd does, with its output in the run's log, and then prints that log.
func asUnit(h *scripttest.Host, name, program string) string {
	h.Write(ourDir+name+".sh", ownEtc.Replace(program))
	log := ourDir + name + ".log"
	return "(\n" + program + ") >>" + log + " 2>&1\nstatus=$?\ncat " + log + "\nexit $status\n"
}

// only adapts a script that needs nothing prepared.
func only(script func(Run) string) func(*scripttest.Host, Run) string {
	return func(_ *scripttest.Host, r Run) string { return script(r) }
}

func with(base, more files) files {
	all := maps.Clone(base)
	maps.Copy(all, more)
	return all
}
