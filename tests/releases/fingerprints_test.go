package releases

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/cli"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// fingerprinted are the nodes of fingerprints.nix, as OUTPUT.NODE.
var fingerprinted = []string{"nixosConfigurations.plain", "nodes.full", "nodes.renamed", "colmenaHive.bee"}

// fingerprints has the parts of each node's fingerprint.
type fingerprints map[string]map[string]string

// OpenTofu keeps a node's fingerprint in its state. If a new release computed another one, every node would get a deploy.
// Only "whole" isn't compared with the state, but a saved plan fails if it changes.
func TestFingerprintsStayTheSame(t *testing.T) {
	store := nixtest.New(t)
	flake := filepath.Join(store.Runner.Dir, "flake")
	write(t, filepath.Join(flake, "flake.nix"), read(t, "fingerprints.nix"))
	write(t, filepath.Join(flake, "script.sh"), "migrate\n")
	write(t, filepath.Join(flake, "secret.age"), "age-encryption.org/v1\nciphertext\n")
	if *record != "" {
		recordFingerprints(t, store, flake)
	}

	now := computeFingerprints(t, flake, func(args []string) []byte {
		var out, errs bytes.Buffer
		if code := cli.Run(t.Context(), cli.Process{Args: args, Env: store.Runner.Env, Dir: store.Runner.Dir, Stdout: &out, Stderr: &errs}); code != 0 {
			t.Fatalf("%v: exit code %d\n%s", args, code, &errs)
		}
		return out.Bytes()
	})
	files, _ := filepath.Glob("testdata/*/fingerprints.json")
	if len(files) == 0 {
		t.Fatal("no release has fingerprints")
	}
	for _, file := range files {
		var released fingerprints
		if err := json.Unmarshal([]byte(read(t, file)), &released); err != nil || len(released) == 0 {
			t.Fatalf("%s has no fingerprints: %v", file, err)
		}
		for node, parts := range released {
			if diff := cmp.Diff(parts, now[node]); diff != "" {
				t.Errorf("%s, %s: -released +now\n%s", file, node, diff)
			}
		}
	}
}

// recordFingerprints asks the release's own program.
func recordFingerprints(t *testing.T, store nixtest.Store, flake string) {
	program := filepath.Join(t.TempDir(), "released")
	if err := os.WriteFile(program, programOf(t, *record), 0o700); err != nil {
		t.Fatal(err)
	}
	released := computeFingerprints(t, flake, func(args []string) []byte {
		result, err := store.Runner.Run(t.Context(), child.Command{Name: program, Args: args})
		if err != nil {
			t.Fatal(err)
		}
		return result.Stdout
	})
	text, err := json.MarshalIndent(released, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join("testdata", *record, "fingerprints.json"), string(text)+"\n")
}

// computeFingerprints calls a program as the module tofu/flake does.
func computeFingerprints(t *testing.T, flake string, run func(args []string) []byte) fingerprints {
	all := fingerprints{}
	for _, name := range fingerprinted {
		output, node, _ := strings.Cut(name, ".")
		answer := run([]string{"apply", "--fingerprint=print", "--flake=" + flake + "#" + output, "--on=" + node, "--goal=switch"})
		var parts map[string]string
		if err := json.Unmarshal(answer, &parts); err != nil {
			t.Fatalf("%s: %v\n%s", name, err, answer)
		}
		all[name] = parts
	}
	return all
}
