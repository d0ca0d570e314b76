package peers

import (
	"maps"
	"slices"
)

// letters are the short flags of the tools whose commands we translate, with their long names.
var letters = map[Tool]map[string]string{
	NixosRebuild: {
		"s": "use-substitutes", "c": "specialisation", "k": "keep-going", "K": "keep-failed", "S": "ask-sudo-password",
		"A": "attr", "f": "file", "I": "include", "Q": "no-build-output",
	},
	Colmena:  {"f": "config"},
	DeployRS: {"s": "skip-checks", "c": "checksigs", "k": "keep-result", "d": "debug-logs", "i": "interactive", "r": "result-path"},
	Nh: {
		"s": "specialisation", "k": "keep-going", "K": "keep-failed", "S": "no-specialisation", "d": "diff", "H": "hostname", "n": "dry",
		"a": "ask", "u": "update", "U": "update-input", "t": "show-trace", "o": "out-link", "R": "bypass-root-check", "q": "quiet",
		"e": "elevation-strategy",
	},
}

// Letters returns the long names of the short flags in a tool's command line. A letter that the tool lacks has the meaning
// that another tool gives it.
func Letters(tool Tool) map[string]string {
	all := map[string]string{}
	for _, t := range []Tool{Nh, DeployRS, NixosRebuild, Colmena, tool} {
		maps.Copy(all, letters[t])
	}
	return all
}

// Short returns the flags that other tools abbreviate with a letter.
func Short(letter string) []Row {
	return slices.DeleteFunc(Table(), func(r Row) bool {
		return r.Kind != Flag || !slices.ContainsFunc(r.Tools, func(t Tool) bool { return letters[t][letter] == r.Theirs })
	})
}
