package vm

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// What package.nix installs beside the program is played: its own commands, with the
// program built here and nixpkgs' two functions played by copies.
func TestPackageInstallsManualAndCompletions(t *testing.T) {
	n := machineNix(t)
	ref, override := n.source(t)
	script, err := n.run("nix", append([]string{"eval", "--raw", ref + "#packages." + nixtest.Platform() + ".deploy-ssh.postInstall"}, override...)...)
	if err != nil {
		t.Fatal(err)
	}
	out := t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-o", filepath.Join(out, "bin/deploy-ssh"), "./cmd/deploy-ssh")
	build.Dir, build.Env = root, append(os.Environ(), "CGO_ENABLED=0")
	if said, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, said)
	}
	install := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", `
installManPage() { mkdir -p "$out/share/man/man1" && cp "$@" "$out/share/man/man1"; }
installShellCompletion() {
  [ "$1 $2" = "--cmd deploy-ssh" ] && shift 2
  while [ $# -gt 0 ]; do cat "$2" >"$out/completion.${1#--}"; shift 2; done
}
`+script)
	install.Dir = root
	install.Env = append(os.Environ(), "out="+out)
	if said, err := install.CombinedOutput(); err != nil {
		t.Fatalf("postInstall: %v\n%s\n%s", err, said, script)
	}
	for shell, mark := range map[string]string{"bash": "complete -o default", "zsh": "#compdef deploy-ssh", "fish": "complete -c deploy-ssh"} {
		text, err := os.ReadFile(filepath.Join(out, "completion."+shell))
		if err != nil || !strings.Contains(string(text), mark) {
			t.Errorf("%s: %v, without %q:\n%.300s", shell, err, mark, text)
		}
	}
	committed, err := filepath.Glob(filepath.Join(root, "docs/man/*.1"))
	if err != nil {
		t.Fatal(err)
	}
	installed, err := filepath.Glob(filepath.Join(out, "share/man/man1/*.1"))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(names(committed), names(installed)); diff != "" || len(installed) < 5 {
		t.Errorf("man pages: -committed +installed\n%s", diff)
	}
}

func names(paths []string) []string {
	var all []string
	for _, p := range paths {
		all = append(all, filepath.Base(p))
	}
	return all
}

func TestPackageSaysWhenGoIsTooOld(t *testing.T) {
	n := machineNix(t)
	project, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	const old, newer = `go.version = "1.26.3"; `, `buildGo127Module = _: "with 1.27"; `
	for nixpkgs, want := range map[string]string{
		`go.version = "1.28.1"; buildGoModule = _: "with the default";`: "with the default",
		old + newer + `go_1_27.version = "1.27.2";`:                     "with 1.27",
		old + newer + `go_1_27.version = "1.27rc1";`:                    "needs Go 1.27",
		old: "has only Go 1.26.3",
	} {
		out, err := n.run("nix-instantiate", "--eval", "--argstr", "project", project, "--expr", `{ project }: let
			nixpkgs = (import (project + "/tests/vm/stand-in/flake.nix")).outputs { self = nixpkgs; };
		in (nixpkgs.legacyPackages.x86_64-linux.callPackages (project + "/package.nix") { `+nixpkgs+` }).deploy-ssh`)
		if said := fmt.Sprint(out, err); !strings.Contains(said, want) {
			t.Errorf("%s: expected %q, got %s", nixpkgs, want, said)
		}
	}
}
