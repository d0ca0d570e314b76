// Package layout tests the rules of ARCHITECTURE.md.
package layout

import (
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/deploy-ssh/deploy-ssh/"

// pkg is what `go list` prints about a package.
type pkg struct {
	ImportPath string
	Doc        string
	Imports    []string
	// Deps are the imports, theirs, and so on.
	Deps []string
	// GoFiles are the files without tests.
	GoFiles []string
}

func packages(t *testing.T) map[string]pkg {
	t.Helper()
	out, err := exec.Command("go", "list", "-json=ImportPath,Doc,Imports,Deps,GoFiles", module+"...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	all := map[string]pkg{}
	decoder := json.NewDecoder(strings.NewReader(string(out)))
	for decoder.More() {
		var p pkg
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all[strings.TrimPrefix(p.ImportPath, module)] = p
	}
	return all
}

// Some imports have one user or a few, and the program uses nothing of its tests.
func TestOneUser(t *testing.T) {
	all := packages(t)
	for imported, users := range map[string][]string{
		"os/exec":                {"internal/osutil/child", "internal/ssh", "internal/cli", "tools/release", "tools/manual/cmd", "tools/mutants", "tests"},
		"github.com/spf13/cobra": {"internal/cli", "tools/docs", "tests/rig/cmd/rig"},
		"github.com/spf13/pflag": {"internal/cli", "tools/docs", "tests"},
		module + "tests":         {"tests"},
	} {
		for name, p := range all {
			allowed := slices.ContainsFunc(users, func(user string) bool { return within(name, user) })
			if !allowed && slices.ContainsFunc(p.Imports, func(i string) bool { return within(i, imported) }) {
				t.Errorf("%s imports %s; only %v may", name, strings.TrimPrefix(imported, module), users)
			}
		}
	}
}

// within reports whether a package is that of a folder, or below it.
func within(name, folder string) bool { return strings.HasPrefix(name+"/", folder+"/") }

func TestEveryPackageSaysWhatItIs(t *testing.T) {
	for name, p := range packages(t) {
		if p.Doc == "" && len(p.GoFiles) > 0 {
			t.Errorf("%s has no package comment", name)
		}
	}
}
