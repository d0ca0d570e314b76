package screen_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/plan"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/screentest"
	"github.com/google/go-cmp/cmp"
)

// Each testdata/*.json is a recorded run. The files .out and .err beside it have what a person
// sees of it on standard output and standard error.
func TestTextOfRecordedRuns(t *testing.T) {
	runs, err := filepath.Glob("testdata/*.json")
	if err != nil || len(runs) == 0 {
		t.Fatalf("no recorded runs: %v", err)
	}
	for _, run := range runs {
		t.Run(filepath.Base(run), func(t *testing.T) {
			recorded, err := os.ReadFile(run)
			if err != nil {
				t.Fatal(err)
			}
			var out, errs, again, without bytes.Buffer
			text := &screen.Text{Out: &out, Err: &errs, Plans: plan.Form{}}
			full, meaning := report.NewJSON(&again, false), report.NewJSON(&without, true)
			for line := range strings.Lines(string(recorded)) {
				var r report.Record
				decoder := json.NewDecoder(strings.NewReader(line))
				decoder.DisallowUnknownFields()
				if err := decoder.Decode(&r); err != nil {
					t.Fatalf("%s: %v", line, err)
				}
				for _, h := range []report.Handler{text, full, meaning} {
					if err := h.Handle(r); err != nil {
						t.Fatal(err)
					}
				}
			}
			base := strings.TrimSuffix(run, ".json")
			screentest.Golden(t, base+".out", out.Bytes())
			screentest.Golden(t, base+".err", errs.Bytes())
			if diff := cmp.Diff(string(recorded), again.String()); diff != "" {
				t.Errorf("JSON does not round-trip (-recorded +again):\n%s", diff)
			}
			// The results are the same without progress records.
			var bare bytes.Buffer
			replay := &screen.Text{Out: &bare, Err: &bytes.Buffer{}, Plans: plan.Form{}}
			for line := range strings.Lines(without.String()) {
				var r report.Record
				if err := json.Unmarshal([]byte(line), &r); err != nil {
					t.Fatal(err)
				}
				if r.Progress != nil {
					t.Errorf("a progress record in the stream without: %s", line)
				}
				_ = replay.Handle(r)
			}
			if diff := cmp.Diff(out.String(), bare.String()); diff != "" {
				t.Errorf("results without progress differ (-with +without):\n%s", diff)
			}
			if bytes.ContainsRune(append(out.Bytes(), errs.Bytes()...), '\x1b') {
				t.Error("an escape sequence of a host reached the output")
			}
		})
	}
}
