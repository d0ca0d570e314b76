package cli

import (
	"strings"
	"testing"
)

func TestBriefOfAMapThatDoesNotEvaluate(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; broken = throw "no such fleet"; }`)
	for range 2 { // without an earlier report, and with one
		f.says(t, "apply .#broken --report reports", 2)
		f.says(t, "report --brief --report reports", 0, `^apply, .*, did not start: error: no such fleet\n$`)
		f.run(t, nil, "apply web --report reports")
		f.says(t, "report --brief --report reports", 0, `^web `)
	}
}

func TestBriefIgnoresAMistypedNode(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; }`)
	f.run(t, nil, "apply web --report reports")
	for _, typo := range []string{"wbe", ".#wbe"} {
		f.says(t, "apply "+typo+" --report reports", 2)
		f.says(t, "report --brief --report reports", 0, `^web `)
	}
}

func TestBriefQuotesNoValueOfTheFlake(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.web.host = builtins.readFile "sesame"; }`)
	f.says(t, "apply --report reports", 2)
	f.says(t, "report --brief --report reports", 0, `did not start: error: string … doesn't represent an absolute path\n$`)
}

func TestReportAfterAMapThatDoesNotEvaluate(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; broken = throw "no such fleet"; }`)
	f.run(t, nil, "apply web --report reports")
	f.says(t, "apply .#broken --report reports", 2)
	for _, form := range []string{"", "--markdown"} {
		f.says(t, "report --report reports "+form, 0, `(?s)did not start: error: no such fleet\n.*an earlier run.*web`)
	}
	_, records, errs, _ := f.run(t, nil, "report --report reports --json")
	if !strings.HasPrefix(records, "{") || !strings.Contains(errs, "no such fleet") {
		t.Errorf("expected only records on standard output, got %q and %q", records, errs)
	}
	f.run(t, nil, "apply web --report reports")
	f.says(t, "report --report reports", 0, `^apply \S+, goal switch`)
}
