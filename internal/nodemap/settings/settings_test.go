package settings

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestLayers(t *testing.T) {
	const (
		flakeDefaults = ".#nodes defaults.ssh"
		flakeNode     = ".#nodes nodes.web.ssh"
		envDefaults   = "DEPLOY_SSH_NODES defaults"
		envNode       = "DEPLOY_SSH_NODES nodes.web"
	)
	// setting is a value and where it comes from.
	type setting struct {
		value  any
		origin string
	}
	type resolved struct{ Host, User, Key, HostKeys, Options setting }
	text := func(v, origin string) setting { return setting{v, origin} }
	list := func(origin string, v ...string) setting { return setting{v, origin} }
	for _, test := range []struct {
		name string
		// The flake's layers; host is the roster's.
		defaults, node nodemap.SSH
		host           string
		environ        []string
		// change makes the built-in values what is wanted.
		change func(*resolved)
	}{
		{name: "built-in: root, the deployer's own keys, the node's name"},
		{
			name: "the roster host", host: "10.0.0.2",
			change: func(r *resolved) { r.Host = text("10.0.0.2", nodemap.OriginHost) },
		},
		{
			name: "a bracketed roster host", host: "[::1]",
			change: func(r *resolved) { r.Host = text("::1", nodemap.OriginHost) },
		},
		{
			name:    "the environment's shared user and key",
			environ: []string{"DEPLOY_SSH_USER=ops", "DEPLOY_SSH_KEY=/k"},
			change:  func(r *resolved) { r.User, r.Key = text("ops", KeyUser), text("/k", KeyKey) },
		},
		{
			name:    "empty variables are none",
			environ: []string{"DEPLOY_SSH_USER=", "DEPLOY_SSH_KEY=", "DEPLOY_SSH_NODES=", "DEPLOY_SSH_CONFIG="},
		},
		{
			name:    "the map's defaults win over the shared user and key",
			environ: []string{"DEPLOY_SSH_USER=ops", "DEPLOY_SSH_KEY=/k", `DEPLOY_SSH_NODES={"defaults":{"user":"d","key":"/d","options":["Port=1"]}}`},
			change: func(r *resolved) {
				r.User, r.Key, r.Options = text("d", envDefaults), text("/d", envDefaults), list(envDefaults, "Port=1")
			},
		},
		{
			name: "the map's node entry wins over its defaults, field by field", host: "r",
			environ: []string{`DEPLOY_SSH_NODES={"defaults":{"user":"d","key":"/d","options":["Port=1","Compression=yes"]},
				"nodes":{"web":{"host":"[fe80::1%eth0]","user":"n","hostKey":"` + keyB + ` c\n` + keyA + `","options":["Port=2"]},"db":{"user":"x"}}}`},
			change: func(r *resolved) {
				r.Host, r.User, r.Key = text("fe80::1%eth0", envNode), text("n", envNode), text("/d", envDefaults)
				r.HostKeys, r.Options = list(envNode, keyB, keyA), list(envNode, "Port=2")
			},
		},
		{
			name: "empty and null fields of an entry inherit", host: "r",
			environ: []string{"DEPLOY_SSH_USER=ops", `DEPLOY_SSH_NODES={"defaults":{"user":"","key":null,"options":["Port=1"]},
				"nodes":{"web":{"host":"","user":null,"key":"","hostKey":"","options":[]},"db":null}}`},
			change: func(r *resolved) {
				r.Host, r.User, r.Options = text("r", nodemap.OriginHost), text("ops", KeyUser), list(envDefaults, "Port=1")
			},
		},
		{
			name:    "null layers inherit",
			environ: []string{"DEPLOY_SSH_USER=ops", `DEPLOY_SSH_NODES={"defaults":null,"nodes":null}`},
			change:  func(r *resolved) { r.User = text("ops", KeyUser) },
		},
		{
			name:     "the flake's defaults win over the shared user and key",
			defaults: nodemap.SSH{User: "d", Key: "/d"},
			environ:  []string{"DEPLOY_SSH_USER=ops", "DEPLOY_SSH_KEY=/k"},
			change:   func(r *resolved) { r.User, r.Key = text("d", flakeDefaults), text("/d", flakeDefaults) },
		},
		{
			name:     "the flake's node entry wins over its defaults",
			defaults: nodemap.SSH{User: "d", Key: "/d", Options: []string{"Port=1", "Compression=yes"}},
			node:     nodemap.SSH{Host: "h", User: "n", HostKey: keyA, Options: []string{"Port=3"}}, host: "r",
			change: func(r *resolved) {
				r.Host, r.User, r.Key = text("h", flakeNode), text("n", flakeNode), text("/d", flakeDefaults)
				r.HostKeys, r.Options = list(flakeNode, keyA), list(flakeNode, "Port=3")
			},
		},
		{
			name:     "the map's defaults overlay the flake's, below every node entry",
			defaults: nodemap.SSH{User: "d", Key: "/d", Options: []string{"Port=1"}}, node: nodemap.SSH{User: "n"},
			environ: []string{`DEPLOY_SSH_NODES={"defaults":{"user":"ed","options":["Port=2"]}}`},
			change: func(r *resolved) {
				r.User, r.Key, r.Options = text("n", flakeNode), text("/d", flakeDefaults), list(envDefaults, "Port=2")
			},
		},
		{
			name: "the map's node entry overlays the flake's",
			node: nodemap.SSH{Host: "h", User: "n", Key: "/n", HostKey: keyA, Options: []string{"Port=3", "Compression=yes"}}, host: "r",
			environ: []string{`DEPLOY_SSH_NODES={"nodes":{"web":{"host":"::2","hostKey":"` + keyB + `","options":["Port=4"]}}}`},
			change: func(r *resolved) {
				r.Host, r.User, r.Key = text("::2", envNode), text("n", flakeNode), text("/n", flakeNode)
				r.HostKeys, r.Options = list(envNode, keyB), list(envNode, "Port=4")
			},
		},
		{
			name: "the overlay's defaults and entry lie over the map's, which keeps what the overlay leaves out", host: "r",
			environ: []string{`DEPLOY_SSH_OVERLAY={"defaults":{"key":"/o"},"nodes":{"web":{"host":"10.0.0.1"}}}`,
				`DEPLOY_SSH_NODES={"defaults":{"key":"/d","user":"d"},"nodes":{"web":{"host":"x","hostKey":"` + keyB + `"}}}`},
			change: func(r *resolved) {
				r.Host, r.Key = text("10.0.0.1", "DEPLOY_SSH_OVERLAY nodes.web"), text("/o", "DEPLOY_SSH_OVERLAY defaults")
				r.User, r.HostKeys = text("d", envDefaults), list(envNode, keyB)
			},
		},
		{
			name:     "empty fields of the flake inherit",
			defaults: nodemap.SSH{User: "d", Options: []string{"Port=1"}}, node: nodemap.SSH{Options: []string{}}, host: "r",
			change: func(r *resolved) {
				r.Host, r.User, r.Options = text("r", nodemap.OriginHost), text("d", flakeDefaults), list(flakeDefaults, "Port=1")
			},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			env, err := ParseEnvironment(append([]string{"PATH=/bin", "HOME=/root"}, test.environ...))
			if err != nil {
				t.Fatal(err)
			}
			want := resolved{
				Host: text("web", nodemap.OriginNodeName), User: text("root", nodemap.OriginBuiltIn), Key: text("", nodemap.OriginBuiltIn),
				HostKeys: list(nodemap.OriginBuiltIn, []string{}...), Options: list(nodemap.OriginBuiltIn, []string{}...),
			}
			if test.change != nil {
				test.change(&want)
			}
			m := nodemap.Map{Ref: ".#nodes", Defaults: test.defaults, Nodes: []nodemap.Node{
				{Name: "web", Host: test.host, SSH: test.node}, {Name: "db"},
			}}
			m, err = Complete(m, env)
			if err != nil {
				t.Fatal(err)
			}
			n := m.Nodes[0]
			got := resolved{
				Host: text(n.Host, n.Origin("host")), User: text(n.SSH.User, n.Origin("ssh.user")), Key: text(n.SSH.Key, n.Origin("ssh.key")),
				HostKeys: list(n.Origin("ssh.hostKey"), n.SSH.HostKeys()...), Options: list(n.Origin("ssh.options"), n.SSH.Options...),
			}
			if diff := cmp.Diff(want, got, cmpopts.EquateEmpty(), cmp.AllowUnexported(setting{})); diff != "" {
				t.Errorf("-want +got\n%s", diff)
			}
			if n.SSH.Host != "" {
				t.Errorf("there are two hosts, %s and %s", n.Host, n.SSH.Host)
			}
		})
	}
}

