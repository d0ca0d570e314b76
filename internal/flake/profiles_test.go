package flake

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// configurations have the shapes that home-manager, nix-darwin and NixOS give theirs.
const configurations = `let
	home = user: { class = "homeManager"; options = { }; config.home.username = user; activationPackage = system "home-manager-generation" { }; };
	nixos = { class = "nixos"; options = { }; config.system.build.toplevel = system "nixos-system-web" { }; };
	darwin = { class = "darwin"; options = { }; config.system.build.toplevel = system "darwin-system-26.05" { }; };
	tool = system "tool" { outputs = [ "bin" "out" ]; args = [ "-c" "echo >$bin; echo >$out" ]; };
in `

// parts is what a run takes of a node, in the order of the activation.
func parts(n nodemap.Node) string {
	name := func(p storepath.Path) string { _, name, _ := strings.Cut(filepath.Base(p.String()), "-"); return name }
	var first, last []string
	for _, p := range n.Profiles {
		text := strings.Join(strings.Fields(fmt.Sprint(p.Name, " ", p.Kind, " ", p.User, " ", p.Link, " ", name(p.Package))), ":")
		for _, need := range p.Needs {
			text += "+" + name(need.Path)
		}
		if p.First {
			first = append(first, text)
		} else {
			last = append(last, text)
		}
	}
	if !n.NoSystem {
		first = append(first, "NixOS:"+name(n.Toplevel))
	}
	return strings.Join(append(first, last...), " ")
}

func TestProfiles(t *testing.T) {
	store := nixtest.New(t)
	const ann, mac = "home:home-manager:ann:home-manager-generation", "system:darwin:root:darwin-system-26.05"
	settings := func(r *Request) { r.SettingsOnly, r.Profiles = true, true }
	for _, tt := range []struct {
		name, node  string
		change      func(*Request)
		want, fails string
	}{
		{name: "the system comes first", node: `toplevel = nixos; profiles = { home = home "ann"; a = tool; };`, want: "NixOS:nixos-system-web a:custom:tool-bin " + ann},
		{name: "an order", node: `toplevel = nixos; profiles = { home = home "ann"; a = tool.out; }; profilesOrder = [ "home" "system" ];`, want: ann + " NixOS:nixos-system-web a:custom:tool"},
		{name: "the long form", node: `profiles.home = { package = home "ann"; user = "bob"; link = "/p"; }; profiles.own = { package = "${tool}"; activate = "${system "start" { }} $PROFILE"; };`,
			want: "home:home-manager:bob:/p:home-manager-generation own:custom:tool-bin+start"},
		{name: "a Mac as the toplevel", node: `toplevel = darwin; profiles.home = home "ann"; profilesOrder = [ "home" "system" ];`, want: ann + " " + mac},
		{name: "only its derivation", node: `toplevel = darwin.config.system.build.toplevel;`, want: mac},
		{name: "a null toplevel", node: `toplevel = null; profiles.home = home "ann";`, want: ann},
		{name: "one profile", node: `toplevel = abort "system"; profiles = { home = home "ann"; a = abort "a"; };`, change: selecting(t, "web.home", ""), want: ann},
		{name: "only the system", node: `toplevel = nixos; profiles.home = abort "home";`, change: selecting(t, "", "*.home"), want: "NixOS:nixos-system-web"},
		{name: "a given system", node: `toplevel = abort "system"; profiles.home = home "ann";`, change: func(r *Request) { r.Given = []string{"web"} }, want: "NixOS: " + ann},
		{name: "names alone", node: `toplevel = abort "system"; profiles.home = abort "home";`, change: func(r *Request) { r.SettingsOnly = true }, want: "NixOS: home"},
		{name: "settings", node: `toplevel = abort "system"; profiles.home = home "ann" // { activationPackage = abort "package"; };`, change: settings, want: "NixOS: home:home-manager:ann"},
		{name: "settings of a Mac", node: `profiles.system = darwin // { config = abort "system"; };`, change: settings, want: "system:darwin:root"},

		{name: "one that throws", node: `toplevel = nixos; profiles.home = throw "a slip";`, fails: "\nin the profile home"},
		{name: "a number", node: `profiles.a = 1;`, fails: "nodes.web.profiles.a: got a number, but expected a home-manager"},
		{name: "no package", node: `profiles.a.path = tool;`, fails: "nodes.web.profiles.a: got an attribute set without `package`"},
		{name: "an unknown field", node: `profiles.a = { package = tool; usr = abort "read"; };`, fails: `nodes.web.profiles.a.usr: unknown field "usr"; did you mean "user"?`},
		{name: "a relative link", node: `profiles.a = { package = tool; link = "p"; };`, fails: "nodes.web.profiles.a.link: "},
		{name: "a wrong script", node: `profiles.a = { package = tool; activate = "if true"; };`, fails: "nodes.web.profiles.a.activate: line 1"},
		{name: "no names", node: `profiles = home "ann";`, fails: "nodes.web.profiles: got a home-manager configuration, but expected profiles by name"},
		{name: "a wrong name", node: `profiles."a/b" = tool;`, fails: `nodes.web.profiles."a/b": expected a name`},
		{name: "a wrong order", node: `profiles.a = tool; profilesOrder = [ "system" ];`, fails: `there is no profile "system"`},
		{name: "two systems", node: `toplevel = nixos; profiles.system = darwin;`, fails: "`system` is the name of the node's `toplevel`"},
		{name: "NixOS as a profile", node: `profiles.system = nixos;`, fails: "use it as the node's `toplevel`"},
		{name: "a home as the toplevel", node: `toplevel = home "ann";`, fails: "use it as the node's `profiles.home`"},
		{name: "one home twice", node: `profiles = { a = home "ann"; b = home "ann"; };`, fails: "the profiles a and b both set the home of ann"},
		{name: "the system's link", node: `toplevel = nixos; profiles.a = { package = tool; link = "/nix/var/nix/profiles/system"; };`, fails: "the profiles system and a both set"},
		{name: "combined", node: `toplevel = nixos; profiles.a = tool;`, change: func(r *Request) { r.Combined = true }, fails: "--combined deploys one NixOS system, and no profiles"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m, err := evaluate(t, store, configurations+`{ nodes.web = { `+tt.node+` }; }`, "nodes", tt.change)
			said, got := fmt.Sprint(err), ""
			if err == nil {
				if said = m.Nodes[0].EvalError; said == "" {
					got = parts(m.Nodes[0])
				}
			}
			if got != tt.want || !strings.Contains(said, tt.fails) {
				t.Errorf("got %q and the error %s\nwant %q and %s", got, said, tt.want, tt.fails)
			}
		})
	}
}

