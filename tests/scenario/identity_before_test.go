package scenario_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The keys that a host shows, as entries to paste, over a jump, without a login.
func showsHostKeys(t *testing.T, w *identities) {
	w.sh(t, w.web1, "cd /root; for k in ed25519 ecdsa rsa; do [ -e hk-$k ] || ssh-keygen -q -t $k -N '' -f hk-$k; done")
	port := w.ownSSHD(t, w.web1, "HostKey /root/hk-ed25519\nHostKey /root/hk-ecdsa\nHostKey /root/hk-rsa\n")
	var keys []string
	for _, k := range []string{"ed25519", "ecdsa", "rsa"} {
		keys = append(keys, strings.Join(strings.Fields(w.sh(t, w.web1, "cat /root/hk-"+k+".pub"))[:2], " "))
	}
	settings := options("web1", fmt.Sprintf("Port=%d", port), "ProxyJump=gw:2222", "NoHostAuthenticationForLocalhost=yes", "StrictHostKeyChecking=no")
	w.write(t, w.rig.Deployer, "/root/settings.json", settings, 0o644)
	o := w.program(t, `DEPLOY_SSH_NODES="$(cat /root/settings.json)"`, "hostkeys .#web1 --json")
	var document struct {
		Nodes map[string]struct{ HostKey string }
	}
	if err := json.Unmarshal([]byte(o.Stdout), &document); err != nil || o.Code != 0 {
		t.Fatalf("exit code %d, %v\n%s%s", o.Code, err, o.Stdout, o.Stderr)
	}
	if got, want := document.Nodes["web1"].HostKey, strings.Join(keys, "\n"); got != want {
		t.Errorf("the keys are %q, want %q", got, want)
	}
	log := w.sshdLog(t, w.web1, port)
	if n := strings.Count(log, "Connection from"); n != 3 {
		t.Errorf("there were %d connections, want one for each of 3 types", n)
	}
	if strings.Contains(log, "userauth-request") {
		t.Errorf("a login was tried:\n%s", log)
	}
	// And as a person pastes them: into the map of the environment, or into the flake.
	for _, key := range keys {
		w.deploy(t, "web1", pinned("web1", key, fmt.Sprintf("Port=%d", port), "ProxyJump=gw:2222")).want(t, "web1", verdict.Unchanged)
	}
	text := w.program(t, `DEPLOY_SSH_NODES="$(cat /root/settings.json)"`, "hostkeys .#both web1")
	if want := "ssh.hostKey = ''\n  " + strings.Join(keys, "\n  ") + "\n'';\n"; !strings.HasSuffix(text.Stdout, want) || text.Code != 0 {
		t.Errorf("exit code %d, the text is\n%s\nwant it to end in\n%s\n%s", text.Code, text.Stdout, want, text.Stderr)
	}
	for pin, warns := range map[string]bool{keys[0]: false, w.key2: true} {
		env := "DEPLOY_SSH_NODES=" + shell.Quote(pinned("web1", pin, fmt.Sprintf("Port=%d", port), "ProxyJump=gw:2222"))
		if o := w.program(t, env, "hostkeys .#web1"); o.Code != 0 || strings.Contains(o.Stdout, "none of these keys is pinned") != warns {
			t.Errorf("want a warning about the pin: %v; exit code %d\n%s%s", warns, o.Code, o.Stdout, o.Stderr)
		}
	}
	w.write(t, w.rig.Deployer, "/root/.ssh/known_hosts", "@revoked * "+keys[0]+"\n", 0o600)
	o = w.program(t, `DEPLOY_SSH_NODES="$(cat /root/settings.json)"`, "hostkeys .#web1")
	if o.Code != 1 || !strings.Contains(o.Stderr, "web1: the host shows a revoked key") || strings.Contains(o.Stdout, keys[0]) || !strings.Contains(o.Stdout, keys[1]) {
		t.Errorf("with a revoked key: exit code %d\n%s%s", o.Code, o.Stdout, o.Stderr)
	}
	// A host that is away is named, the others are shown.
	w.write(t, w.rig.Deployer, "/root/settings.json", `{"nodes": {"web1": {"options": ["Port=1"]}, "web2": {"options": ["Port=2202"]}}}`, 0o644)
	o = w.program(t, `DEPLOY_SSH_NODES="$(cat /root/settings.json)"`, "hostkeys .#both")
	if o.Code != 1 || !strings.Contains(o.Stderr, "web1: asking web1 for its host key: ssh: connect to host web1 port 1: Connection refused") || !strings.Contains(o.Stdout, w.key2) {
		t.Errorf("exit code %d\n%s%s", o.Code, o.Stdout, o.Stderr)
	}
}

