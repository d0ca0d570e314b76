package cli

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

const ageHeader = "age-encryption.org/v1\n"

// plannedFiles have a flake and a hive.nix. Nothing in them can be built or decrypted.
var plannedFiles = map[string]string{
	"flake.nix": `{ outputs = { self }: with import ./shapes.nix; {
		nodes.db.toplevel = abort "the other node";
		nodes.web = {
			host = "web.invalid";
			toplevel = system "one";
			profiles.tools = { package = package "tools-1"; activate = "sh ${self}/activate.sh"; };
			deploy = { buildOnTarget = true; remoteEval = true; };
			secrets.a = { age = ./a.age; owner = "ann"; };
			secrets.b.age = "${self}/b.age";
			secrets.c.command = [ "cat" "${./plain}" "${self}/plain" ];
			secrets.d.file = "/keys/first";
			secrets.e.age = "${package "source"}/e.age";
			after = [
				{ name = "migrate"; run = "sh ${self}/migrate.sh ${package "source"}"; stdin.command = [ "cat" "${./plain}" ]; }
				{ name = "put"; put = { path = "/etc/x"; text = [ "key=" { age = ./put.age; } ]; }; }
			];
		};
		nixosConfigurations.web.config.system.build.toplevel = system "one";
		otherHive = hive // { nodes.web = node "web" { keys = keys { a.keyFile = ./plain; b.text = builtins.readFile ./plain; }; } [ ]; };
	}; }`,
	"hive.nix": `(import ./shapes.nix).raw // { web.deployment.keys.a = { keyFile = ./plain; user = "ann"; }; }`,
	"a.age":    ageHeader + "cipher-a", "b.age": ageHeader + "cipher-b", "put.age": ageHeader + "cipher-put",
	"plain": "sesame", "README": "prose", "migrate.sh": "migration-1", "activate.sh": "activation-1",
}

// checkoutWith writes the [plannedFiles] to a new folder, with each old string replaced by the new one that follows it.
func (f fleetOnPaper) checkoutWith(t *testing.T, oldNew ...string) string {
	dir, err := os.MkdirTemp(filepath.Dir(f.dir), "checkout-")
	if err == nil {
		err = os.CopyFS(dir, os.DirFS("testdata/othertools"))
	}
	modules, unread := os.ReadFile("../../tests/vm/stand-in/modules.nix")
	if err != nil || unread != nil {
		t.Fatal(err, unread)
	}
	files := maps.Clone(plannedFiles)
	files["nixpkgs/modules.nix"] = string(modules)
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(strings.NewReplacer(oldNew...).Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func (f fleetOnPaper) fingerprint(t *testing.T, args string) (parts map[string]string) {
	t.Helper()
	code, out, errs, contacted := f.run(t, nil, "apply --fingerprint=print --on=web "+args)
	if err := json.Unmarshal([]byte(out), &parts); err != nil || code != 0 || contacted {
		t.Fatalf("exit code %d, contacted a host: %v\n%s%s", code, contacted, out, errs)
	}
	return parts
}

func TestWhatChangesAFingerprint(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, "{ }")
	before := map[string]map[string]string{}
	for _, tt := range []struct{ name, output, old, new, changes string }{
		{"the README", "", "prose", "poetry", ""},
		{"another node", "", "the other node", "edited", ""},
		{"a plain value", "", "sesame", "barley", ""},
		{"the system", "", `"one"`, `"two"`, "toplevel whole"},
		{"the specialisation", "", "remoteEval = true", `specialisation = "safe"`, "specialisation whole"},
		{"a profile", "", "tools-1", "tools-2", "profiles whole"},
		{"its script", "", "activation-1", "activation-2", "profiles whole"},
		{"a step's script", "", "migration-1", "migration-2", "steps whole"},
		{"a step's secret", "", "cipher-put", "other", "steps whole"},
		{"a source that isn't fetched yet", "", `package "source"`, `derivation { name = "source"; system = "x"; builder = "y"; }`, "secrets steps whole"},
		{"a ciphertext", "", "cipher-a", "other", "secrets whole"},
		{"one below self", "", "cipher-b", "other", "secrets whole"},
		{"a secret's owner", "", `"ann"`, `"bob"`, "secrets whole"},
		{"a secret's file name", "", "/keys/first", "/keys/second", "secrets whole"},
		{"the address", "", "web.invalid", "www.invalid", "whole"},
		{"a plain configuration", "#nixosConfigurations", `"one"`, `"two"`, "toplevel whole"},
		{"the values of colmena's keys", "#otherHive", "sesame", "barley", ""},
		{"the same in a hive.nix", "/hive.nix", "sesame", "barley", ""},
		{"a key's owner", "/hive.nix", `"ann"`, `"bob"`, "secrets whole"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if before[tt.output] == nil {
				before[tt.output] = f.fingerprint(t, f.checkoutWith(t)+tt.output)
			}
			after := f.fingerprint(t, f.checkoutWith(t, tt.old, tt.new)+tt.output)
			maps.DeleteFunc(after, func(part, value string) bool { return before[tt.output][part] == value })
			if got := strings.Join(slices.Sorted(maps.Keys(after)), " "); got != tt.changes {
				t.Errorf("expected changes of %q, got %q", tt.changes, got)
			}
		})
	}
	dir := f.checkoutWith(t)
	all, without := f.fingerprint(t, dir), f.fingerprint(t, dir+" --no-secrets --no-steps")
	if all["secrets"] == without["secrets"] || all["steps"] == without["steps"] {
		t.Error("what flags leave out counts as deployed")
	}
}

