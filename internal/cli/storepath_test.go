package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

const (
	pathA = "/nix/store/11111111111111111111111111111111-nixos-system-a"
	pathB = "/nix/store/22222222222222222222222222222222-nixos-system-b"
)

func TestWithoutFlake(t *testing.T) {
	bin, called := t.TempDir(), filepath.Join(t.TempDir(), "called")
	for name, script := range map[string]string{
		// One store path is missing.
		"nix-store": "#!/bin/sh\nfor path; do case $path in *" + filepath.Base(pathB) + ") echo $path ;; esac; done\n",
		"nix":       "#!/bin/sh\necho \"$@\" >>" + called + "\nexit 1\n",
	} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	nodes := `DEPLOY_SSH_NODES={"nodes":{"web":{"host":"192.0.2.1"},"db":null}}`
	for _, tt := range []struct {
		args, nodes string
		err         []string
	}{
		{args: "apply --store-path web=" + pathB, nodes: nodes, err: []string{"--store-path web=" + pathB + ": this machine's store does not have it", "nix-store --realise " + pathB}},
		{args: "--store-path web=" + pathA + " --on db", nodes: nodes, err: []string{"node db: it has no system", "--store-path db=PATH"}},
		{args: "status --store-path wbe=" + pathA, nodes: nodes, err: []string{`--store-path wbe: DEPLOY_SSH_NODES has no such node; did you mean "web"?`}},
		{args: "check --store-path web=" + pathA, err: []string{"DEPLOY_SSH_NODES has no such node"}},
		{args: "--store-path web=" + pathA + " -- --impure", nodes: nodes, err: []string{"arguments for Nix need a flake reference"}},
		{args: "--store-path web=" + pathA, nodes: `DEPLOY_SSH_NODES={"nodes":{"web":{"hots":"a"}}}`, err: []string{"hots", "host"}},
	} {
		var out, errs bytes.Buffer
		code := Run(t.Context(), Process{Args: strings.Fields(tt.args), Env: []string{"PATH=" + bin + ":" + os.Getenv("PATH"), tt.nodes}, Dir: t.TempDir(), Stdout: &out, Stderr: &errs})
		if code != verdict.ExitUsage {
			t.Errorf("%s: exit code %d\n%s%s", tt.args, code, out.String(), errs.String())
		}
		for _, words := range tt.err {
			if !strings.Contains(errs.String(), words) {
				t.Errorf("%s: standard error lacks %q:\n%s", tt.args, words, errs.String())
			}
		}
	}
	if text, err := os.ReadFile(called); err == nil {
		t.Errorf("Nix was called: %s", text)
	}
}