// explain and check contact nobody.
func explainAndCheck(t *testing.T, w *identities) {
	since1, since2 := w.now(t, w.web1), w.now(t, w.web2)
	w.write(t, w.rig.Deployer, "/root/client.conf", "Host web2\n    Port 2202\n    HostName "+w.web2.Addr+"\n    StrictHostKeyChecking no\n", 0o600)
	w.write(t, w.rig.Deployer, "/root/settings.json", `{"defaults": {"user": "root"}, "nodes": {"web1": {"options": ["Port=2201", "ProxyJump=a@gw:2222"]}, "web2": {"hostKey": "`+w.key2+`"}}}`, 0o644)
	env := `DEPLOY_SSH_CONFIG=/root/client.conf DEPLOY_SSH_NODES="$(cat /root/settings.json)"`
	o := w.program(t, env, "explain .#both --json")
	var all []struct {
		Node, Address, Port, User, HostKey, Config string
		Jumps, Weakened, Notes                     []string
		Settings                                   map[string]struct {
			Value  any
			Origin string
		}
	}
	if err := json.Unmarshal([]byte(o.Stdout), &all); err != nil || len(all) != 2 {
		t.Fatalf("exit code %d, %v\n%s%s", o.Code, err, o.Stdout, o.Stderr)
	}
	one, two := all[0], all[1]
	if one.Node != "web1" || one.Port != "2201" || one.User != "root" || !slices.Equal(one.Jumps, []string{"a@gw:2222"}) ||
		one.Settings["options"].Origin != "DEPLOY_SSH_NODES nodes.web1" || one.Settings["user"].Origin != "DEPLOY_SSH_NODES defaults" || one.Settings["host"].Origin != "the node's host" {
		t.Errorf("web1 is explained as %+v", one)
	}
	if two.Address != w.web2.Addr || two.Port != "2202" || len(two.Weakened) != 1 || len(two.Notes) != 1 || !strings.Contains(two.Config, "    Include /tmp/") {
		t.Errorf("web2 is explained as %+v", two)
	}
	text := w.program(t, env, "explain .#both web1")
	for _, words := range []string{"ProxyJump=a@gw:2222  DEPLOY_SSH_NODES nodes.web1", "ssh connects to web1 port 2201 as root via a@gw:2222", "BatchMode yes", "built-in"} {
		if !strings.Contains(text.Stdout, words) {
			t.Errorf("the explanation lacks %q:\n%s%s", words, text.Stdout, text.Stderr)
		}
	}
	if strings.Contains(text.Stdout, "web2\n") {
		t.Error("a node that was not asked for is explained")
	}
	o = w.program(t, env, "check .#both")
	if o.Code != 0 || !strings.Contains(o.Stdout, "pinned, but the pin is weakened by StrictHostKeyChecking false (client configuration /root/client.conf)") ||
		!strings.Contains(o.Stdout, "\n2 nodes checked, no problems") || !strings.HasSuffix(o.Stdout, "; no host was contacted\n") {
		t.Errorf("check: exit code %d\n%s%s", o.Code, o.Stdout, o.Stderr)
	}
	o = w.program(t, "", "check .#unsettled")
	o.refused(t, ".#unsettled nodes.web1.ssh.options[1]", "ssh refuses it: Bad configuration option: foo",
		".#unsettled nodes.web2.ssh.options[0]", "ConnectTimeout=soon")
	if n := w.logged(t, w.web1, since1, "Connection from") + w.logged(t, w.web2, since2, "Connection from"); n != 0 {
		t.Errorf("there were %d connections", n)
	}
}

