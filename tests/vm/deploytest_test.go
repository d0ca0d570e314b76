package vm

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// deployTest is what a test of lib.runDeployTest says, seen through the stand-in.
type deployTest struct {
	TestScript string
	// Old is the system that the host boots, and Stored is what the deployer's store has beside its system.
	Old    string
	Stored []string
}

// evalDeployTest evaluates an expression that returns such a test. It can use `example`, the flake of examples/nixos-test.
func evalDeployTest(t *testing.T, n nixOf, expression string) (deployTest, error) {
	t.Helper()
	project, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	out, err := n.run("nix-instantiate", "--eval", "--strict", "--json", "--read-write-mode", "--argstr", "project", project, "--expr", `{ project }: let
		nixpkgs = (import "${project}/tests/vm/stand-in/flake.nix").outputs { self = nixpkgs; };
		pkgs = nixpkgs.legacyPackages.x86_64-linux;
		lib = import "${project}/nix/lib.nix";
		deploy-ssh = { inherit lib; packages.x86_64-linux.default = pkgs.coreutils; };
		example = (import "${project}/examples/nixos-test/flake.nix").outputs { self = example; inherit nixpkgs deploy-ssh; };
		system = { inherit pkgs; modules = [ ]; };
		testWith = more: lib.runDeployTest ({ name = "web"; package = pkgs.coreutils; old = system; new = system; testScript = ""; } // more);
		test = `+expression+`;
	in builtins.seq test.drvPath {
		inherit (test) testScript;
		old = test.nodes.web.system.build.toplevel;
		stored = test.nodes.deployer.virtualisation.additionalPaths;
	}`)
	var test deployTest
	if err == nil {
		err = json.Unmarshal([]byte(out), &test)
	}
	return test, err
}

// node reads the deployer's flake as the program will.
func (test deployTest) node(t *testing.T, n nixOf) nodemap.Node {
	t.Helper()
	dir, err := os.MkdirTemp(n.store.Runner.Dir, "fleet")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"flake.nix", "import.nix", "node.json"} {
		if err := os.WriteFile(filepath.Join(dir, name), copied(t, test.TestScript, "/root/fleet", name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	fleet, err := flake.Evaluator{Runner: n.store.Runner}.Evaluate(t.Context(), flake.Request{Ref: "path:" + dir + "#nodes"})
	if err != nil {
		t.Fatal(err)
	}
	if len(fleet.Nodes) != 1 {
		t.Fatalf("the deployer has %d nodes", len(fleet.Nodes))
	}
	return fleet.Nodes[0]
}

func TestTheExampleOfADeployTest(t *testing.T) {
	n := machineNix(t)
	test, err := evalDeployTest(t, n, "example.checks.x86_64-linux.deploy-web")
	if err != nil {
		t.Fatal(err)
	}
	compiles(t, n.store, test.TestScript)
	node := test.node(t, n)
	if node.Toplevel.String() == "" || node.Toplevel.String() == test.Old {
		t.Errorf("the host boots %s, and gets %q", test.Old, node.Toplevel)
	}
	if len(test.Stored) != 1 || !strings.Contains(test.TestScript, "cp "+test.Stored[0]+" /root/fleet/node.json") {
		t.Errorf("the deployer's store has %v, but needs the file that refers to the new system", test.Stored)
	}
	if len(node.After) != 1 || len(node.Modules) != 1 || len(node.Modules[0].Before) != 1 {
		t.Errorf("expected the health check and the steps of moveData, got %+v", node)
	}
}

func TestTheGuideToDeployTestsShowsTheExample(t *testing.T) {
	guide, err := os.ReadFile(filepath.Join(root, "docs/testing.md"))
	if err != nil {
		t.Fatal(err)
	}
	example, err := os.ReadFile(filepath.Join(root, "examples/nixos-test/flake.nix"))
	if err != nil {
		t.Fatal(err)
	}
	_, recipe, _ := strings.Cut(string(guide), "```nix\n")
	recipe, _, _ = strings.Cut(recipe, "```")
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	if recipe == "" || !strings.Contains(words(string(example)), words(recipe)) {
		t.Errorf("the example lacks the guide's recipe:\n%s", recipe)
	}
}

func TestADeployTestKeepsTheStepsButNotTheWayToProduction(t *testing.T) {
	n := machineNix(t)
	test, err := evalDeployTest(t, n, `testWith {
		old = system // { modules = [ { services.openssh.ports = [ 2222 ]; } ]; };
		new = system // { modules = [ ({ greeting, ... }: { environment.etc.motd.text = greeting; }) ]; specialArgs.greeting = "hello"; };
		defaults = {
			ssh = { user = "deploy"; key = "/real/key"; options = [ "ProxyJump=real.example.org" ]; };
			deploy.buildHost = "real.example.org";
			modules = [ (lib.postgresUpgrade { from = 17; to = 18; }) ];
		};
		node = {
			host = "real.example.org";
			ssh.host = "real.example.org";
			fallbackHosts = [ "real.example.org" ];
			expect.hostName = "real";
			dependsOn = [ "real" ];
			before = [ { name = "script"; run = "sh ${pkgs.writeText "migrate.sh" "true"}"; } ];
			modules = [ (lib.moveData { service = "shop"; from = "/srv/a"; to = "/srv/b"; }) ];
		};
	}`)
	if err != nil {
		t.Fatal(err)
	}
	var exported struct {
		Defaults struct{ SSH, Deploy map[string]any }
		Node     map[string]any
	}
	if err := json.Unmarshal(copied(t, test.TestScript, "/root/fleet", "node.json"), &exported); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string]any{"user": "deploy", "port": 2222.0, "key": "/etc/ssh/deploy_test_key"}, exported.Defaults.SSH); diff != "" {
		t.Errorf("the login: -want +got\n%s", diff)
	}
	delete(exported.Node, "modules") // their scripts call realpath
	if rest, _ := json.Marshal(exported); strings.Contains(string(rest), "real") {
		t.Errorf("a setting of the real host is left: %s", rest)
	}

	node := test.node(t, n)
	isScript := func(need nodemap.Need) bool { return strings.HasSuffix(need.Path.String(), "-migrate.sh") }
	if !slices.ContainsFunc(node.HostNeeds(), isScript) {
		t.Errorf("the step's script wouldn't be copied to the host, which gets %v", node.HostNeeds())
	}
	isShared := map[string]bool{}
	for _, module := range node.Modules {
		isShared[module.Name] = module.Shared
	}
	if diff := cmp.Diff(map[string]bool{"postgres-upgrade": true, "move-srv-a": false}, isShared); diff != "" {
		t.Errorf("the modules: -want +got\n%s", diff)
	}
}

