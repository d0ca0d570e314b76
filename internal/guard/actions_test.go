package guard

import (
	"fmt"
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

	// These are parts of a step's effect.
	stopsTunnel  = "rm " + unitLink + "tunnel.service\n"
	startsTunnel = "ln -sfn second " + unitLink + "tunnel.service\n"
	startsVPN    = "ln -sfn second " + unitLink + "vpn.service\n"
	hangsUp      = ": >/run/socket\n"
	// These are what a deployer does later. answers is only TCP's acknowledgement of a step's output.
	answers    = "echo ESTAB bytes_acked:9 bytes_received:7 >/run/socket\n"
	renewsLock = "echo d1 boot 1057 0 who >" + holdFile + "\n"

	// A guard waits in naps of two seconds, which these tests lengthen to save processes.
	longNaps = `timeout() { if [ "${5:-}" = nap ]; then sleep 6; else shift; "$@"; fi; }; sleep() { command sleep 6; }` + "\n"
)

// worksFor lets a step go on for so many seconds after its effect.
func worksFor(seconds int) string {
	return fmt.Sprintf("\nflock() { clock; [ $now -ge %d ]; }\n", scripttest.Uptime+seconds)
}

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

var servicesOfActions = lines{
	"-P InvocationID show *", `readlink "` + unitLink + `$5" || echo first`,
	"-p Type,* backup.service", scripttest.Print("Type=simple", "RemainAfterExit=no", "TriggeredBy=backup.timer", "ActiveState=failed"),
	"-p Type,*", `[ -L "` + unitLink + `$5" ] && echo ActiveState=active || echo ActiveState=inactive`,
	"reload-or-restart *", ":",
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
	hasBegun := migrates("echo d1 after migrate >/nix/var/deploy-ssh/steps")
	hasBegun.Noted = "d1 after migrate"
	restartsVPN := runs("vpn", "systemctl restart vpn; migrate", startsVPN+worksFor(18))
	restartedVPN := lines{"reset-failed vpn.service", "restart vpn.service"}
	const wrapped = "echo key1 127.0.0.1:7000 >/run/endpoints; echo udp UNCONN 0 0 127.0.0.1:7000 '*:*' cgroup:/app.service >>/run/sockets\n"
	const hardening = "/etc/ssh/sshd_config.d/harden.conf"
	loginComes := "ln -sfn yes " + ourDir + "reached"
	passes := "\n(\n" + OrderScript("pass", "d1") + ")"
	const removesRules = `echo sed -i 1d /run/rules >>"$PATH/iptables-restore"`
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
		"only the guard finds nft":          {steps: []guardedStep{migrates(`printf '#!/bin/sh\nprintf "table inet t {\\nchain c {\\ntype filter hook input priority 0; policy drop;\\n"\n' >"$PATH/nft"; chmod +x "$PATH/nft"`)}},
		"only the deployer finds wg":        {way: overWireGuard, steps: []guardedStep{migrates(`rm "$PATH/wg"`)}},
		"a login has settled the step":      {steps: []guardedStep{migrates(": >" + annsKeys + passes)}},
		"a step changes a tunnel's gateway": {way: overWireGuard, steps: []guardedStep{runs("gw", "", "sed -i s/254/9/ /run/default")}, actions: lines{"undo gw"}, record: "the default route"},
		"naming a tunnel restores no settled secret": {way: overWireGuard, steps: []guardedStep{runs("show", "wg show", "")},
			guard: OfActions{Guard: Guard{Restore: restoresSecrets}, SecretsSettled: true}, actions: lines{"undo show"}},
		"a restart shows that a settled file is bad": {way: overTunnel,
			steps: []guardedStep{{puts("token", "/etc/token").Undoable, passes}, runs("restart", "", startsTunnel).withUndo("")}, actions: append(restarted, then("undo token", restarted...)...)},
		"a restart spares the other carriers": {way: overWireGuard + "ln -s first " + unitLink + "wg-quick-wg0.service; ln -s first " + unitLink + "systemd-networkd.service\n",
			steps: []guardedStep{runs("restart", "systemctl restart wg-quick-wg0", "ln -sfn second "+unitLink+"wg-quick-wg0.service").withUndo("")},
			guard: OfActions{Guard: Guard{Restore: `did restore; : >"$secret_users"`}}, actions: lines{"restore", "reset-failed wg-quick-wg0.service", "restart wg-quick-wg0.service"}},
		"a rule comes later":             {steps: []guardedStep{migrates("")}, at: map[int]string{20: blocksUs}},
		"a rule is gone again":           {steps: []guardedStep{migrates(blocksUs)}, at: map[int]string{20: "sed -i 1d /run/rules"}},
		"the deployer has hung up":       {steps: []guardedStep{migrates(blocksUs + hangsUp)}},
		"it renews its lock afterwards":  {steps: []guardedStep{migrates(blocksUs)}, at: map[int]string{12: renewsLock}},
		"its download goes on":           {steps: []guardedStep{migrates(blocksUs)}, at: map[int]string{12: "echo ESTAB bytes_received:8 >/run/socket"}},
		"another deploy has got in":      {steps: []guardedStep{migrates(blocksUs)}, at: map[int]string{6: "echo d2 boot 1057 0 who >" + holdFile}},
		"the step has never begun":       {way: overTunnel, steps: []guardedStep{notBegun}},
		"a step removes our key":         {steps: []guardedStep{migrates(": >" + annsKeys)}, actions: lines{"undo migrate"}, record: "had changed " + annsKeys},
		"it blocks our packets":          {steps: []guardedStep{runs("fw", "", blocksUs).withUndo("did undo fw; sed -i 1d /run/rules")}, actions: lines{"undo fw"}, record: "the iptables rules"},
		"the rescue follows a bad undo":  {steps: []guardedStep{runs("fw", "", blocksUs).withUndo("exit 1")}, actions: lines{"restores rules"}, record: "not-undone step fw"},
		"and spares an earlier command":  {steps: []guardedStep{migrates(removesRules), runs("fw", "", blocksUs).withUndo("exit 1")}, actions: lines{"restores rules"}},
		"it removes our peer":            {way: overWireGuard, steps: []guardedStep{runs("vpn", "", "sed -i /key1/d /run/peers")}, actions: lines{"undo vpn"}, record: "peers of wg0"},
		"it calls wg":                    {way: overWireGuard, steps: []guardedStep{runs("vpn", "/nix/store/x/bin/wg set", "")}, actions: lines{"undo vpn"}, record: "had used wg"},
		"it calls the tunnel's client":   {way: overTunnel, steps: []guardedStep{runs("vpn", "frp down", "")}, actions: lines{"undo vpn"}},
		"it puts the tunnel's settings":  {way: overTunnel, steps: []guardedStep{puts("conf", "/etc/tunnel.conf")}, actions: then("undo conf", restarted...)},
		"the end of sshd is no hang-up":  {steps: []guardedStep{runs("sshd", "", hangsUp+": >/run/listens").withUndo("did undo sshd; echo ' *:22 ' >/run/listens")}, actions: lines{"undo sshd"}},
		"nor is a close after a stall":   {steps: []guardedStep{migrates(": >" + annsKeys + "; echo ESTAB backoff:2 >/run/socket")}, at: map[int]string{6: hangsUp}, actions: lines{"undo migrate"}},
		"a failed login undoes them all": {steps: []guardedStep{migrates(""), runs("keys", "", "(\n"+OrderScript("undo", "d1")+")")}, actions: lines{"undo keys", "undo migrate"}, record: "a test login failed"},

		"a step restarts the VPN, and nothing comes through it": {way: overVPN, steps: []guardedStep{restartsVPN},
			actions: then("undo vpn", restartedVPN...), record: "had stopped or restarted vpn.service"},
		"the deployer answers through it, and goes offline": {way: overVPN, steps: []guardedStep{restartsVPN}, at: map[int]string{6: answers}, isMain: true},
		"it hangs up through it":                            {way: overVPN, steps: []guardedStep{restartsVPN}, at: map[int]string{6: hangsUp}},
		"it answers only before the restart": {way: overVPN, steps: []guardedStep{runs("vpn", "", worksFor(18))},
			at: map[int]string{6: answers + startsVPN}, actions: then("undo vpn", restartedVPN...)},
		"the VPN restarts again after the answer": {way: overVPN, steps: []guardedStep{restartsVPN},
			at: map[int]string{6: answers, 12: "ln -sfn third " + unitLink + "vpn.service"}, actions: then("undo vpn", restartedVPN...)},
		"an answer clears no call of its client": {way: overVPN, steps: []guardedStep{runs("vpn", "systemctl restart vpn; tailscale down", startsVPN+worksFor(18))},
			at: map[int]string{6: answers}, actions: then("undo vpn", restartedVPN...), record: "had used tailscale"},
		"but it clears WireGuard's new port": {way: overWireGuard + "ln -s first " + unitLink + "wg-quick-wg0.service\n", at: map[int]string{6: answers},
			steps: []guardedStep{runs("vpn", "", "echo 4711 >/run/wg-port; ln -sfn second "+unitLink+"wg-quick-wg0.service"+worksFor(18))}},
		"not a port that comes after the answer": {way: overWireGuard + "ln -s first " + unitLink + "wg-quick-wg0.service\n",
			at: map[int]string{6: answers, 12: "echo 4711 >/run/wg-port"}, actions: lines{"undo vpn", "reset-failed wg-quick-wg0.service", "restart wg-quick-wg0.service"},
			steps: []guardedStep{runs("vpn", "", "ln -sfn second "+unitLink+"wg-quick-wg0.service"+worksFor(18))}},
		"a hang-up ends when the deployer is back": {steps: []guardedStep{migrates(hangsUp + worksFor(18))},
			at: map[int]string{6: renewsLock, 12: ": >" + annsKeys}, actions: lines{"undo migrate"}},
		"the next step has come through the VPN": {way: overVPN, steps: []guardedStep{runs("vpn", "", startsVPN), hasBegun}},
		"a local tunnel's answer shows nothing": {way: overTunnel, steps: []guardedStep{runs("restart", "", startsTunnel+worksFor(18))},
			at: map[int]string{6: answers}, actions: then("undo restart", restarted...)},
		"a renewal of the lock does": {way: overTunnel, steps: []guardedStep{runs("restart", "", startsTunnel+worksFor(18))}, at: map[int]string{6: renewsLock}},
		"a step restarts the service that wraps WireGuard": {way: overWireGuard + wrapped, steps: []guardedStep{runs("wrap", "", "ln -sfn second "+unitLink+"app.service")},
			actions: lines{"undo wrap", "reset-failed app.service", "restart app.service"}},
		"it passes the VPN's unit to systemctl": {way: overVPN, steps: []guardedStep{runs("vpn", "systemctl reload vpn", "")}, actions: lines{"undo vpn"}, record: "had used vpn.service"},
		"it only mentions the VPN":              {way: overVPN, steps: []guardedStep{runs("backup", "echo vpn; tar c tailscale /etc/vpn.conf", "")}},
		"it calls ssh behind an ssh tunnel":     {way: overTunnel + "printf 'ssh\\0' >/proc/5000001/cmdline\n", steps: []guardedStep{runs("backup", "ssh db systemctl stop tunnel", "")}},
		"sshd is reloaded after its file is back": {isMain: true, steps: []guardedStep{
			{puts("harden", hardening).withUndo("did undo harden; rm " + hardening).Undoable, "echo PermitRootLogin no >" + hardening},
			runs("reload", "", "(\n"+OrderScript("undo", "d1")+")"),
		}, actions: lines{"undo reload", "undo harden", "reset-failed sshd.service", "reload-or-restart sshd.service"}, record: "it reloaded sshd.service"},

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
				h.StandIn("systemd-run", "ln -s x "+guardLink)
				c.guard.Old = oldSystem
				result := switchtest.Run(h, logsIn+c.way+guardedDeploy(c.guard, c.steps))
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
