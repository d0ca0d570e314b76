package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

func TestRecognisable(t *testing.T) {
	nodes := map[string]storepath.Path{"web": {}, "db.example.org": {}, "app.eu": {}, "app.us": {}, "nixos": {}}
	for _, c := range []struct {
		node, hostName, deployedAs string
		want                       bool
	}{
		{"web", "web", "", true},
		{"web", "Web.local", "", true},
		{"web", "web2", "", false},
		{"web", "", "", false},
		{"web", "nixos", "web", true},
		{"web", "nixos", "db.example.org", false},
		{"db.example.org", "db", "", true},
		{"web", "web.example.org", "", true},
		{"db.example.org", "db.Example.org", "", true},
		{"db.example.org", "db.localdomain", "", true},
		{"db.example.org", "db.local", "", true},
		{"db.example.org", "db.staging.example.org", "", false},
		{"app.eu", "app", "", false},
		{"app.eu", "app.eu", "", true},
		{"nixos", "nixos", "", false},
	} {
		var h host.Host
		h.HostName = c.hostName
		if c.deployedAs != "" {
			h.Origins = []host.Origin{{Deployed: &host.Stamp{Node: c.deployedAs}}}
		}
		if got := Recognisable(h, c.node, nodes); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestRecognisableBeforeTheKernelHasItsName(t *testing.T) {
	if !Recognisable(host.Host{HostName: "nixos", SystemHostName: "web"}, "web", nil) {
		t.Error("the host name of the running system doesn't count")
	}
}