// What ssh itself or a key file refuses ends the run before any connection. The run names the
// problems of all nodes at once.
func refusedBefore(t *testing.T, w *identities) {
	w.recordCalls(t)
	d := w.rig.Deployer
	w.sh(t, d, "cd /root; rm -f locked* open; ssh-keygen -q -t ed25519 -N secret -f locked; cp .ssh/id_ed25519 open; chmod 644 open")
	since := w.now(t, w.web1)
	for _, tt := range []struct {
		env, settings string
		words         []string
	}{
		{"", options("web1", "Foo=bar", "Port=70000"), []string{"DEPLOY_SSH_NODES nodes.web1.options[0]", "Bad configuration option: foo", "options[1]", "Bad port '70000'"}},
		{"", options("web1", "ConnectTimeout=soon"), []string{"options[0]", "invalid time value"}},
		{"", options("web1", "-F ./cfg"), []string{"options[0]", "command-line form"}},
		{"", options("web1", " -p 22 "), []string{"options[0]"}},
		{"", options("web1", "-n"), []string{"options[0]", "command-line form"}},
		{"", options("web1", "-tt"), []string{"options[0]", "command-line form"}},
		{"", options("web1", "-oRequestTTY=force"), []string{"options[0]", "command-line form"}},
		{"", options("web1", "-W 10.0.0.1:22"), []string{"options[0]", "command-line form"}},
		{"", options("web1", "RequestTTY=force"), []string{"options[0]", "RequestTTY"}},
		{"", `{"nodes": {"web1": {"host": "-oProxyCommand=touch /root/pwned"}}}`, []string{"nodes.web1.host"}},
		{"", `{"nodes": {"web1": {"host": "[::1"}}}`, []string{"nodes.web1.host"}},
		{"", `{"nodes": {"web1": {"host": "::1]"}}}`, []string{"nodes.web1.host"}},
		{"", `{"nodes": {"web1": {"host": "::1:2222x"}}}`, []string{"nodes.web1.host"}},
		{"DEPLOY_SSH_KEY=/root/missing", "", []string{"DEPLOY_SSH_KEY: the key file /root/missing can't be read"}},
		{"DEPLOY_SSH_KEY=/root/locked", "", []string{"DEPLOY_SSH_KEY", "has a passphrase, which deploy-ssh never asks for, and there is no agent"}},
		{"DEPLOY_SSH_KEY=/root/open", "", []string{"DEPLOY_SSH_KEY", "its permissions 0644 are too open"}},
		{"DEPLOY_SSH_KEY=/root/settings.json", "", []string{"DEPLOY_SSH_KEY", "no private key that ssh can read"}},
		{"", options("web1", "Port=22", "IdentityFile=~/missing_%r"), []string{"DEPLOY_SSH_NODES nodes.web1.options[1]", "the key file /root/missing_root can't be read"}},
		{"", options("web1", "IdentityFile=/root/locked"), []string{"options[0]", "has a passphrase, which deploy-ssh never asks for, and there is no agent"}},
		{"", options("web1", "CertificateFile=${HOME}/missing"), []string{"options[0]", "the certificate file /root/missing can't be read"}},
		{"DEPLOY_SSH_CONFIG=/root/nowhere", "", []string{"DEPLOY_SSH_CONFIG", "/root/nowhere"}},
	} {
		settings := tt.settings
		if settings == "" {
			settings = "{}"
		}
		w.write(t, d, "/root/settings.json", settings, 0o600)
		o := w.program(t, tt.env+` DEPLOY_SSH_NODES="$(cat /root/settings.json)"`, ".#both")
		if o.Code != 2 {
			t.Errorf("%s %s: exit code %d, want 2\n%s", tt.env, tt.settings, o.Code, o.Stderr)
		}
		for _, word := range tt.words {
			if !strings.Contains(o.Stderr, word) {
				t.Errorf("%s %s: the error lacks %q:\n%s", tt.env, tt.settings, word, o.Stderr)
			}
		}
	}
	if n := w.logged(t, w.web1, since, "Connection from"); n != 0 || len(w.calls(t)) != 0 {
		t.Errorf("there were %d connections, and ssh was called %d times", n, len(w.calls(t)))
	}
	w.sh(t, d, "[ ! -e /root/pwned ]")
}

// Without any key ssh fails at once, without a question.
func nothingToLoginWith(t *testing.T, w *identities) {
	d := w.rig.Deployer
	w.sh(t, d, "mkdir /root/away && mv /root/.ssh/id_* /root/away/")
	defer w.sh(t, d, "mv /root/away/* /root/.ssh/ && rmdir /root/away")
	o := w.deploy(t, "web1", options("web1", "Port=2201"))
	o.want(t, "web1", verdict.LoginRefused, "Permission denied (publickey", "there was nothing to log in with")
	// An agent will do.
	w.sh(t, d, "ssh-agent -a /root/agent.sock >/root/agent.env && SSH_AUTH_SOCK=/root/agent.sock ssh-add -q /root/away/id_ed25519")
	w.write(t, d, "/root/settings.json", options("web1", "Port=2201"), 0o600)
	agent := w.program(t, `SSH_AUTH_SOCK=/root/agent.sock DEPLOY_SSH_NODES="$(cat /root/settings.json)"`, ".#web1")
	if agent.Code != 0 {
		t.Errorf("with an agent: exit code %d\n%s", agent.Code, agent.Stderr)
	}
	w.sh(t, d, ". /root/agent.env >/dev/null; kill $SSH_AGENT_PID")
}

// After a signal, the pinned key's file and all other private files are gone.
func signals(t *testing.T, w *identities) {
	d := w.rig.Deployer
	w.write(t, d, "/root/settings.json", pinned("web1", w.key1, "HostName=gw", fmt.Sprintf("Port=%d", w.silent(t, w.gw))), 0o600)
	for _, signal := range []string{"INT", "TERM", "HUP"} {
		script := fmt.Sprintf(`cd %s; DEPLOY_SSH_NODES="$(cat /root/settings.json)" env --default-signal %s .#web1 >/root/out 2>&1 & pid=$!
await 'ls /tmp/deploy-ssh.*/n*/pin && pgrep -x ssh'
ls /tmp/deploy-ssh.*/n*/pin || exit 1
kill -%s $pid; wait $pid; code=$?; ls -d /tmp/deploy-ssh.* 2>/dev/null && exit 2; pgrep -x ssh && exit 3; exit $((code == 130 ? 0 : 100 + code))`, rigworld.Flake, rigworld.Program, signal)
		// A shell's background job has SIGINT ignored, and the program would keep to that.
		out, err := d.Run(t.Context(), rig.Cmd{Args: []string{"/bin/bash", "-c", script}})
		if err != nil {
			t.Fatal(err)
		}
		if out.Code != 0 {
			t.Errorf("SIG%s: %d\n%s%s", signal, out.Code, out.Stdout, out.Stderr)
		}
	}
}
