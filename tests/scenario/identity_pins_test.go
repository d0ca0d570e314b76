package scenario_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// Pinned keys, and what else is decided before a login.
func TestPinnedKeys(t *testing.T) {
	tooltest.Slow(t)
	testIdentity(t, []identityTest{
		{"LooseUserConfiguration", looseUserConfiguration},
		{"OperatorWins", operatorWins},
		{"PinHolds", pinHolds},
		{"FlakeOverSSH", flakeOverSSH},
		{"StrictUser", strictUser},
		{"OtherWays", otherWays},
		{"ManInTheMiddle", manInTheMiddle},
		{"RequirePins", requirePins},
		{"WrongHost", wrongHosts},
		{"HostKeys", showsHostKeys},
		{"ExplainAndCheck", explainAndCheck},
		{"RefusedBefore", refusedBefore},
		{"NothingToLoginWith", nothingToLoginWith},
		{"Signals", signals},
	})
}

// loosest is every keyword of ssh_config that has a say in whether a host's key is
// trusted, at its loosest. real is a file that has the key which the host shows.
var loosest = []string{
	"StrictHostKeyChecking no",
	"UserKnownHostsFile /root/real",
	"GlobalKnownHostsFile /root/real",
	"NoHostAuthenticationForLocalhost yes",
	"KnownHostsCommand /bin/cat /root/real",
	"VerifyHostKeyDNS yes",
	"UpdateHostKeys yes",
	"CheckHostIP yes",
	"HostKeyAlias real",
	"HashKnownHosts yes",
	"HostKeyAlgorithms +ssh-rsa",
	"CASignatureAlgorithms +ssh-rsa",
	"FingerprintHash md5",
	"RevokedHostKeys none",
	"CanonicalizeHostname always",
	"VisualHostKey yes",
	"ControlMaster auto\n    ControlPath /root/cm-%C",
	"BatchMode no",
	"GSSAPIKeyExchange yes",
}

// manyNodes gives the nodes k0, k1, … of the map one keyword each, and a wrong pin.
// The first half is reached at the host's own address, the second at 127.0.0.1 or localhost.
// Each ten have an sshd of their own, at one of ports: a single one would block the deployer.
func manyNodes(t *testing.T, w *identities) (settings, config string, nodes []string, ports []int) {
	var relay *rig.Relay
	all := strings.Join(loosest, "\n    ")
	lines := append(append([]string{}, loosest...), all)
	// An ssh without the Kerberos patch refuses the option even in the block of another host.
	config = "IgnoreUnknown GSSAPIKeyExchange\n"
	var entries []string
	for i := range 40 {
		line := lines[i%20%len(lines)]
		name := fmt.Sprintf("k%d", i)
		if i%10 == 0 {
			ports = append(ports, w.ownSSHD(t, w.web1, ""))
		}
		host, port := w.web1.Addr, ports[i/10]
		if i >= 20 && i%10 == 0 {
			next, err := w.rig.Relay(t.Context(), w.web1, port, rig.LinkSpec{})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { next.Close() })
			relay = next
		}
		if i >= 20 {
			host, port = relay.Addr, relay.Port
			if i%2 == 1 {
				host = "localhost"
			}
		}
		entries = append(entries, fmt.Sprintf("%q: {\"hostKey\": %q}", name, otherKey))
		config += fmt.Sprintf("Host %s\n    HostName %s\n    Port %d\n    %s\n", name, host, port, line)
		nodes = append(nodes, name)
	}
	return `{"nodes": {` + strings.Join(entries, ", ") + `}}`, config, nodes, ports
}

// otherKey is a public key that no host has.
const otherKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ1ZbXpGmEmQxZxXg5sQ1oFyqFz7d3SgQeFhR5V3aB1c"

