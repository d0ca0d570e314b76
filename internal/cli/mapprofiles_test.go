package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// What the commands that contact no host make of profiles, with the real Nix.
func TestProfilesOfAMap(t *testing.T) {
	tooltest.Need(t, "ssh")
	store := nixtest.New(t)
	ref := store.Flake(t, `{ nodes = {
		defaults.secrets.shared.command = [ "true" ];
		nodes.web = { toplevel = system "nixos-system-web" { }; profilesOrder = [ "app" "system" ];
			profiles.app = { package = system "app" { }; activate = "./start"; user = "ann"; }; };
		nodes.pi.profiles = { tools = system "tools" { }; broken = system "broken" { args = [ "-c" "exit 1" ]; }; };
		nodes.vault = { profiles.tools = system "tools" { }; secrets.own.command = [ "true" ]; };
	}; }`)
	dir := strings.TrimPrefix(ref, "path:")
	results, reports := t.TempDir(), t.TempDir()
	for _, tt := range []struct {
		args string
		code int
		want string // a regular expression
	}{
		{"", 2, `web +root@web +profiles app, system\n`},
		{"explain web", 0, `profile app\n +kind +custom\n +user +ann\n +activate +./start\n  profile system\n +kind +nixos`},
		{"explain web.ap", 2, "the profiles of web are app, system"},
		{"check web pi --untrusted", 0, "2 nodes checked, no problems"},
		{"check", 2, `node vault: .* the secret own needs a NixOS system`},
		{"check pi", 0, "no problems"},
		{"__complete apply --on pi,web.", 0, "pi,web.app\t.*\npi,web.system\t"},
		{"apply build --on pi --report " + reports, 1, "build-failed"},
		{"apply build --retry-failed --exclude pi.broken --report " + reports, 0, "retrying pi"},
		{"apply build --on pi.tools,web --no-report --keep-result=" + results, 0, "2 nodes built"},
	} {
		var out bytes.Buffer
		code := Run(t.Context(), Process{Args: strings.Fields(tt.args), Env: store.Runner.Env, Dir: dir, Stdout: &out, Stderr: &out})
		if code != tt.code || !regexp.MustCompile(tt.want).Match(out.Bytes()) {
			t.Errorf("deploy-ssh %s: exit code %d, want %d and %s:\n%s", tt.args, code, tt.code, tt.want, &out)
		}
	}
	for link, want := range map[string]string{"result-web": "-nixos-system-web", "result-web.app": "-app", "result-pi.tools": "-tools"} {
		if path, err := os.Readlink(filepath.Join(results, link)); !strings.HasSuffix(path, want) {
			t.Errorf("%s leads to %q (%v)", link, path, err)
		}
	}
}