func TestCompleteRefuses(t *testing.T) {
	for _, test := range []struct {
		name, host string
		env        Environment
		want       string
	}{
		{"web", "web:22", Environment{}, `nodes.web.host: "web:22": includes a port`},
		{"web", "", Environment{Maps: []Map{{Source: KeyNodes, Defaults: Entry{SSH: nodemap.SSH{Options: []string{"-v"}}}}}}, `DEPLOY_SSH_NODES defaults.options[0]: "-v": is in command-line form`},
		{"web", "", Environment{Maps: []Map{{Source: KeyNodes, Nodes: map[string]Entry{"web": {SSH: nodemap.SSH{HostKey: "x"}}}}}}, "DEPLOY_SSH_NODES nodes.web.hostKey: this is not a complete public key line"},
	} {
		_, err := Complete(nodemap.Map{Nodes: []nodemap.Node{{Name: test.name, Host: test.host}}}, test.env)
		var bad *Error
		if !errors.As(err, &bad) || len(bad.Problems) != 1 || !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("got  %v\nwant %s", err, test.want)
		}
	}
}

func manyNodes(n int) (nodemap.Map, []byte) {
	flake := nodemap.Map{Ref: ".#nodes", Defaults: nodemap.SSH{User: "deploy", Options: []string{"Port=2222"}}}
	entries := map[string]Entry{}
	for i := range n {
		name := fmt.Sprintf("web-%d", i)
		flake.Nodes = append(flake.Nodes, nodemap.Node{Name: name, Host: "10.0.0.1", SSH: nodemap.SSH{HostKey: keyA + " c", Options: []string{"Port=22", "ProxyJump=gw"}}})
		entries[name] = Entry{SSH: nodemap.SSH{User: "u", Options: []string{"Port=23"}}}
	}
	text, _ := json.Marshal(map[string]any{"nodes": entries})
	return flake, text
}