// Whatever the user's own ~/.ssh/config says, there is no login on a wrong pin.
func looseUserConfiguration(t *testing.T, w *identities) {
	w.write(t, w.rig.Deployer, "/root/real", "* "+w.key1+"\n", 0o644)
	settings, config, nodes, ports := manyNodes(t, w)
	w.write(t, w.rig.Deployer, "/root/.ssh/config", config, 0o600)
	o := w.deploy(t, "many", settings)
	for _, node := range nodes {
		o.want(t, node, verdict.HostKeyRefused, "expected: ED25519 SHA256:", "DEPLOY_SSH_NODES nodes."+node+".hostKey", "shown:    ED25519 ")
	}
	log := ""
	for _, port := range ports {
		log += w.sshdLog(t, w.web1, port)
	}
	if n := strings.Count(log, "userauth-request for user"); n != 0 {
		t.Errorf("sshd saw %d login requests, want none", n)
	}
	if n := strings.Count(log, "Connection from"); n != len(nodes) {
		t.Errorf("sshd saw %d connections, want %d: the refusals prove nothing", n, len(nodes))
	}
}

// The same lines in the file that the operator gave, or in node options, win over
// the pin, and every record says what weakened it.
func operatorWins(t *testing.T, w *identities) {
	relay, err := w.rig.Relay(t.Context(), w.web1, 2201, rig.LinkSpec{})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	w.write(t, w.rig.Deployer, "/root/real", "* "+w.key1+"\n", 0o644)
	loose := []struct {
		line    string
		weakens string // as the records say it; empty when it does not weaken
		login   bool
	}{
		{"StrictHostKeyChecking no", "StrictHostKeyChecking false", true},
		{"UserKnownHostsFile /root/real", "UserKnownHostsFile /root/real", true},
		{"GlobalKnownHostsFile /root/real", "GlobalKnownHostsFile /root/real", true},
		{"NoHostAuthenticationForLocalhost yes", "NoHostAuthenticationForLocalhost yes", true},
		{"KnownHostsCommand /bin/cat /root/real", "KnownHostsCommand /bin/cat /root/real", true},
		{"VerifyHostKeyDNS yes", "VerifyHostKeyDNS true", false},
		{"UpdateHostKeys yes", "UpdateHostKeys true", false},
		{"HostKeyAlias real", "", false},
	}
	for _, place := range []string{"file", "options"} {
		t.Run(place, func(t *testing.T) {
			config, flags := "", ""
			nodes := map[string]any{}
			for i, l := range loose {
				name := fmt.Sprintf("k%d", i)
				way := []string{"HostName=127.0.0.1", fmt.Sprintf("Port=%d", relay.Port)}
				if place == "options" {
					way = append(way, strings.Replace(l.line, " ", "=", 1))
				}
				config += "Host " + name + "\n    " + l.line + "\n"
				nodes[name] = map[string]any{"hostKey": otherKey, "options": way}
			}
			if place == "file" {
				w.write(t, w.rig.Deployer, "/root/client.conf", config, 0o600)
				flags = "-F /root/client.conf"
			}
			settings, err := json.Marshal(map[string]any{"nodes": nodes})
			if err != nil {
				t.Fatal(err)
			}
			o := w.deploy(t, "some", string(settings), flags)
			for i, l := range loose {
				name := fmt.Sprintf("k%d", i)
				by := "options[2]"
				if place == "file" {
					by = "client configuration /root/client.conf"
				}
				// All lead to one machine, so the second login finds the first one's.
				got := o.results[name].Verdict
				if login := got == verdict.Unchanged || got == verdict.WrongHost; login != l.login {
					t.Errorf("%s: %s (%s), want a login: %v", l.line, got, o.results[name].Reason.Whole(), l.login)
				}
				weakened := fmt.Sprintf("the pinned host key is weakened by %s (%s)", l.weakens, by)
				for _, r := range o.records {
					var notes []string
					switch {
					case r.Phase != nil && r.Phase.Node == name:
						notes = r.Phase.Notes
					case r.Result != nil && r.Result.Node == name:
						notes = r.Result.Notes.Whole()
					default:
						continue
					}
					if said := strings.Contains(strings.Join(notes, "\n"), weakened); said != (l.weakens != "") {
						t.Errorf("%s: a record says that the pin is weakened: %v; want %v: %+v %+v", l.line, said, l.weakens != "", r.Phase, r.Result)
					}
				}
			}
		})
	}
}

