package guard

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/switchtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

const (
	guardLink = unitLink + "deploy-ssh-d1-back.service"
	annsKeys  = "/home/ann/.ssh/authorized_keys"

	// These are prefixes of a step's effect, or of a case's prelude.
	overTunnel    = "SSH_CONNECTION='127.0.0.1 4000 127.0.0.1 22'; echo lo >/run/link\n"
	overWireGuard = "echo wg0 >/run/link\n"
	stopsTunnel   = "rm " + unitLink + "tunnel.service\n"
	startsTunnel  = "ln -sfn second " + unitLink + "tunnel.service\n"
	blocksUs      = "echo '-A INPUT -j DROP' >>/run/rules\n"
	hangsUp       = ": >/run/socket\n"

	// A guard waits in naps of two seconds, which these tests lengthen to save processes.
	longNaps = `timeout() { if [ "${5:-}" = nap ]; then sleep 6; else shift; "$@"; fi; }; sleep() { command sleep 6; }` + "\n"
)

// guardedStep is a step with what it does to the host.
type guardedStep struct {
	Undoable
	effect string
}

func runs(name, command, effect string) guardedStep {
	return guardedStep{Undoable{Kind: StepCommand, Name: name, Command: command, Undo: "did undo " + name}, effect}
}

func puts(name, path string) guardedStep {
	return guardedStep{Undoable: Undoable{Kind: StepFile, Name: name, Command: path, Undo: "did undo " + name}}
}

func (s guardedStep) withUndo(undo string) guardedStep {
	s.Undo = undo
	return s
}

// reachableHost has sshd, a firewall, a WireGuard link, a reverse tunnel and an application. Its connection stalls when a case says so.
func reachableHost(h *scripttest.Host) {
	h.Put(files{
		holdFile: "d1 boot 1045 0 who\n", "/run/link": "eth0\n", "/run/default": "default via 192.0.2.254 dev eth0 metric 1\n",
		"/run/socket": "ESTAB 0 0\n bytes_received:7 rto:1\n", "/run/peers": "key1\t192.0.2.9/32\nkey2\t10.0.0.2/32\n",
		"/run/rules":  "-A INPUT -j nixos-fw\n-A nixos-fw -p tcp -m tcp --dport 22 -j nixos-fw-accept\n-A nixos-fw -p tcp -m tcp --dport 80 -j nixos-fw-accept\n",
		"/etc/passwd": "ann:x:1:1::/home/ann:sh\n", "/etc/ssh/sshd_config": "Port 22\n", annsKeys: "ann's key\n", "/etc/tunnel.conf": "", "/run/journal": "",
		"/sys/class/net/wg0/uevent": "DEVTYPE=wireguard\n", "/run/listens": " *:22 \n", "/nix/var/deploy-ssh/steps": "",
		"/proc/5000001/cgroup": "0::/system.slice/tunnel.service\n", "/proc/5000001/cmdline": "/nix/store/x/bin/frpd\x00--config=/etc/tunnel.conf\x00",
		unitLink + "tunnel.service": "-> first", unitLink + "app.service": "-> first", unitLink + "sshd.service": "-> first", unitLink + "backup.service": "-> first",
		"/run/sockets": "tcp ESTAB 0 0 127.0.0.1:4000 127.0.0.1:22 cgroup:/system.slice/tunnel.service\ntcp ESTAB 0 0 127.0.0.1:22 127.0.0.1:4000 cgroup:/system.slice/sshd.service\n" +
			"tcp ESTAB 0 0 192.0.2.1:5000 203.0.113.1:443 cgroup:/system.slice/tunnel.service\n",
	})
	h.StandIn("ip", `case $* in *route\ get*) echo "peer dev $(cat /run/link) src" ;; -4*default) cat /run/default ;; esac`)
	h.StandIn("ss", `case $1 in -Htni) cat /run/socket ;; -Hltn) cat /run/listens ;; -Htuane) cat /run/sockets ;; esac`)
	h.StandIn("iptables-save", "echo '*filter'; cat /run/rules")
	h.StandIn("iptables-restore", "did restores rules")
	h.StandIn("wg", `[ "$3" != allowed-ips ] || cat /run/peers`)
	h.StandIn("journalctl", "cat /run/journal")
	h.StandIn("systemd-run", "ln -s x "+guardLink)
}

var servicesOfActions = lines{
	"-P InvocationID show *", `readlink "` + unitLink + `$5" || echo first`,
	"-p Type,* backup.service", scripttest.Print("Type=simple", "RemainAfterExit=no", "TriggeredBy=backup.timer", "ActiveState=failed"),
	"-p Type,*", `[ -L "` + unitLink + `$5" ] && echo ActiveState=active || echo ActiveState=inactive`,
	"restart *", `ln -sfn again "` + unitLink + `$3"`,
}

