package vm

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

const root = "../.."

// nixOf is one version of Nix with its own store.
type nixOf struct {
	store nixtest.Store
	// usr is a folder that the program finds as its /usr; empty means the machine's.
	usr string
}

// machineNix is the machine's own.
func machineNix(t *testing.T) nixOf { return nixOf{store: nixtest.New(t)} }

// debianNix is the Nix of one of the rig's Debian releases. Nothing is booted for it: the program
// only takes that release's /usr for its own, in a mount namespace that ends with it.
func debianNix(t *testing.T, suite string) nixOf {
	t.Helper()
	tooltest.Slow(t)
	if suite == newestSuite {
		tooltest.Weekly(t)
	}
	rig.Require(t)
	if _, err := os.Readlink("/bin"); err != nil {
		t.Skipf("this machine's /bin is no link to /usr/bin, so another /usr isn't enough: %v", err)
	}
	dir, err := rig.Root(t.Context(), suite, t.Output())
	if err != nil {
		t.Fatal(err)
	}
	return nixOf{store: nixtest.New(t), usr: filepath.Join(dir, "usr")}
}

// newestSuite is the Debian release with the newest Nix. Only weekly tests use it, because its
// root file system takes minutes to download and build.
const newestSuite = "forky"

// usualNixes runs a test with the machine's Nix and with that of the rig's hosts.
// Add the test to [TestNewestNix] too.
func usualNixes(t *testing.T, test func(t *testing.T, n nixOf)) {
	t.Helper()
	t.Run("machine", func(t *testing.T) { test(t, machineNix(t)) })
	t.Run("trixie", func(t *testing.T) { test(t, debianNix(t, "trixie")) })
}

// everyNix runs a slow test with all three versions of Nix.
func everyNix(t *testing.T, test func(t *testing.T, n nixOf)) {
	t.Helper()
	usualNixes(t, test)
	t.Run(newestSuite, func(t *testing.T) { test(t, debianNix(t, newestSuite)) })
}

func TestNewestNix(t *testing.T) {
	tooltest.Weekly(t)
	for name, test := range map[string]func(*testing.T, nixOf){
		"EveryNixFileParses": testEveryNixFileParses,
		"LockFile":           testLockFile,
		"Flake":              testFlake,
		"Modules":            testModules,
		"Templates":          testTemplates,
	} {
		t.Run(name, func(t *testing.T) { test(t, debianNix(t, newestSuite)) })
	}
}

// run runs a program of Nix and returns what it prints, trimmed.
func (n nixOf) run(name string, args ...string) (string, error) {
	result, err := n.Run(context.Background(), child.Command{Name: name, Args: args, Subject: name})
	return strings.TrimSpace(string(result.Stdout)), err
}

// Run implements [child.Runner].
func (n nixOf) Run(ctx context.Context, command child.Command) (child.Result, error) {
	if n.usr != "" {
		command.Args = append([]string{"--mount", "--", "/bin/sh", "-c", `mount --bind "$0" /usr && exec "$@"`, n.usr, command.Name}, command.Args...)
		command.Name = "unshare"
	}
	return n.store.Runner.Run(ctx, command)
}

// source copies what flake.nix reads, without git's and other data, to where
// the store is, and returns the arguments that name it and the stand-in.
// It leaves out Go files and test data: no evaluation reads them, but each would hash them.
func (n nixOf) source(t *testing.T) (ref string, override []string) {
	t.Helper()
	dir := filepath.Join(n.store.Runner.Dir, "source")
	for _, name := range []string{"flake.nix", "package.nix", "go.mod", "go.sum", "CHANGELOG.md", "LICENSE", "README.md", "VERSION"} {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"cmd", "docs", "internal", "nix", "templates", "tests", "tofu", "tools"} {
		if err := os.CopyFS(filepath.Join(dir, name), withoutGo{os.DirFS(filepath.Join(root, name))}); err != nil {
			t.Fatal(err)
		}
	}
	return "path:" + dir, []string{"--no-write-lock-file", "--override-input", "nixpkgs", "path:" + filepath.Join(dir, "tests/vm/stand-in")}
}

// withoutGo is a tree whose folders list neither Go files nor testdata.
type withoutGo struct{ fs.FS }

// ReadDir implements [fs.ReadDirFS].
func (tree withoutGo) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(tree.FS, name)
	return slices.DeleteFunc(entries, func(entry fs.DirEntry) bool {
		return entry.Name() == "testdata" || strings.HasSuffix(entry.Name(), ".go")
	}), err
}

// eval evaluates an output of the flake with a function applied, as JSON.
func (n nixOf) eval(ref string, override []string, output, apply string) (string, error) {
	return n.run("nix", append([]string{"eval", "--json", ref + "#" + output, "--apply", apply}, override...)...)
}
