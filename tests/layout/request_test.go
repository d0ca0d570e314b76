package layout

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// A stage may derive a new request from a copy, but the pipeline's own stays as the command line made it.
func TestNoStageWritesToTheRequest(t *testing.T) {
	parts := map[string]bool{"Request": true, "Env": true, "Dir": true}
	for field := range reflect.TypeFor[pipeline.Request]().Fields() {
		parts[field.Name] = true
	}
	checked := 0
	for _, name := range packages(t)["internal/pipeline"].GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../../internal/pipeline", name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			assignment, ok := node.(*ast.AssignStmt)
			if !ok {
				continue
			}
			for _, target := range assignment.Lhs {
				path := strings.Split(types.ExprString(target), ".")
				if len(path) < 2 || path[0] != "p" {
					continue
				}
				checked++
				if parts[path[1]] {
					t.Errorf("%s writes to %s; put what a stage finds out into Loaded or Pipeline", name, types.ExprString(target))
				}
			}
		}
	}
	if checked == 0 {
		t.Error("found no assignment to the pipeline; is it still called p?")
	}
}
