package verdict

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

func systemNamed(hash, name string) storepath.Path {
	return storepath.MustParse("/nix/store/" + strings.Repeat(hash, 32) + "-nixos-system-" + name + "-26.05")
}

func TestClaimOn(t *testing.T) {
	db, web, old := systemNamed("a", "db"), systemNamed("b", "web"), systemNamed("c", "old").String()
	image := systemNamed("d", "image")
	systems := map[string]storepath.Path{"db": db, "web": web, "mail": {}, "nixos": {}, "new": image}
	deployedAs := func(node string) host.Origin { return host.Origin{System: old, Deployed: &host.Stamp{Node: node}} }
	restoredAs := func(node string, o host.Origin) host.Origin {
		o.RolledBack = &host.Stamp{Node: node}
		return o
	}
	for _, c := range []struct {
		name, running, hostName string
		origins                 []host.Origin
		want                    string
	}{
		{name: "a fresh image", running: old, hostName: "nixos"},
		{name: "a fresh image that another node still wants", running: image.String()},
		{name: "another's system with a name of its own", running: image.String(), hostName: "new01", want: "new"},
		{name: "a name of no node", running: old, hostName: "old"},
		{name: "its own stamp", running: old, hostName: "web", origins: []host.Origin{deployedAs("db")}},
		{name: "a stamp of a node that has left the map", running: old, origins: []host.Origin{deployedAs("gone")}},
		{name: "a stamp without a node", running: old, origins: []host.Origin{deployedAs("")}},
		{name: "another's stamp on its own system", running: db.String(), origins: []host.Origin{deployedAs("web")}},
		{name: "its own rollback to another's system", running: old, origins: []host.Origin{restoredAs("db", deployedAs("web"))}},
		{name: "its own next boot", running: old, origins: []host.Origin{deployedAs("web"), deployedAs("db")}},
		{name: "another's stamp", running: old, origins: []host.Origin{deployedAs("web")}, want: "web"},
		{name: "the stamp of a node that is not selected", running: old, origins: []host.Origin{deployedAs("mail")}, want: "mail"},
		{name: "another's rollback", running: old, origins: []host.Origin{restoredAs("web", deployedAs("db"))}, want: "web"},
		{name: "another's system", running: web.String(), want: "web"},
		{name: "another's name", running: old, hostName: "mail", want: "mail"},
	} {
		h := host.Host{SystemHostName: c.hostName}
		h.Running, h.Profile, h.Origins = c.running, c.running, c.origins
		got := ""
		if claim := ClaimOn(h, "db", systems); claim != nil {
			got = claim.Node
		}
		if got != c.want {
			t.Errorf("%s: claimed by %q, want %q", c.name, got, c.want)
		}
	}
}

func TestClaimHolds(t *testing.T) {
	web, twin, db := systemNamed("a", "web"), systemNamed("b", "web"), systemNamed("c", "db")
	for _, c := range []struct {
		name         string
		against      string
		ours, theirs storepath.Path
		want         bool
	}{
		{"one system", "", web, web, false},
		{"two systems", "", db, web, true},
		{"a stamp tells twins apart", "", twin, web, true},
		{"a name doesn't", "web-staging", twin, web, false},
		{"two names", "db", db, web, true},
		{"a name that begins with the other", "web-2", systemNamed("d", "web-2"), web, true},
		{"neither evaluates", "", storepath.Path{}, storepath.Path{}, true},
	} {
		if got := (Claim{Node: "web", against: c.against}).Holds(c.ours, c.theirs); got != c.want {
			t.Errorf("%s: holds is %v", c.name, got)
		}
	}
}

func TestKeepsHostName(t *testing.T) {
	for _, c := range []struct {
		running, system, built string
		want                   bool
	}{
		{"web", "web", "", true},
		{"web", "db", "", false},
		{"web", "web-2", "", false},
		{"web", "web-debug", "web", true},
		{"web", "web", "db", false},
		{"nixos", "nixos", "nixos", false},
		{"", "", "", false},
	} {
		if got := KeepsHostName(host.Host{SystemHostName: c.running}, systemNamed("a", c.system), c.built); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}