func TestApplyUnderOpenTofu(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, "{ }")
	f.env = append(f.env, "DEPLOY_CALLER=tofu apply")
	const flags = " --no-secrets --no-steps"
	dir := f.checkoutWith(t, `host =`, `optional = true; host =`)
	deploy := "apply --on=web --fingerprint=" + f.fingerprint(t, dir+flags)["whole"] + flags + " "
	const plan = "apply --on=web --fingerprint=print "
	inputs := func(fields string) string { return `DEPLOY_SSH_OVERLAY={"nodes":{"web":{` + fields + `}}} ` }
	for _, tt := range []struct {
		name, line, says string
		contacts         bool
	}{
		{"the planned node, whose host is offline", inputs(`"host":"new.invalid","user":"bob"`) + deploy + dir, "flags go in the module's", true},
		{"another system", deploy + f.checkoutWith(t, `"one"`, `"two"`), "has changed since the plan", false},
		{"another address", deploy + f.checkoutWith(t, "web.invalid", "www.invalid"), "has changed since the plan", false},
		{"an empty digest", deploy + dir + " --fingerprint=", "has changed since the plan", false},
		{"a missing key", inputs(`"key":"/no/key"`) + deploy + dir, "the input of tofu apply", false},
		{"a mistake", plan + f.checkoutWith(t, `system "one"`, `throw "a typo"`), "a typo", false},
		{"an age file in plain text", plan + f.checkoutWith(t, ageHeader, ""), "not encrypted", false},
		{"two nodes", plan + dir + " --on=db", "deploys one node", false},
		{"no flake", plan + "--flake=", "expected a path or URL", false},
	} {
		code, out, errs, contacted := f.run(t, nil, tt.line)
		if code == 0 || contacted != tt.contacts || !strings.Contains(errs, tt.says) || strings.Contains(out+errs, "DEPLOY_SSH_NODES") {
			t.Errorf("%s: exit code %d, contacted a host: %v\n%s%s", tt.name, code, contacted, out, errs)
		}
	}
}

func TestStateStaysOutOfTheStore(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; }`)
	top := f.dir
	f.dir = filepath.Join(top, "infra")
	if err := os.Mkdir(f.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	const plan, refusal = "apply --fingerprint=print --on=web ", "state would be readable"
	f.says(t, plan+"..", 2, refusal)
	f.says(t, plan+".#nodes", 2, refusal)
	for _, args := range [][]string{{"init"}, {"add", "flake.nix"}} {
		if out, err := exec.CommandContext(t.Context(), "git", append([]string{"-C", top}, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	f.says(t, plan+"path:"+top, 2, refusal)
	f.fingerprint(t, "..")
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", `cd "$0" && : >terraform.tfstate && git add .`, f.dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	f.says(t, plan+"..", 2, refusal)
}
