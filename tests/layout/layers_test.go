package layout

import (
	"slices"
	"strings"
	"testing"
)

// layers has the folders of internal, lowest first. A package belongs to the nearest folder around it that stands here.
// It may depend on its own layer and on lower ones. Nothing that a pure package depends on does I/O, so that every
// case of a decision is a line in a table.
var layers = []struct {
	name    string
	pure    bool
	folders string
}{
	{"helpers", false, "util util/redact"},
	{"values and decisions", true, "host nodemap verdict steps compare nodemap/rollout building"},
	{"programs and hosts", false, "osutil/child tests/helpers/nixtest flake remote ssh hostkeys closure secrets deploy/storefiles probe " +
		"remote/command deploy/question deploy/action activate activate/trial"},
	{"records", true, "report decide/advice decide/job decide/record decide/status report/planfile cli/pasted"},
	{"sessions and profiles", false, "session profile"},
	{"one node", false, "deploy"},
	{"the fleet", false, "fleet"},
	{"a run", false, "pipeline pipeline/history"},
	{"screens", false, "screen"},
	{"the command line", false, "cli"},
}

// layerOf returns the index of a package's layer; -1 if it has none.
func layerOf(name string) int {
	if name == "nix" { // it only embeds files
		return 0
	}
	layer, nearest := -1, ""
	for i, l := range layers {
		for folder := range strings.FieldsSeq(l.folders) {
			if within(name, "internal/"+folder) && len(folder) > len(nearest) {
				layer, nearest = i, folder
			}
		}
	}
	return layer
}

// doesIO reports whether an import reaches the world outside.
func doesIO(imported string) bool {
	return within(imported, "os") || within(imported, "golang.org/x/sys") || slices.Contains([]string{"net", "net/http", "syscall"}, imported)
}

func TestLayers(t *testing.T) {
	all := packages(t)
	for name, p := range all {
		if !within(name, "internal") {
			continue
		}
		own := layerOf(name)
		if own < 0 {
			t.Errorf("%s is in no layer", name)
			continue
		}
		for _, path := range append(p.Deps, p.ImportPath) {
			used, ours := strings.CutPrefix(path, module)
			if !ours {
				continue
			}
			switch layer := layerOf(used); {
			case layer < 0:
				t.Errorf("%s depends on %s, which is in no layer", name, used)
			case layer > own:
				t.Errorf("%s (%s) depends on %s, which is in a higher layer (%s)", name, layers[own].name, used, layers[layer].name)
			}
			if i := slices.IndexFunc(all[used].Imports, doesIO); i >= 0 && layers[own].pure {
				t.Errorf("%s (%s) must be pure, but gets %s through %s", name, layers[own].name, all[used].Imports[i], used)
			}
		}
	}
}