// A pin holds whatever the name, the port and the alias are.
func pinHolds(t *testing.T, w *identities) {
	nodes := map[string]any{}
	ways := [][]string{
		{"Port=2201", "HostName=web1"},
		{"Port=2201", "HostName=" + w.web1.Addr},
		{"Port=2201", "HostName=web1", "HostKeyAlias=something"},
		{"Port=2201", "HostName=web1", "HashKnownHosts=yes"},
		{"Port=2201", "HostName=" + w.web1.Addr6, "HostKeyAlias=x", "HashKnownHosts=yes", "CheckHostIP=yes"},
	}
	for i, way := range ways {
		nodes[fmt.Sprintf("k%d", i)] = map[string]any{"hostKey": otherKey + "\n" + w.key1, "options": way}
	}
	settings, err := json.Marshal(map[string]any{"nodes": nodes})
	if err != nil {
		t.Fatal(err)
	}
	all := w.deploy(t, "some", string(settings))
	for i, way := range ways {
		if got, want := all.detail(fmt.Sprintf("k%d", i)), "connected, host key as pinned"; got != want {
			t.Errorf("%q: the record says %q, want %q\n%s", way, got, want, all.Stderr)
		}
	}
	// The operator's file may rewrite the name, which is said.
	w.write(t, w.rig.Deployer, "/root/client.conf", "Host web1\n    HostName "+w.web1.Addr+"\n    Port 2201\n    HostKeyAlias y\n", 0o600)
	o := w.deploy(t, "web1", pinned("web1", w.key1), "-F /root/client.conf")
	o.want(t, "web1", verdict.Unchanged)
	leads := fmt.Sprintf("web1 leads to %s (HostName, client configuration /root/client.conf)", w.web1.Addr)
	o.noted(t, "web1", leads)
	// That is said, too, where the way ends at the host's key, and by what only looks.
	o = w.deploy(t, "web1", pinned("web1", otherKey), "-F /root/client.conf")
	o.want(t, "web1", verdict.HostKeyRefused)
	o.noted(t, "web1", leads)
	for _, key := range []string{w.key1, otherKey} {
		w.write(t, w.rig.Deployer, "/root/settings.json", pinned("web1", key), 0o644)
		o = w.program(t, `DEPLOY_SSH_CONFIG=/root/client.conf DEPLOY_SSH_NODES="$(cat /root/settings.json)"`, "status .#web1")
		if !strings.Contains(o.Stdout, leads) {
			t.Errorf("the status lacks %q:\n%s%s", leads, o.Stdout, o.Stderr)
		}
	}
	// Nothing of the pin is left.
	if left := w.sh(t, w.rig.Deployer, "ls -d /tmp/deploy-ssh.* 2>/dev/null; true"); left != "" {
		t.Errorf("left behind: %s", left)
	}
}

// A flake at git+ssh:// is fetched with the operator's client configuration, too.
func flakeOverSSH(t *testing.T, w *identities) {
	w.write(t, w.web1, "/root/maps/flake.nix", `{ outputs = _: { nodes = [ { name = "web1"; host = "from-git"; toplevel = throw "not wanted"; } ]; }; }`, 0o644)
	w.sh(t, w.web1, "cd /root/maps && rm -rf .git && git init -q -b main && git add . && git -c user.name=x -c user.email=x commit -qm x")
	w.write(t, w.rig.Deployer, "/root/client.conf", "Host forge\n    HostName web1\n    Port 2201\n    StrictHostKeyChecking accept-new\n", 0o600)
	o := w.program(t, "DEPLOY_SSH_CONFIG=/root/client.conf", "explain 'git+ssh://root@forge/root/maps?ref=main#nodes' --json")
	if o.Code != 0 || !strings.Contains(o.Stdout, "from-git") {
		t.Errorf("exit code %d\n%s%s", o.Code, o.Stdout, o.Stderr)
	}
}