func TestProfilesAreKeptAndBuilt(t *testing.T) {
	k := newKeeping(t, configurations+`{ nodes.web.profiles = { home = home "ann"; own = { package = tool; activate = "${system "start" { }}"; }; }; }`)
	first, _ := k.evaluate(nil)
	if m, evaluated := k.evaluate(selecting(t, "web.own", "")); evaluated || parts(m.Nodes[0]) != "own:custom:tool-bin+start" {
		t.Errorf("evaluated %v: %s", evaluated, parts(m.Nodes[0]))
	}
	script := first.Nodes[0].Profiles[1].Needs[0].DrvPath.String()
	if _, err := k.store.Runner.Run(t.Context(), child.Command{Name: "sh", Args: []string{"-c", `nix-store --delete $(nix-store -q --referrers-closure "$0")`, script}}); err != nil {
		t.Fatal(err)
	}
	m, evaluated := k.evaluate(nil)
	if !evaluated {
		t.Error("an answer counts though the store has lost what its script needs")
	}
	if failed, err := (Builder{Runner: k.store.Runner, Roots: t.TempDir()}).Build(t.Context(), m.Nodes); err != nil || len(failed) > 0 {
		t.Fatal(failed, err)
	}
	if len(m.Nodes[0].Payload()) != 3 {
		t.Errorf("the payload is %v", m.Nodes[0].Payload())
	}
	for _, need := range m.Nodes[0].Payload() {
		if _, err := os.Lstat(need.Path.String()); err != nil {
			t.Error(err)
		}
	}
}

func TestMacsWithoutAMap(t *testing.T) {
	store := nixtest.New(t)
	const web, mac = "nixosConfigurations.web = nixos; ", "darwinConfigurations.mac = darwin; "
	const broken = `darwinConfigurations.mac = abort "a slip"; `
	for _, tt := range []struct {
		outputs, on string
		listing     bool
		want        string
	}{
		{outputs: mac, want: "mac=system:darwin:root:darwin-system-26.05;"},
		{outputs: web + broken, want: "web=NixOS:nixos-system-web;"},
		{outputs: web + mac, on: "*", want: "web=NixOS:nixos-system-web;"},
		{outputs: web + mac, on: "mac,web", want: "web=NixOS:nixos-system-web;mac=system:darwin:root:darwin-system-26.05;"},
		{outputs: web + mac, listing: true, want: "web=NixOS:;mac=system;"},
		{outputs: web + broken, listing: true, want: "web=NixOS:;"},
		{outputs: web + mac, on: "m*", want: "selected by name: mac"},
		{outputs: web + broken, on: "mac", want: "a slip"},
		{outputs: web, on: "mac", want: `"mac" selects no node`},
	} {
		t.Run(tt.outputs+tt.on, func(t *testing.T) {
			r := Request{Ref: store.Flake(t, configurations+"{ "+tt.outputs+"}"), Listing: tt.listing, SettingsOnly: tt.listing}
			selecting(t, tt.on, "")(&r)
			m, err := Evaluator{Runner: store.Runner}.Evaluate(t.Context(), r)
			got := ""
			nodes, _ := m.Chosen()
			for _, n := range nodes {
				got += n.Name + "=" + parts(n) + ";"
			}
			if err == nil && got != tt.want || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %q, %v\nwant %s", got, err, tt.want)
			}
		})
	}
}
