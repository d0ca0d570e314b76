package settings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestBuildHost(t *testing.T) {
	const pin = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"
	m, err := Complete(nodemap.Map{Defaults: nodemap.SSH{User: "ops"}, Nodes: []nodemap.Node{
		{Name: "big", Host: "10.0.0.9", SSH: nodemap.SSH{Options: []string{"Port=2"}}},
		{Name: "pinned", Host: "10.0.0.7", FallbackHosts: []string{"vpn"}, SSH: nodemap.SSH{HostKey: pin}},
		{Name: "guest", Host: "10.0.0.8", SSH: nodemap.SSH{HostKey: pin, Options: []string{"Port=2"}}},
	}}, Environment{})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"big": "ops 10.0.0.9 [Port=2]", "me@big": "me 10.0.0.9 [Port=2]", "other": "ops other []", "me@[::1]": "me ::1 []",
		"pinned": "ops 10.0.0.7 []", "10.0.0.7": "", "VPN": "", "10.0.0.8": "ops 10.0.0.8 []",
		"@big": "", "me@": "", "a@b@c": "a@b c []", "ssh://me:hunter2@big": "", "-oProxyCommand=x": "", "ssh://big": "", "big:22": "",
	} {
		got := ""
		if n, err := BuildHost(m, Environment{}, name); err == nil {
			got = fmt.Sprintf("%s %s %v", n.SSH.User, n.Host, n.SSH.Options)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestBuildHostAtTheTargetHasItsPort(t *testing.T) {
	env := Environment{TargetOptions: []string{"Port=2222"}, Maps: []Map{
		{Source: "--target-host", Nodes: map[string]Entry{"web": {SSH: nodemap.SSH{Host: "ann@10.0.0.1"}}}},
	}}
	m, err := Complete(nodemap.Map{Nodes: []nodemap.Node{{Name: "web"}, {Name: "db", Host: "10.0.0.2"}}}, env)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"bob@10.0.0.1": "Port=2222", "10.0.0.2": "", "other": ""} {
		if n, err := BuildHost(m, env, name); err != nil || strings.Join(n.SSH.Options, " ") != want {
			t.Errorf("%s: got %q, %v, want %q", name, n.SSH.Options, err, want)
		}
	}
}

func TestWhoBuilds(t *testing.T) {
	type layer = nodemap.Deploy
	big, target := layer{BuildHost: new("big")}, layer{BuildOnTarget: new(true)}
	for i, tt := range []struct {
		defaults, node, flags layer
		builder               string
		onTarget              bool
	}{
		{defaults: big, builder: "big"},
		{defaults: big, node: target, onTarget: true},
		{defaults: target, node: big, builder: "big"},
		{defaults: big, node: layer{BuildHost: new("")}},
		{node: target, flags: big, builder: "big"},
		{node: big, flags: target, onTarget: true},
		{node: target, flags: layer{BuildHost: new("")}, onTarget: true},
	} {
		m, err := Complete(nodemap.Map{Deploy: tt.defaults, Nodes: []nodemap.Node{{Name: "a", Deploy: tt.node}}}, Environment{})
		if d := tt.flags.Over(m.Nodes[0].Deploy); err != nil || d.Builder() != tt.builder || d.OnTarget() != tt.onTarget {
			t.Errorf("row %d: build host %q, on target %v, %v", i, d.Builder(), d.OnTarget(), err)
		}
	}
}

func FuzzParseBuildHost(f *testing.F) {
	f.Add("me@big")
	f.Add("me@-x")
	f.Add("Ann Lee@corp.example@big")
	f.Fuzz(func(t *testing.T, text string) {
		user, host, err := ParseBuildHost(text)
		badHost := host == "" || host[0] == '-' || strings.ContainsAny(host, " \n\"@")
		badUser := strings.HasPrefix(user, "-") || strings.ContainsAny(user, "\n\"")
		if err == nil && (badHost || badUser) {
			t.Errorf("accepted the user %q and the host %q", user, host)
		}
	})
}
