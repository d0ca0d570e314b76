package layout

import (
	"slices"
	"strings"
	"testing"
)

// folder is one directly in internal.
type folder struct {
	name, layer string
	// Nothing in a pure folder does I/O, or depends on something that does, so that every case of a decision is a line in a table.
	isPure bool
}

// folders reads the picture in ARCHITECTURE.md, from the top. A line that isn't indented begins a layer.
func folders(t *testing.T) (all []folder) {
	t.Helper()
	var layer string
	for line := range strings.Lines(architectureTree(t)) {
		if m := treeEntry.FindStringSubmatch(line); m != nil && m[1] == "  " {
			all = append(all, folder{name: m[2], layer: layer, isPure: strings.Contains(layer, "(pure)")})
		} else if strings.TrimSpace(line) != "" && !strings.HasPrefix(line, " ") {
			layer = strings.TrimSpace(line)
		}
	}
	return all
}

// doesIO reports whether an import reaches the world outside.
func doesIO(imported string) bool {
	return within(imported, "os") || within(imported, "golang.org/x/sys") || slices.Contains([]string{"net", "net/http", "syscall"}, imported)
}

// Each folder imports only those below it in the picture, and a pure one only pure ones. The same order applies to the files that scripts use.
func TestLayers(t *testing.T) {
	order := folders(t)
	placeOf := func(name string) int {
		return slices.IndexFunc(order, func(f folder) bool { return within(name, "internal/"+f.name) })
	}
	if !slices.ContainsFunc(order, func(f folder) bool { return f.isPure }) {
		t.Error("the picture has no pure folder")
	}
	for name, p := range packages(t) {
		if !within(name, "internal") {
			continue
		}
		place := placeOf(name)
		if place < 0 {
			t.Errorf("%s is in no layer", name)
			continue
		}
		own := order[place]
		for _, imported := range p.Imports {
			used, isOurs := strings.CutPrefix(imported, module)
			switch other := placeOf(used); {
			case own.isPure && doesIO(imported):
				t.Errorf("%s must be pure, but imports %s", name, imported)
			case !isOurs || used == "nix": // that package only embeds files
			case other < place:
				t.Errorf("%s imports %s, which is not below it", name, used)
			case own.isPure && !order[other].isPure:
				t.Errorf("%s must be pure, but imports %s of the layer %s", name, used, order[other].layer)
			}
		}
	}
	for name, s := range allScripts(t) {
		for _, used := range s.Uses {
			if placeOf("internal/"+used) < placeOf("internal/"+name) {
				t.Errorf("%s uses %s, which is not below it", name, used)
			}
		}
	}
}
