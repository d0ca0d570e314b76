package guard

import (
	"maps"
	"testing"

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
	gcRoot        = "/nix/var/nix/gcroots/deploy-ssh-"
	ourDir        = switchtest.OurDir
	theirDir      = "/run/deploy-ssh/d2/"
	baselineNote  = "/run/deploy-ssh/failed-before"
	holdFile      = "/nix/var/deploy-ssh-hold"
	unitLink      = "/run/systemd/units/invocation:"
	rescueNote    = "/nix/var/deploy-ssh-rescue"

	ousted = switchtest.Ousted
)

// scriptCase runs a real script on a host that runs and boots oldSystem, for the deploy d1 of newSystem.
type scriptCase struct {
	name    string
	run     func(*Guard)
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
func runCases(t *testing.T, script func(*scripttest.Host, Guard) string, cases []scriptCase) {
	t.Parallel()
	for _, c := range cases {
		scripttest.Each(t, c.name, func(t *testing.T, h *scripttest.Host) {
			g := Guard{ID: "d1", Old: oldSystem, New: newSystem, User: "ann"}
			if c.run != nil {
				c.run(&g)
			}
			switchtest.Setup{OnSwitch: c.onSwitch, Systemctl: c.systemctl, At: c.at}.Install(h)
			text := script(h, g)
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
func only(script func(Guard) string) func(*scripttest.Host, Guard) string {
	return func(_ *scripttest.Host, g Guard) string { return script(g) }
}

func with(base, more files) files {
	all := maps.Clone(base)
	maps.Copy(all, more)
	return all
}
