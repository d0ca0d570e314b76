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
		{"a system that has neither name", "mail", db, web, true},
		{"only ours evaluates", "web-staging", twin, storepath.Path{}, true},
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

func TestSignsOfAnotherNodesMachine(t *testing.T) {
	web, image := systemNamed("b", "web"), systemNamed("d", "image")
	claimant := func(h host.Host) string {
		if claim := ClaimOn(h, "db", map[string]storepath.Path{"db": {}, "web": web, "spare": image}); claim != nil {
			return claim.Node
		}
		return ""
	}
	homeOf := func(node string) []host.Profile {
		return []host.Profile{{Name: "home", Deployed: &host.Stamp{Node: node}}}
	}
	check(t, onOld, claimant, []situation[host.Host]{
		{"its own name", func(h *host.Host) { h.SystemHostName = "db" }, ""},
		{"web's name, and no profile", func(h *host.Host) { h.SystemHostName, h.Profile = "web", "" }, "web"},
		{"it will boot web's system", func(h *host.Host) { h.Profile = web.String() }, "web"},
		{"it runs a specialisation of that", func(h *host.Host) { runsGUI(h, web.String()) }, "web"},
		{"web's system is itself a specialisation", func(h *host.Host) {
			h.Running, h.Specialisations = web.String(), []host.Specialisation{{System: web.String(), Base: "old"}}
		}, "web"},
		{"a newly installed image", func(h *host.Host) { h.Running, h.Generation = image.String(), 1 }, ""},
		{"that system in a later generation", func(h *host.Host) { h.Running, h.Generation = image.String(), 2 }, "spare"},
		{"or from an earlier release's deploy", func(h *host.Host) { h.Running, h.Origins = image.String(), []host.Origin{{Deployed: &host.Stamp{}}} }, "spare"},
		{"web's home", func(h *host.Host) { h.NoSystem, h.Profiles = true, homeOf("web") }, "web"},
		{"beside its own", func(h *host.Host) { h.NoSystem, h.Profiles = true, append(homeOf("web"), homeOf("db")...) }, ""},
		{"a home that another tool installed", func(h *host.Host) { h.NoSystem, h.Profiles = true, []host.Profile{{Name: "home"}} }, ""},
		{"its home was copied to web", func(h *host.Host) { h.Running, h.Profiles = web.String(), homeOf("db") }, "web"},
	})
}

func TestRenaming(t *testing.T) {
	const warning = "at the next boot, the host name changes from web to db"
	for _, tt := range []struct{ kernel, configured, next, want string }{
		{"web", "web", "db", warning},
		{"web", "", "db", warning},
		{"db", "web", "db", "the host name changes from web to db"},
		{"web", "db", "db", ""},
		{"web", "web", "", ""},
		{"", "", "db", ""},
	} {
		if got := Renaming(host.Host{HostName: tt.kernel, SystemHostName: tt.configured}, tt.next); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
