package probe

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestWhichServicesMayCarryOurConnection(t *testing.T) {
	t.Parallel()
	socket := func(state, local, peer, cgroup string) string {
		return strings.Join([]string{state, "0 0", local, peer, "ino:1 sk:2 cgroup:/system.slice/" + cgroup, "<->"}, " ")
	}
	connection := func(from, to, client, server string) []string {
		return []string{socket("tcp ESTAB", from, to, client), socket("tcp ESTAB", to, from, server), socket("tcp LISTEN", "*:"+to[strings.LastIndex(to, ":")+1:], "*:*", server)}
	}
	const local, remote = "127.0.0.1", "192.0.2.9"
	tunnel := connection("127.0.0.1:4000", "[::ffff:127.0.0.1]:22", "newt.service", "sshd.service")
	vpn := tree{"/proc/7/fd/3": "-> /dev/net/tun", "/proc/7/fdinfo/3": "iff:\tmesh0\n", "/proc/7/cgroup": "0::/system.slice/mesh.service\n"}
	for _, tt := range []struct {
		name, peer, link string
		sockets          []string
		files            tree
		want             string
	}{
		{"a direct login", remote, "eth0", tunnel, vpn, ""},
		{"a console", "", "lo", tunnel, nil, ""},
		{"a tunnel", local, "lo", tunnel, nil, "newt.service"},
		{"not what it serves beside us", local, "lo", slices.Concat(tunnel, connection("127.0.0.1:4001", "127.0.0.1:80", "newt.service", "shop.service")), nil, "newt.service"},
		{"a tunnel to a proxy", local, "lo", slices.Concat(tunnel, connection("[::1]:4001", "[::1]:443", "outer.service", "newt.service")), nil, "newt.service outer.service"},
		{"a container on the host's network", local, "lo", connection("127.0.0.1:4000", "127.0.0.1:22", "docker-1.scope", "sshd.service"), nil, "*"},
		{"one behind a bridge", remote, "docker0", nil, nil, "*"},
		{"ss shows nothing", local, "lo", nil, nil, "*"},
		{"a VPN", remote, "mesh0", tunnel[2:], vpn, "mesh.service"},
		{"a VPN through a local proxy", remote, "mesh0", connection("127.0.0.1:4001", "127.0.0.1:1194", "mesh.service", "stunnel.service"), vpn, "mesh.service stunnel.service"},
		{"not an application that a VPN serves", remote, "mesh0", append(connection("127.0.0.1:4001", "127.0.0.1:80", "mesh.service", "shop.service"),
			socket("tcp ESTAB", "192.0.2.1:4000", "192.0.2.5:443", "mesh.service")), vpn, "mesh.service"},
		{"WireGuard", remote, "home", slices.Concat(
			[]string{socket("tcp ESTAB", "192.0.2.1:4000", "192.0.2.5:443", "agent.service"), socket("udp UNCONN", "127.0.0.1:51820", "*:*", "wrap.service")},
			[]string{socket("tcp ESTAB", "192.0.2.1:80", "192.0.2.5:4000", "shop.service"), socket("tcp LISTEN", "*:80", "*:*", "shop.service")},
			connection("127.0.0.1:4001", "127.0.0.1:5432", "shop.service", "db.service"),
		), nil, "agent.service wrap.service"},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Put(merged(tree{"/run/deploy-ssh": scripttest.Folder, agenixToken: "old"}, serviceFiles("app.service", "EnvironmentFile="+agenixToken), tt.files))
			watch(h, "app.service secret "+agenixToken)
			answerAbout(h, nil)
			noteInputs(h)
			if tt.peer != "" {
				h.Env = []string{"SSH_CONNECTION=" + tt.peer + " 4000 192.0.2.1 22"}
			}
			h.Answer("ip", "-o route get *", "echo "+tt.peer+" dev "+tt.link+" src 192.0.2.1",
				"-d * mesh0", "echo link/none tun type tun", "-d * home", "echo link/none wireguard addrgenmode none", "-d *", "echo link/ether")
			h.Answer("ss", "-Htuane", scripttest.Print(tt.sockets...), "*", ":")
			if readStale(t, h); len(h.Calls("ip", "ss")) > 0 {
				t.Error("the host has looked for carriers, although nothing is stale")
			}
			h.Put(tree{agenixToken: "new"})
			if got := strings.Join(readStale(t, h).SecretFacts.Carriers, " "); got != tt.want {
				t.Errorf("expected %q, got %q", tt.want, got)
			}
		})
	}
}

func TestOnlyTheLastSwitchCanBeUndone(t *testing.T) {
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		h.Put(merged(tree{"/run/deploy-ssh": scripttest.Folder, agenixToken: "old"}, serviceFiles("app.service", "EnvironmentFile="+agenixToken)))
		watch(h, "app.service secret "+agenixToken)
		answerAbout(h, nil)
		for i, value := range []string{"typo", "typo", "another"} {
			noteInputs(h)
			h.Put(tree{agenixToken: value})
			if stale := readStale(t, h).Stale; len(stale) != 1 || stale[0].WasStale != (i > 0) {
				t.Errorf("after switch %d, the stale services are %+v", i+1, stale)
			}
		}
	})
}

func TestAMissingSecretRestartsNothing(t *testing.T) {
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		const key = "/run/agenix/key"
		h.Put(merged(tree{"/run/deploy-ssh": scripttest.Folder, agenixToken: "old", key: "old"}, serviceFiles("app.service", "ExecStart=a "+agenixToken+" "+key)))
		watch(h, "app.service secret "+agenixToken, "app.service secret "+key)
		answerAbout(h, nil)
		for _, deploy := range []struct {
			secrets tree
			want    string
		}{
			{tree{agenixToken: scripttest.Absent}, ""},
			{tree{agenixToken: "old"}, ""},
			{tree{agenixToken: scripttest.Absent, key: "new"}, "app.service secret " + key + " missing"},
			{tree{}, "app.service secret " + key + " missing"},
			{tree{agenixToken: "new", key: "old"}, "app.service secret " + agenixToken},
		} {
			noteInputs(h)
			h.Put(deploy.secrets)
			if got := staleOn(t, h); got != deploy.want {
				t.Errorf("with %v: expected %q, got %q", deploy.secrets, deploy.want, got)
			}
		}
	})
}