// guardedDeploy gives the guard some steps, each before its effect, and then runs the guard.
func guardedDeploy(g OfActions, steps []guardedStep) string {
	g.ID, g.Deploy, g.User, g.Confirm, g.New = "d1", "d1", "ann", 30*time.Second, oldSystem
	var text strings.Builder
	for i, step := range steps {
		text.WriteString("(\n" + g.GiveScript(i+1, step.Undoable) + ") >/dev/null\n" + step.effect + "\n")
	}
	return text.String() + "hold_id=d1\n" + longNaps + g.program().String()
}

func TestTheGuardUndoesOnlyOnEvidence(t *testing.T) {
	const restoresSecrets = `did restore; printf 'app.service x\nbackup.service x\n' >"$secret_users"`
	migrates := func(effect string) guardedStep { return runs("migrate", "bin/migrate /var/lib/frpd", effect) }
	restarted := lines{"reset-failed tunnel.service", "restart tunnel.service"}
	then := func(first string, rest ...string) lines { return append(lines{first}, rest...) }
	notBegun := runs("vpn", "frp down", "")
	notBegun.Noted = "d1 before vpn"
	loginComes := "ln -sfn yes " + ourDir + "reached"
	passes := "\n(\n" + OrderScript("pass", "d1") + ")"
	stillDown := lines{"restart *", ":"}
	for name, c := range map[string]struct {
		way   string
		steps []guardedStep
		guard OfActions
		at    map[int]string
		// systemctl has answers that come first, and actions are the undos and restarts.
		systemctl, actions lines
		record             string
		// isMain says that the quick tier has the case too.
		isMain bool
	}{
		"the deployer goes offline during a migration": {steps: []guardedStep{migrates("ln -sfn second " + unitLink + "app.service")}, isMain: true},
		"also behind a tunnel, with new secrets":       {way: overTunnel, steps: []guardedStep{migrates("")}, guard: OfActions{Guard: Guard{Restore: restoresSecrets}}},
		"and over WireGuard":                           {way: overWireGuard, steps: []guardedStep{migrates("rm " + unitLink + "app.service; sed -i /key2/d /run/peers")}},
		"its tunnel ends for lack of a peer": {way: overTunnel,
			steps: []guardedStep{migrates(startsTunnel + "echo 5eb03494b6584870a536b337290809b3 >/run/journal")}},
		"a step adds a key, a ban and rules for others": {steps: []guardedStep{migrates("echo bob >>" + annsKeys + `; sed -i /80/d /run/rules
printf '%s\n' '-A f2b-sshd -j REJECT' '-A INPUT -s 198.51.100.1/32 -j DROP' '-A DOCKER -j DROP' '-A INPUT -p tcp --dport 25 -j DROP' >>/run/rules`)}},
		"its mesh VPN withdraws the route":           {way: "echo tailscale0 >/run/link\n", steps: []guardedStep{migrates("echo eth0 >/run/link")}},
		"a step closes another port under WireGuard": {way: overWireGuard, steps: []guardedStep{migrates("echo '-A INPUT -p tcp --dport 25 -j DROP' >>/run/rules")}},
		"only the guard finds nft":                   {steps: []guardedStep{migrates(`printf '#!/bin/sh\necho "ip saddr 192.0.2.9 drop"\n' >"$PATH/nft"; chmod +x "$PATH/nft"`)}},
		"only the deployer finds wg":                 {way: overWireGuard, steps: []guardedStep{migrates(`rm "$PATH/wg"`)}},
		"a login has settled the step":               {steps: []guardedStep{migrates(": >" + annsKeys + passes)}},
		"a step changes a tunnel's gateway":          {way: overWireGuard, steps: []guardedStep{runs("gw", "", "sed -i s/254/9/ /run/default")}, actions: lines{"undo gw"}, record: "the default route"},
		"naming a tunnel restores no settled secret": {way: overWireGuard, steps: []guardedStep{runs("show", "wg show", "")},
			guard: OfActions{Guard: Guard{Restore: restoresSecrets}, SecretsSettled: true}, actions: lines{"undo show"}},
		"a restart shows that a settled file is bad": {way: overTunnel,
			steps: []guardedStep{{puts("token", "/etc/token").Undoable, passes}, runs("restart", "", startsTunnel).withUndo("")}, actions: append(restarted, then("undo token", restarted...)...)},
		"a restart spares the other carriers": {way: overWireGuard + "ln -s first " + unitLink + "wg-quick-wg0.service; ln -s first " + unitLink + "systemd-networkd.service\n",
			steps: []guardedStep{runs("restart", "systemctl restart wg-quick-wg0", "ln -sfn second "+unitLink+"wg-quick-wg0.service").withUndo("")},
			guard: OfActions{Guard: Guard{Restore: `did restore; : >"$secret_users"`}}, actions: lines{"restore", "reset-failed wg-quick-wg0.service", "restart wg-quick-wg0.service"}},
		"a rule comes later":             {steps: []guardedStep{migrates("")}, at: map[int]string{20: blocksUs}},
		"a rule is gone again":           {steps: []guardedStep{migrates(blocksUs)}, at: map[int]string{20: "sed -i /DROP/d /run/rules"}},
		"the deployer has hung up":       {steps: []guardedStep{migrates(blocksUs + hangsUp)}},
		"it renews its lock afterwards":  {steps: []guardedStep{migrates(blocksUs)}, at: map[int]string{12: "echo d1 boot 1057 0 who >" + holdFile}},
		"its download goes on":           {steps: []guardedStep{migrates(blocksUs)}, at: map[int]string{12: "echo ESTAB bytes_received:8 >/run/socket"}},
		"another deploy has got in":      {steps: []guardedStep{migrates(blocksUs)}, at: map[int]string{6: "echo d2 boot 1057 0 who >" + holdFile}},
		"the step has never begun":       {way: overTunnel, steps: []guardedStep{notBegun}},
		"a step removes our key":         {steps: []guardedStep{migrates(": >" + annsKeys)}, actions: lines{"undo migrate"}, record: "had changed " + annsKeys},
		"it blocks our packets":          {steps: []guardedStep{runs("fw", "", blocksUs).withUndo("did undo fw; sed -i /DROP/d /run/rules")}, actions: lines{"undo fw"}, record: "the iptables rules"},
		"the rescue follows a bad undo":  {steps: []guardedStep{runs("fw", "", blocksUs).withUndo("exit 1")}, actions: lines{"restores rules"}, record: "not-undone step fw"},
		"it closes our port":             {steps: []guardedStep{runs("fw", "", "sed -i /22/d /run/rules")}, actions: lines{"undo fw"}},
		"it moves our route":             {steps: []guardedStep{runs("vpn", "", "echo tun0 >/run/link").withUndo("did undo vpn; echo eth0 >/run/link")}, actions: lines{"undo vpn"}},
		"it removes our peer":            {way: overWireGuard, steps: []guardedStep{runs("vpn", "", "sed -i /key1/d /run/peers")}, actions: lines{"undo vpn"}, record: "peers of wg0"},
		"it calls wg":                    {way: overWireGuard, steps: []guardedStep{runs("vpn", "/nix/store/x/bin/wg set", "")}, actions: lines{"undo vpn"}, record: "had used wg"},
		"it calls the tunnel's client":   {way: overTunnel, steps: []guardedStep{runs("vpn", "frp down", "")}, actions: lines{"undo vpn"}},
		"it puts the tunnel's settings":  {way: overTunnel, steps: []guardedStep{puts("conf", "/etc/tunnel.conf")}, actions: then("undo conf", restarted...)},
		"the end of sshd is no hang-up":  {steps: []guardedStep{runs("sshd", "", hangsUp+": >/run/listens").withUndo("did undo sshd; echo ' *:22 ' >/run/listens")}, actions: lines{"undo sshd"}},
		"nor is a close after a stall":   {steps: []guardedStep{migrates(": >" + annsKeys + "; echo ESTAB backoff:2 >/run/socket")}, at: map[int]string{6: hangsUp}, actions: lines{"undo migrate"}},
		"a failed login undoes them all": {steps: []guardedStep{migrates(""), runs("keys", "", "(\n"+OrderScript("undo", "d1")+")")}, actions: lines{"undo keys", "undo migrate"}, record: "a test login failed"},

		"a step stops the tunnel, after a migration": {way: overTunnel, isMain: true,
			steps:   []guardedStep{migrates(""), puts("conf", "/etc/app"), runs("stop", "", stopsTunnel+hangsUp+"rm "+unitLink+"app.service")},
			guard:   OfActions{Guard: Guard{Restore: restoresSecrets}, SecretsSettled: true},
			actions: then("undo stop", restarted...), record: "undid step stop\nrestarted tunnel.service\n"},
		"it restarts the tunnel with a new secret": {way: overTunnel, steps: []guardedStep{runs("restart", "", startsTunnel).withUndo("")},
			guard:   OfActions{Guard: Guard{Restore: restoresSecrets}},
			actions: lines{"restore", restarted[0], restarted[1], "reset-failed app.service", "restart app.service"}, record: "undid secrets"},
		"or with a file of an earlier step": {way: overTunnel, steps: []guardedStep{migrates(""), puts("token", "/etc/token"), runs("restart", "", startsTunnel).withUndo("")},
			actions: append(restarted, then("undo token", restarted...)...)},
		"which stays if the deployer gets in": {way: overTunnel, steps: []guardedStep{puts("token", "/etc/token"), runs("restart", "", startsTunnel)},
			at: map[int]string{48: loginComes}, actions: then("undo restart", restarted...)},
		"or with a settled secret": {way: overTunnel, steps: []guardedStep{runs("restart", "", startsTunnel).withUndo("")},
			guard: OfActions{Guard: Guard{Restore: `did restore; : >"$secret_users"`}, SecretsSettled: true}, actions: append(restarted, then("restore", restarted...)...)},
		"an earlier command is undone while the tunnel stays down": {way: overTunnel, systemctl: stillDown,
			steps: []guardedStep{runs("edit", "", ""), runs("restart", "", stopsTunnel).withUndo("")}, actions: append(restarted, then("undo edit", restarted...)...)},
	} {
		t.Run(name, func(t *testing.T) {
			if !c.isMain {
				tooltest.Slow(t)
			}
			scripttest.Each(t, "guard", func(t *testing.T, h *scripttest.Host) {
				switchtest.Setup{Systemctl: append(c.systemctl, servicesOfActions...), At: c.at}.Install(h)
				reachableHost(h)
				c.guard.Old = oldSystem
				result := switchtest.Run(h, "export SSH_CONNECTION='192.0.2.9 4000 192.0.2.1 22'\n"+c.way+guardedDeploy(c.guard, c.steps))
				if diff := cmp.Diff(c.actions, switchtest.Actions(h)); diff != "" || result.Status != 0 || switchtest.HasShellError(result.Stderr) {
					t.Errorf("actions (-want +got):\n%s\n%+v", diff, result)
				}
				if record := h.Read(rescueNote); !strings.Contains(record, c.record) || (record == "") != (c.actions == nil) {
					t.Errorf("expected a record with %q only after an action, got %q", c.record, record)
				}
			})
		})
	}
}