// A relay to another machine gets neither a login nor any of the closure.
func manInTheMiddle(t *testing.T, w *identities) {
	honest, err := w.rig.Relay(t.Context(), w.web1, 2201, rig.LinkSpec{})
	if err != nil {
		t.Fatal(err)
	}
	defer honest.Close()
	evil, err := w.rig.Relay(t.Context(), w.web2, 2202, rig.LinkSpec{})
	if err != nil {
		t.Fatal(err)
	}
	defer evil.Close()
	over := func(r *rig.Relay) []string {
		return []string{"HostName=127.0.0.1", fmt.Sprintf("Port=%d", r.Port), "HostKeyAlias=web1"}
	}
	w.deploy(t, "web1", options("web1", over(honest)...)).want(t, "web1", verdict.Unchanged)
	for name, settings := range map[string]string{
		"after a first use": options("web1", over(evil)...),
		"with a pin":        pinned("web1", w.key1, over(evil)...),
	} {
		t.Run(name, func(t *testing.T) {
			since, sent := w.now(t, w.web2), evil.Sent()
			o := w.deploy(t, fresh(0), settings)
			o.want(t, "web1", verdict.HostKeyRefused)
			if n := w.authRequests(t, w.web2, since); n != 0 {
				t.Errorf("the man in the middle saw %d login requests, want none", n)
			}
			// A key exchange is some kilobytes; the closure is a hundred and more.
			if n := evil.Sent() - sent; n == 0 || n > 20_000 {
				t.Errorf("the man in the middle got %d bytes, want those of a key exchange", n)
			}
		})
	}
}

// Pins can be required: nodes without a pin that holds are refused and not contacted.
func requirePins(t *testing.T, w *identities) {
	since1, since2 := w.now(t, w.web1), w.now(t, w.web2)
	o := w.deploy(t, "both", `{"nodes": {"web1": {"options": ["Port=2201"], "hostKey": "`+w.key1+`"}, "web2": {"options": ["Port=2202"]}}}`, "--require-pins")
	o.want(t, "web1", verdict.Unchanged)
	o.want(t, "web2", verdict.Unpinned, "trusted on first use")
	if o.Code != 1 {
		t.Errorf("exit code %d, want 1", o.Code)
	}
	o = w.deploy(t, "web2", pinned("web2", w.key2, "Port=2202", "StrictHostKeyChecking=no"), "--require-pins")
	o.want(t, "web2", verdict.Unpinned, "weakened by StrictHostKeyChecking false (options[1])")
	if n := w.logged(t, w.web2, since2, "Connection from"); n != 0 {
		t.Errorf("the node without a pin was contacted %d times", n)
	}
	if n := w.logged(t, w.web1, since1, "Connection from"); n != 1 {
		t.Errorf("the pinned node was contacted %d times, want once", n)
	}
}

// Nothing is written to a host that is not the intended one.
func wrongHosts(t *testing.T, w *identities) {
	ports := `{"nodes": {"web1": {"options": ["Port=2201"]}, "web2": {"options": ["Port=2202"]}}}`
	w.deploy(t, "expected", ports[:strings.Index(ports, `, "web2"`)]+"}}").want(t, "web1", verdict.Unchanged)
	o := w.deploy(t, "unexpected", ports)
	o.want(t, "web1", verdict.WrongHost, "its host name is web1, expected web9", "expected 00000000000000000000000000000000")
	o.want(t, "web2", verdict.Unchanged)
	// Both lead to one machine.
	o = w.deploy(t, "both", `{"nodes": {"web1": {"options": ["Port=2201"]}, "web2": {"host": "web1", "options": ["Port=2201"]}}}`)
	o.want(t, "web1", verdict.Unchanged)
	o.want(t, "web2", verdict.WrongHost, "is also that of node web1's host")
	for _, r := range o.records {
		if r.Phase != nil && r.Phase.Node == "web2" && r.Phase.Name == report.Copy {
			t.Error("the wrong host was copied to")
		}
	}
	// web1 claims web2's machine id. That keeps neither node from its own machine.
	w.sh(t, w.web1, "cp /etc/machine-id /root/own-id && echo "+strings.TrimSpace(w.sh(t, w.web2, "cat /etc/machine-id"))+" >/etc/machine-id")
	defer w.sh(t, w.web1, "cat /root/own-id >/etc/machine-id")
	o = w.deploy(t, "both", `{"nodes": {"web1": {"options": ["Port=2201"]}, "web2": {"options": ["Port=2202"], "hostKey": "`+w.key2+`"}}}`)
	o.want(t, "web1", verdict.Unchanged)
	o.want(t, "web2", verdict.Unchanged)
}
