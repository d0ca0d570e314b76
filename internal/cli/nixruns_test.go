package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestHowOftenListRunsNix(t *testing.T) {
	tooltest.Slow(t)
	for _, tt := range []struct {
		name, output, nodes string
		most                int
	}{
		{"a plain map", "", `nodes.web.optional = true; packages.x86_64-linux.deploy = system "script" { };`, 5},
		{"only defaults", "", `nodes.rollout.ask = true;`, 5},
		{"a hive", "colmenaHive", "", 10},
		{"a hive with an entry", "colmenaHive", `nodes.web.optional = true;`, 10},
		{"no map", "", "", 10},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			f, bin := fleetWithOtherMap(t, tt.output, tt.nodes), t.TempDir()
			nix, err := exec.LookPath("nix")
			if err != nil {
				t.Fatal(err)
			}
			if version, _ := exec.CommandContext(t.Context(), nix, "--version").Output(); strings.Contains(string(version), "Lix") {
				tt.most++ // it needs the second spelling of all outputs
			}
			calls := filepath.Join(bin, "calls")
			script := fmt.Sprintf("#!/bin/sh\necho \"$1\" >>%s\nexec %s \"$@\"\n", calls, nix)
			if err := os.WriteFile(filepath.Join(bin, "nix"), []byte(script), 0o700); err != nil {
				t.Fatal(err)
			}
			f.env = append(f.env, "PATH="+bin+":"+os.Getenv("PATH"))
			list := func() string {
				_ = os.Remove(calls)
				f.says(t, "list", 0, "web")
				text, _ := os.ReadFile(calls)
				return string(text)
			}
			time.Sleep(2100 * time.Millisecond) // a flake that has just been written gets a second look
			if first := list(); strings.Count(first, "\n") > tt.most || !strings.Contains(first, "eval") {
				t.Errorf("want at most %d runs, with an evaluation; got\n%s", tt.most, first)
			}
			if again := list(); strings.Contains(again, "eval") {
				t.Errorf("the same command evaluates again:\n%s", again)
			}
		})
	}
}
