package screen

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestLongTextsOfAHost(t *testing.T) {
	tooltest.Slow(t)
	if testing.Short() {
		t.Skip("its texts take seconds")
	}
	long := "first " + strings.Repeat("(git x ", 150_000) + "last"
	r := report.Result{Reason: message.Of(long), Notes: message.Each(append(slices.Repeat([]string{long}, 150), "ours")...), From: &host.Systems{Running: long}}
	Shorten(report.Record{Result: &r})
	text, err := json.Marshal(r)
	if err != nil || len(text) > 1<<20 || !strings.HasPrefix(r.Reason.Whole(), "first") || !strings.HasSuffix(r.Reason.Whole(), "last") || r.Notes[len(r.Notes)-1].Whole() != "ours" {
		t.Errorf("a record of %d bytes (%v)", len(text), err)
	}
	// A search for the end of each bracket takes longer than any test may.
	if !strings.HasSuffix(Wrap(long, 80), "last\n") {
		t.Error("the text has lost its end")
	}
	// So does a copy of the line for each of its words, where no terminal breaks it.
	words := strings.Repeat("a ", 2_000_000)
	if got := Flow("", words, "", 0); len(got) != len(words) {
		t.Errorf("a line of %d bytes became %d", len(words), len(got))
	}
	object := map[string]any{}
	for i := range 10_000 {
		object[fmt.Sprint(i)] = i
	}
	if names, _ := factFields((report.Fact{Value: object})); len(names) > 1000 {
		t.Errorf("a fact shows %d fields", len(names))
	}
}