func TestOrdersForGuards(t *testing.T) {
	waits := files{guardLink: "-> x", ourDir + "actions/newest": "-> 1"}
	acts := with(waits, files{ourDir + "decided": "-> back"})
	for order, cases := range map[string][]scriptCase{
		"report": {
			{name: "it waits", before: waits, says: lines{"waiting\nover\n"}, after: files{ourDir + "decided": absent}},
			{name: "a profile is being activated", before: with(waits, files{ourDir + "actions/1.busy": "true"}), says: lines{"busy"}},
			{name: "a step still runs", before: waits, tools: tools{"flock": "exit 1"}, says: lines{"busy"}},
			{name: "a reboot has ended it", says: lines{"over\nover\n"}},
		},
		"settle": {
			{name: "it ends", before: waits, says: lines{"over\nover\n"}, after: files{ourDir + "decided": "-> confirmed"}},
			{name: "unless it acts", before: acts, says: lines{"acted\nover\n"}},
		},
		"undo": {{name: "it acts at once", before: waits, says: lines{"acted"}, after: files{ourDir + "login-failed": "-> yes"}}},
		"stop": {{name: "in the middle of an undo", before: acts, actions: lines{"kill deploy-ssh-d1-back.service", "stop deploy-ssh-d1-back.service"},
			after: files{ourDir: absent}}},
	} {
		t.Run(order, func(t *testing.T) {
			runCases(t, only(func(Guard) string { return OrderScript(order, "d1", "d0") }), cases)
		})
	}
}

func TestForgettingUndos(t *testing.T) {
	runCases(t, only(func(Guard) string { return ForgetUndosScript("d1") }), []scriptCase{
		{name: "the record goes", before: files{rescueNote: "run d1 /old\n"}, after: files{rescueNote: absent}},
		{name: "a later one stays", before: files{rescueNote: "run d2 /old\n"}, after: files{rescueNote: "run d2 /old\n"}},
	})
}

func TestWordsOfACommand(t *testing.T) {
	got := Undoable{Command: `tar c "/var/lib/tailscale"|/nix/store/x/bin/wg set;systemctl stop a@b.service`}.words()
	want := lines{"tar", "c", "/var/lib/tailscale", "/nix/store/x/bin/wg", "wg", "set", "systemctl", "stop", "a@b.service"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
