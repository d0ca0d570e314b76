package guard

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestKeepScriptsAreClean(t *testing.T) {
	tooltest.CheckScript(t, "keep", Upgrade{ID: "d1"}.KeepProgram().String())
	tooltest.CheckScript(t, "leave", Scripts.Program("leave.sh", shell.Vars{"dir": ourDir, "keep_script": "x"}).String())
}

func TestLeavingAnUpgradeToTheGuard(t *testing.T) {
	script := func(g Guard) string { return Upgrade{ID: g.ID, EntryScript: "the boot entry"}.LeaveScript() }
	runCases(t, only(script), []scriptCase{
		{name: "it is told", after: files{ourDir + "left": "-> yes"}, contains: files{ourDir + "keep.sh": "the boot entry"}},
		{name: "another deploy has the host", prelude: ousted, status: 75, after: files{ourDir + "keep.sh": absent}},
	})
}

func TestWhenTheGuardKeepsAnUpgrade(t *testing.T) {
	offered := files{
		ourDir + "keep.sh": "did keep; ln -s confirmed " + ourDir + "decided", ourDir + "sh": `exec sh "$@"`,
		ourDir + "network": "had_port=22 had_peer_port=4000", "/run/socket": "ESTAB\n",
	}
	connection := tools{"ss": `case $1 in -Htni) cat /run/socket ;; *) echo ' *:22 ' ;; esac`}
	activating := with(offered, files{ourDir + "test.result": absent, "/run/systemd/units/invocation:deploy-ssh-d1-test.service": "-> x"})
	runCases(t, wholeTimer(t), []scriptCase{
		{name: "the deployer is killed", before: offered, tools: connection, at: map[int]string{2: hangsUp}, actions: lines{"keep"}, takes: 2},
		{name: "during the activation", run: func(g *Guard) { g.Stuck = time.Minute }, before: activating, tools: connection,
			at: map[int]string{2: hangsUp, 5: ": >" + ourDir + "test.result"}, actions: lines{"keep"}, takes: 5},
		{name: "it leaves a connection that the host can't see", before: with(offered, files{ourDir + "network": "", ourDir + "left": "-> yes"}), actions: lines{"keep"}, takes: 1},
		{name: "it is suspended", before: offered, tools: connection, actions: switchesBack, takes: 5},
		{name: "its connection stalls, and sshd closes it", before: with(offered, files{"/run/socket": "ESTAB backoff:1\n"}), tools: connection,
			at: map[int]string{2: hangsUp}, actions: switchesBack, takes: 5},
		{name: "the host is in doubt", before: with(offered, files{ourDir + "keep.sh": "did doubt"}), tools: connection,
			at: map[int]string{2: hangsUp}, actions: append(lines{"doubt"}, switchesBack...), takes: 5},
	})
}

