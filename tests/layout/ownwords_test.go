package layout

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// searchesInSentences has the functions that may search a reason, a note or a finding, and what they look for. All others must
// go by a field or by the kind of a message, so that rewording changes no behaviour.
var searchesInSentences = map[string]string{
	"diagnosis.Builders":        "Nix's errors",
	"diagnosis.missingFeatures": "Nix's errors",
	"diagnosis.DiskFull":        "Nix's errors",
	"diagnosis.failedCache":     "Nix's errors",
	"report.SplitTrace":         "Nix's errors",
	"report.failedDerivations":  "Nix's errors",
	"diagnosis.Obstacle":        "the errors of a host's programs",
	"diagnosis.MayLackRoom":     "the errors of a host's programs",
	"diagnosis.Room":            "the errors of a host's programs",
	"activate.take":             "the errors of a host's programs",
	"screen.journalEnded":       "a phrase whose constant its writer uses too",
	"screen.notable":            "a phrase whose constant its writer uses too",
	"screen.result":             "a phrase whose constant its writer uses too",
	"screen.outputExplains":     "a phrase whose constant its writer uses too",
	"record.loginFailure":       "a phrase whose constant its writer uses too",
	"record.withoutAccepted":    "a phrase whose constant its writer uses too",
	"screen.dangersOf":          "a value, to say it only once",
	"plan.origins":              "a value, to say it only once",
	"screen.annotate":           "a store path",
	"screen.finished":           "a store path",
	"history.AddBuildLogs":      "a store path",
}

var (
	stringSearch  = regexp.MustCompile(`^strings\.(Has|Cut|TrimPrefix|TrimSuffix|Contains|Index|LastIndex|Replace|Split)`)
	patternSearch = regexp.MustCompile(`\.(MatchString|Find\w*String\w*|ReplaceAllString\w*)$`)
	sentence      = regexp.MustCompile(`(?i)\b(reason|notes?|meaning|warnings?|findings?|(f|m|failure)\.(?-i:Text))\b`)
	punctuation   = regexp.MustCompile(`^"(\\n|\W)*"$`)
)

func searchesASentence(call *ast.CallExpr) bool {
	if len(call.Args) == 0 || !sentence.MatchString(types.ExprString(call.Args[0])) {
		return false
	}
	function := types.ExprString(call.Fun)
	return patternSearch.MatchString(function) || (stringSearch.MatchString(function) && !punctuation.MatchString(types.ExprString(call.Args[1])))
}

func TestNoCodeLooksForOurOwnWords(t *testing.T) {
	found := map[string]bool{}
	for folder, p := range packages(t) {
		for _, name := range p.GoFiles {
			// The simulated hosts check what our sentences claim, and are no part of the program.
			if !strings.HasPrefix(folder, "internal/") || folder == "tests/helpers/hosttest" {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../..", folder, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			function := ""
			for node := range ast.Preorder(file) {
				if declaration, ok := node.(*ast.FuncDecl); ok {
					function = file.Name.Name + "." + declaration.Name.Name
				}
				if call, ok := node.(*ast.CallExpr); ok && searchesASentence(call) {
					found[function] = true
					if searchesInSentences[function] == "" {
						t.Errorf("%s searches one of our sentences: %s", function, types.ExprString(call))
					}
				}
			}
		}
	}
	for function := range searchesInSentences {
		if !found[function] {
			t.Errorf("%s no longer needs its exception", function)
		}
	}
}
