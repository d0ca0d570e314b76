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
	// GoFiles are the files without tests.
	GoFiles []string
}

func packages(t *testing.T) map[string]pkg {
	t.Helper()
	out, err := exec.Command("go", "list", "-json=ImportPath,Doc,Imports,GoFiles", module+"...").Output()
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

// io are imports by which a package reaches the world outside.
var io = []string{"os", "os/exec", "net", "net/http", "syscall", module + "internal/util/child", module + "internal/ssh"}

func TestLayers(t *testing.T) {
	for _, rule := range []struct {
		of, not []string
		why     string
	}{
		{[]string{"internal/host", "internal/verdict", "internal/verdict/cause", "internal/verdict/advice", "internal/verdict/diagnosis", "internal/nodemap", "internal/nodemap/settings", "internal/pipeline/planfile", "internal/nodemap/schema", "internal/util/nearest", "internal/nodemap/peers", "internal/report", "internal/fleet/rollout", "internal/util/bytesize", "internal/util/storepath", "internal/util/shell", "internal/secrets/redact", "internal/steps/match", "internal/steps/drift", "internal/nodemap/trust", "internal/steps/facts"}, io,
			"decisions are functions of values, so that every case of them is a line in a table"},
		{[]string{"internal/verdict", "internal/nodemap/settings", "internal/nodemap/schema", "internal/util/nearest", "internal/util/child"},
			[]string{module + "internal/fleet", module + "internal/cli", module + "internal/report"},
			"data flows one way"},
		{[]string{"internal/ssh", "internal/ssh/hostkeys", "internal/host/probe", "internal/closure", "internal/profile/nixos/activate", "internal/flake", "internal/flake/evaluation"},
			[]string{module + "internal/fleet", module + "internal/cli", module + "internal/report"},
			"a phase does its work and returns values; only deploy knows all phases and makes records"},
		{[]string{"internal/closure/binarycache", "internal/closure/nar"},
			[]string{module + "internal/ssh", module + "internal/host/probe", module + "internal/closure", module + "internal/util/child"},
			"a binary cache knows no host: closure decides who may fetch from it"},
		{[]string{"internal/closure/delta"},
			[]string{module + "internal/ssh", module + "internal/remote", module + "internal/closure", module + "internal/util/child"},
			"a patch knows no host: closure decides who gets it"},
	} {
		all := packages(t)
		for _, name := range rule.of {
			p, ok := all[name]
			if !ok {
				t.Errorf("the rule names the package %s, which is gone", name)
			}
			for _, imported := range p.Imports {
				if slices.Contains(rule.not, imported) {
					t.Errorf("%s imports %s, but %s", name, strings.TrimPrefix(imported, module), rule.why)
				}
			}
		}
	}
}

// Some things have one user each.
func TestOneUser(t *testing.T) {
	all := packages(t)
	for imported, users := range map[string][]string{
		module + "internal/profile/nixos/activate": {"internal/fleet"},
		module + "internal/host/probe":             {"internal/fleet", "internal/profile/nixos/activate", "internal/secrets/placement"},
		module + "internal/fleet":                  {"internal/cli"},
		module + "internal/report/history":         {"internal/cli", "tests/soak"},
		"os/exec":                                  {"internal/util/child", "internal/ssh", "internal/cli", "tools/release", "tools/release/cmd/release"},
		"github.com/spf13/cobra":                   {"internal/cli", "tools/docs", "tests/rig/cmd/rig"},
	} {
		for name, p := range all {
			if slices.Contains(p.Imports, imported) && !slices.Contains(users, name) &&
				!(imported == "os/exec" && strings.HasPrefix(name, "tests/") || name == "internal/util/tooltest") {
				t.Errorf("%s imports %s; only %v may", name, strings.TrimPrefix(imported, module), users)
			}
		}
	}
	for name, p := range all {
		for _, imported := range p.Imports {
			if strings.HasPrefix(imported, module+"tests/") && !strings.HasPrefix(name, "tests/") {
				t.Errorf("%s, part of the program, imports %s", name, imported)
			}
		}
	}
}

func TestEveryPackageSaysWhatItIs(t *testing.T) {
	for name, p := range packages(t) {
		if p.Doc == "" && len(p.GoFiles) > 0 {
			t.Errorf("%s has no package comment", name)
		}
	}
}