func BenchmarkComplete(b *testing.B) {
	for _, n := range []int{100, 1000, 10000} {
		flake, text := manyNodes(n)
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			for b.Loop() {
				env, err := ParseEnvironment([]string{KeyNodes + "=" + string(text)})
				if err != nil {
					b.Fatal(err)
				}
				if _, err := Complete(flake, env); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// Entries for another flake's nodes: nobody is to wait for the spelling hints.
func BenchmarkCompleteUnknownNodes(b *testing.B) {
	flake, text := manyNodes(1000)
	for i := range flake.Nodes {
		flake.Nodes[i].Name = fmt.Sprintf("db-%d", i)
	}
	env, err := ParseEnvironment([]string{KeyNodes + "=" + string(text)})
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		if _, err := Complete(flake, env); err == nil {
			b.Fatal("no error")
		}
	}
}

func TestCompleteReportsEverything(t *testing.T) {
	flake := nodemap.Map{
		Ref:      ".#nodes",
		Defaults: nodemap.SSH{Options: []string{"Port=1", "logLevel=QUIET"}},
		Nodes: []nodemap.Node{
			{Name: "web", Host: "a b", SSH: nodemap.SSH{HostKey: "web.example " + keyA}},
			{Name: "db", SSH: nodemap.SSH{User: "-x"}},
		},
	}
	env := Environment{Maps: []Map{{Source: KeyNodes, Nodes: map[string]Entry{"wbe": {SSH: nodemap.SSH{User: "u"}}, "db": {SSH: nodemap.SSH{Options: []string{"-p 22"}}}}}}}
	_, err := Complete(flake, env)
	var all *Error
	if !errors.As(err, &all) {
		t.Fatalf("got %v", err)
	}
	var places []string
	for _, p := range all.Problems {
		places = append(places, p.Source+" "+p.Path)
	}
	want := []string{
		"DEPLOY_SSH_NODES nodes.wbe",
		".#nodes defaults.ssh.options[1]",
		".#nodes nodes.web.host",
		".#nodes nodes.web.ssh.hostKey",
		".#nodes nodes.db.ssh.user",
		"DEPLOY_SSH_NODES nodes.db.options[0]",
	}
	if diff := cmp.Diff(want, places); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	if got, want := all.Problems[0].String(), `DEPLOY_SSH_NODES nodes.wbe: the flake has no such node; did you mean "web"?`; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