func TestKeepingACancelledUpgrade(t *testing.T) {
	const keys, newUnits = annsKeys, newSystem + unitFiles
	// A case's change is what the switch does to the host, after the notes have been taken.
	script := func(way, change string) func(*scripttest.Host, Guard) string {
		return func(h *scripttest.Host, g Guard) string {
			upgrade := Upgrade{ID: g.ID, Old: g.Old, New: g.New, User: g.User, Settle: 3 * time.Second, EntryScript: "did entry"}
			reachableHost(h)
			h.Put(files{
				currentSystem: "-> " + newSystem, ourDir + "test.result": "exit-status 0\n", ourDir + "test.log": "",
				ourDir + "network": "had_peer=192.0.2.9 login_address=192.0.2.1\n", baselineNote: "old new\nearlier.service\n",
			})
			for _, system := range []string{oldSystem, newSystem} {
				h.Put(files{system + unitFiles + "sshd.service": "sshd", system + unitFiles + "app.service": system, system + "/etc/ssh/sshd_config": ""})
			}
			notes := Scripts.Program("loginpath/picture.sh", shell.Vars{"dir": ourDir}).String()
			began := "\n(note_way_in ann " + newSystem + ")\n"
			return notes + way + began + change + "\n" + upgrade.KeepProgram().String()
		}
	}
	failed := func(unit string) lines {
		return lines{"*--state=failed*", "echo " + unit + " loaded failed failed", "--all *", "exit 1"}
	}
	for name, c := range map[string]struct {
		way, change string
		scriptCase
		// doubt is the reason for leaving the host to its timer.
		doubt string
	}{
		"a healthy upgrade":                   {},
		"a login has just confirmed it":       {change: "ln -s confirmed " + ourDir + "decided"},
		"a unit had failed before":            {scriptCase: scriptCase{before: files{ourDir + "test.result": "exit-status 4\n"}, systemctl: failed("earlier.service")}},
		"a container has new rules":           {change: "echo '-A DOCKER -j ACCEPT' >>/run/rules"},
		"an unrelated service is new":         {scriptCase: scriptCase{before: files{newUnits + "torrent.service": ""}}},
		"sshd has another program":            {scriptCase: scriptCase{before: files{newUnits + "sshd.service": "other"}}, doubt: "changes sshd"},
		"the keys change":                     {scriptCase: scriptCase{before: files{newSystem + "/etc/ssh/authorized_keys.d/ann": ""}}, doubt: "changes sshd"},
		"a VPN gets a drop-in":                {scriptCase: scriptCase{before: files{newUnits + "tailscaled.service.d/a.conf": ""}}, doubt: "changes sshd"},
		"a tunnel is added":                   {scriptCase: scriptCase{before: files{newUnits + "frpc.service": ""}}, doubt: "changes sshd"},
		"the firewall is enabled":             {scriptCase: scriptCase{before: files{newUnits + "sysinit.target.wants/firewall.service": ""}}, doubt: "changes sshd"},
		"we come through a local tunnel":      {change: "echo had_peer=127.0.0.1 >" + ourDir + "network", doubt: "carry"},
		"the activation was stopped":          {scriptCase: scriptCase{before: files{ourDir + "test.result": "exit-status TERM\n"}}, doubt: "activation has failed"},
		"a snippet has failed":                {scriptCase: scriptCase{before: files{ourDir + "test.log": "Failed to run activate script\n"}, takes: 3}, doubt: "activation has failed"},
		"the upgrade has failed":              {scriptCase: scriptCase{systemctl: failed("app.service"), takes: 3}, doubt: "app.service has failed"},
		"a secret is missing":                 {scriptCase: scriptCase{before: files{newSystem + "/activate": `[ "/run/agenix/vpn" != "/run/agenix/vpn" ] && mkdir -p x`}, takes: 3}, doubt: "missing secret"},
		"somebody has switched since":         {scriptCase: scriptCase{takes: 3}, change: "ln -sfn " + thirdSystem + " " + currentSystem, doubt: "another system"},
		"a unit removes our key":              {scriptCase: scriptCase{takes: 3}, change: "rm " + keys, doubt: "a login"},
		"a unit empties that file":            {scriptCase: scriptCase{takes: 3}, change: ": >" + keys, doubt: "a login"},
		"a unit blocks the port":              {scriptCase: scriptCase{takes: 3}, change: blocksUs, doubt: "a login"},
		"a unit closes it":                    {scriptCase: scriptCase{takes: 3}, change: "sed -i /22/d /run/rules", doubt: "a login"},
		"our route moves":                     {scriptCase: scriptCase{takes: 3}, change: "echo tun0 >/run/link", doubt: "a login"},
		"a unit redirects our port":           {scriptCase: scriptCase{takes: 3}, change: "echo '-A PREROUTING -p tcp --dport 22 -j REDIRECT' >>/run/rules", doubt: "a login"},
		"somebody else is banned":             {change: "sed -i '1i -A INPUT -s 198.51.100.1/32 -j DROP' /run/rules"},
		"our VPN keeps running":               {way: overVPN, change: "ln -sfn second " + unitLink + "app.service"},
		"it has restarted":                    {way: overVPN, scriptCase: scriptCase{takes: 3}, change: startsVPN, doubt: "a login"},
		"it gets a new unit at the next boot": {way: overVPN, scriptCase: scriptCase{before: files{newUnits + "vpn.service": "typo"}}, doubt: "changes sshd"},
		"WireGuard has lost our peer":         {way: overWireGuard, scriptCase: scriptCase{takes: 3}, change: "sed -i /key1/d /run/peers", doubt: "a login"},
		"there is no picture":                 {change: "rm " + ourDir + "before.*", doubt: "no picture"},
		"a login was refused meanwhile":       {scriptCase: scriptCase{takes: 3}, change: "ln -s why " + ourDir + "refused", doubt: "a login"},
		"the timer has decided":               {scriptCase: scriptCase{takes: 3, after: files{ourDir + "decided": "-> back"}}, change: "ln -s back " + ourDir + "decided", doubt: "-"},
		"another deploy has the host":         {scriptCase: scriptCase{takes: 3, prelude: ousted, status: 75, after: files{ourDir + "decided": absent}}, doubt: "-"},
	} {
		switch c.name = "keep"; c.doubt {
		case "":
			c.actions, c.takes, c.after = lines{"entry"}, 3, files{ourDir + "decided": "-> confirmed"}
		case "-":
		default:
			c.says, c.after = lines{"not keeping the upgrade", c.doubt}, files{ourDir + "decided": absent}
		}
		t.Run(name, func(t *testing.T) { runCases(t, script(c.way, c.change), []scriptCase{c.scriptCase}) })
	}
}
