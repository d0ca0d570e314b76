// Package screentest has what the tests of screens share.
package screentest

import (
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// OutsideOfCode removes the code blocks and code spans of CommonMark, and the text of code elements.
func OutsideOfCode(markdown string) string {
	var b strings.Builder
	runs, element := regexp.MustCompile("`+"), regexp.MustCompile(`<code>[^<]*</code>`)
	fence := ""
	for line := range strings.Lines(markdown) {
		switch bare := strings.TrimSpace(line); {
		case fence == "" && strings.HasPrefix(line, "```"):
			fence = runs.FindString(line)
		case fence == "":
			line = element.ReplaceAllString(line, "")
			open, from := "", 0
			for _, at := range runs.FindAllStringIndex(line, -1) {
				if run := line[at[0]:at[1]]; open == "" {
					b.WriteString(line[from:at[0]])
					open, from = run, at[0]
				} else if run == open {
					open, from = "", at[1]
				}
			}
			b.WriteString(line[from:])
		case strings.HasPrefix(bare, fence) && strings.Trim(bare, "`") == "":
			fence = ""
		}
	}
	return b.String() + fence
}

// TracedError is an error of Nix 2.26 in a file that the node NODE shares with others.
const TracedError = `error:
       … while evaluating derivation 'nixos-system-NODE'

       … while evaluating definitions from '/src/NODE.nix':

       (stack trace truncated; use '--show-trace' to show the full, detailed trace)

       error: attribute 'htopp' missing
       at /src/shared.nix:1:6:
            1| pkgs.htopp`

const BuildError = `building /s/NODE.drv!out: error: builder for '/s/app.drv' failed with exit code 1;
       last 1 log lines:
       > error: no compiler
error: 1 dependencies of derivation '/s/NODE.drv' failed to build`

// Update says that the golden files are to be rewritten.
var Update = flag.Bool("update", false, "rewrite the golden files")

func Golden(t *testing.T, path string, got []byte) {
	t.Helper()
	if *Update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s (-want +got; -update accepts):\n%s", path, diff)
	}
}