func TestWrongArgumentsOfADeployTest(t *testing.T) {
	n := machineNix(t)
	for arguments, want := range map[string]string{
		`name = "deployer";`:                     "the test's other machine",
		`node.aftr = [ ];`:                       "nodes.web.aftr",
		`node.modules = [ (lib.moveData { }) ];`: "move-data",
		`nodes = { };`:                           "`nodes' does not exist",
		`name = "web.example.org";`:              "`name' is not of type",
		`old = { };`:                             "`old.pkgs` is missing",
	} {
		if _, err := evalDeployTest(t, n, "testWith { "+arguments+" }"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: expected an error with %q, got %v", arguments, want, err)
		}
	}
}

// srvos forces sshd's files of keys, and many configurations write Nix's features as a string.
func TestADeployTestFitsTheHostsSettings(t *testing.T) {
	n := machineNix(t)
	_, err := evalDeployTest(t, n, `let
		own = { lib, ... }: {
			services.openssh.authorizedKeysFiles = lib.mkForce [ "/etc/keys/%u" ];
			services.openssh.settings.AuthorizedKeysFile = "/etc/others/%u";
			nix.settings.experimental-features = "nix-command flakes";
			nix.settings.substituters = lib.mkForce [ "https://cache.example.org" ];
			boot.growPartition = false;
		};
		test = testWith { old = system // { modules = [ own ]; }; };
		inherit (test.nodes) web;
		got = builtins.toJSON [
			web.services.openssh.authorizedKeysFiles web.services.openssh.extraConfig
			web.nix.settings.experimental-features web.nix.settings.substituters web.boot.growPartition
		];
		key = "/etc/ssh/deploy_test_key.pub";
		want = builtins.toJSON [ [ "/etc/keys/%u" key ] "Match all\nAuthorizedKeysFile /etc/others/%u ${key}" "nix-command flakes" [ ] true ];
	in if got == want then test else throw "expected ${want}, got ${got}"`)
	if err != nil {
		t.Error(err)
	}
}
