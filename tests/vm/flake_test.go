// Package vm has the NixOS tests, which run in Nix's sandbox. What is tested here is that
// they and flake.nix evaluate, with a stand-in for nixpkgs (see stand-in/flake.nix for what
// that shows and what it doesn't).
package vm

import (
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestEveryNixFileParses(t *testing.T) { usualNixes(t, testEveryNixFileParses) }

func testEveryNixFileParses(t *testing.T, n nixOf) {
	args := []string{"--parse"}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && d.Name() == ".git" {
			return fs.SkipDir
		}
		if err == nil && d.Type().IsRegular() && strings.HasSuffix(path, ".nix") {
			path, err = filepath.Abs(path)
			args = append(args, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.run("nix-instantiate", args...); err != nil {
		t.Error(err)
	}
}

// The lock file is the one that flake.nix asks for: without a network, Nix takes it as it is.
func TestLockFile(t *testing.T) { usualNixes(t, testLockFile) }

func testLockFile(t *testing.T, n nixOf) {
	dir := filepath.Join(n.store.Runner.Dir, "locked")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"flake.nix", "flake.lock"} {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := n.run("nix", "flake", "metadata", "--offline", "--no-update-lock-file", "path:"+dir); err != nil {
		t.Error(err)
	}
}

// Every output is evaluated for every system, by every Nix.
func TestFlake(t *testing.T) { usualNixes(t, testFlake) }

func testFlake(t *testing.T, n nixOf) {
	linux := func(names map[string]string) map[string]any {
		return map[string]any{"x86_64-linux": names, "aarch64-linux": names}
	}
	all := func(names map[string]string) map[string]any {
		systems := linux(names)
		systems["aarch64-darwin"] = names
		return systems
	}
	want := map[string]any{
		"packages":  all(map[string]string{"default": "deploy-ssh-0.16.0", "deploy-ssh": "deploy-ssh-0.16.0", "manual": "deploy-ssh-manual-0.16.0"}),
		"checks":    linux(checks),
		"devShells": all(map[string]string{"default": "nix-shell"}),
		"apps":      all(map[string]string{"default": "app"}),
		"formatter": map[string]string{"x86_64-linux": "nixfmt-tree", "aarch64-linux": "nixfmt-tree", "aarch64-darwin": "nixfmt-tree"},
		"overlays":  map[string]any{"default": map[string]string{"deploy-ssh": "ours"}},
		"names": map[string][]string{
			"lib": {"checks", "mkModule", "mkNodes", "moveData", "package", "postgresUpgrade", "runDeployTest", "secret", "types"}, "nixosModules": {"default", "secrets", "target"},
			"flakeModules": {"default"}, "templates": {"default", "flake-parts"},
		},
	}
	wanted, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	ref, override := n.source(t)
	// This is what users call; newer Nix looks only at its own system.
	if _, err := n.run("nix", append([]string{"flake", "check", "--no-build", ref}, override...)...); err != nil {
		t.Error(err)
	}
	out, err := n.run("nix-instantiate", "--eval", "--strict", "--json", strings.TrimPrefix(ref, "path:")+"/tests/vm/outputs.nix")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(decoded(t, string(wanted)), decoded(t, out)); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

func decoded(t *testing.T, text string) (value any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// checks are the names of the derivations in the flake's checks.
var checks = map[string]string{
	"deploy-ssh": "deploy-ssh-0.16.0", "go": "deploy-ssh-check-0.16.0", "manual": "deploy-ssh-manual-0.16.0", "modules": "deploy-ssh-modules",
	"container-two-targets": "container-test-run-deploy-ssh-two-targets", "vm-two-targets": "vm-test-run-deploy-ssh-two-targets",
	"container-broken-maps": "container-test-run-deploy-ssh-broken-maps", "vm-broken-maps": "vm-test-run-deploy-ssh-broken-maps",
	"container-recovery": "container-test-run-deploy-ssh-recovery", "vm-recovery": "vm-test-run-deploy-ssh-recovery",
	"container-verdicts": "container-test-run-deploy-ssh-verdicts", "vm-verdicts": "vm-test-run-deploy-ssh-verdicts",
	"vm-elevation": "vm-test-run-deploy-ssh-elevation", "vm-lockout-reboot": "vm-test-run-deploy-ssh-lockout-reboot",
	"vm-trial-boot": "vm-test-run-deploy-ssh-trial-boot",
}

// The hash in package.nix is that of the tree that `go mod vendor` makes, as
// a Nix archive: what buildGoModule compares with.
func TestVendorHash(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "vendor")
	vendor := exec.CommandContext(t.Context(), "go", "mod", "vendor", "-o", dir)
	vendor.Dir = root
	if out, err := vendor.CombinedOutput(); err != nil {
		t.Fatalf("go mod vendor: %v\n%s", err, out)
	}
	want, err := machineNix(t).run("nix", "hash", "path", "--type", "sha256", dir)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(root, "package.nix"))
	if err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`vendorHash = "(.*)";`).FindSubmatch(text)
	if got == nil {
		t.Fatal("package.nix has no vendorHash")
	}
	if string(got[1]) != want {
		t.Errorf("package.nix has vendorHash = %q, but go.mod and the imports now make %q", got[1], want)
	}
}
