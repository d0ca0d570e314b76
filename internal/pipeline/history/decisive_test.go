package history

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestAGoodProfileHidesNoOtherFailure(t *testing.T) {
	// The oldest deploy comes first: + is a good one and - a failed one, with the profiles that it has selected.
	for deploys, good := range map[string]bool{
		"- +home": false, "- +home +": true, "-home +home": true, "-home,app +home": false, "-home,app +home +app": true,
		"-home +": true, "+ -home +app": false, "+home": true,
	} {
		var results []report.Result
		for i, word := range strings.Fields(deploys) {
			class := map[byte]verdict.Class{'+': verdict.Good, '-': verdict.Failed}[word[0]]
			results = append(results, report.Result{Time: time.Unix(int64(i), 0), Class: class, Only: strings.FieldsFunc(word[1:], func(r rune) bool { return r == ',' })})
		}
		if got := decisive(results).Class == verdict.Good; got != good {
			t.Errorf("%s: good is %v", deploys, got)
		}
	}
}
