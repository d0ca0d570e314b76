package activate

import (
	"maps"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/switchtest"
)

type (
	files = scripttest.Files
	lines = []string
	tools = map[string]string
)

const (
	absent = scripttest.Absent
	folder = scripttest.Folder

	oldSystem   = switchtest.OldSystem
	newSystem   = switchtest.NewSystem
	thirdSystem = switchtest.ThirdSystem
	unitFiles   = "/etc/systemd/system/"

	currentSystem = switchtest.CurrentSystem
	profile       = switchtest.Profile
	gcRoot        = "/nix/var/nix/gcroots/deploy-ssh-"
	ourDir        = switchtest.OurDir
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
	ousted = switchtest.Ousted
)

// scriptCase runs a real script on a host that runs and boots oldSystem, for the deploy d1 of newSystem.
type scriptCase struct {
	name    string
	run     func(*Run)
	prelude string
	before  files
	// onSwitch, systemctl and at are the fields of a [switchtest.Setup].
	onSwitch  string
	systemctl lines
	at        map[int]string
	// tools are further stand-ins. They can call did, which only adds to the actions.
	tools tools

	// These are the fields of a [switchtest.Outcome].
	status, takes        int
	says, omits, actions lines
	after, contains      files
}

// runCases runs the text that script returns. That may also prepare the host, ahead of each case's own files and tools.
func runCases(t *testing.T, script func(*scripttest.Host, Run) string, cases []scriptCase) {
	t.Parallel()
	for _, c := range cases {
		scripttest.Each(t, c.name, func(t *testing.T, h *scripttest.Host) {
			r := Run{ID: "d1", Action: Test, Toplevel: newSystem, Running: oldSystem, Old: oldSystem, BootID: scripttest.BootID, Attempts: 3, Interval: 2 * time.Second}
			if c.run != nil {
				c.run(&r)
			}
			switchtest.Setup{OnSwitch: c.onSwitch, Systemctl: c.systemctl, At: c.at}.Install(h)
			text := script(h, r)
			h.Put(c.before)
			for name, text := range c.tools {
				h.StandIn(name, text)
			}
			want := switchtest.Outcome{Status: c.status, Says: c.says, Omits: c.omits, Actions: c.actions, After: c.after, Contains: c.contains, Takes: c.takes}
			want.Check(t, h, switchtest.Run(h, c.prelude+"\n"+text))
		})
	}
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
