package layout

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// A host's rescue note has events in words, and some decisions depend on those. Rewording a script must not change them.
func TestRescuePhrases(t *testing.T) {
	var scripts string
	for _, pattern := range []string{"../../internal/guard/*.sh", "../../internal/probe/*.sh"} {
		names, _ := filepath.Glob(pattern) // the patterns are valid
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			scripts += string(text)
		}
	}
	file, err := parser.ParseFile(token.NewFileSet(), "../../internal/host/rescue.go", nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	for node := range ast.Preorder(file) {
		constant, ok := node.(*ast.ValueSpec)
		if !ok || len(constant.Values) != 1 {
			continue
		}
		if literal, ok := constant.Values[0].(*ast.BasicLit); ok && literal.Kind == token.STRING {
			checked++
			if phrase, _ := strconv.Unquote(literal.Value); !strings.Contains(scripts, phrase) {
				t.Errorf("no script writes %s", literal.Value)
			}
		}
	}
	if checked == 0 {
		t.Error("host/rescue.go has no phrases")
	}
}
