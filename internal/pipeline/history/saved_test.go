package history

import (
	"os"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/input/inputtest"
)

func TestReportSavedByAnEditor(t *testing.T) {
	dir := t.TempDir()
	clean := `{"report":1}
{"result":{"node":"web1","verdict":"switched"}}
{"summary":{"exitCode":0}}
`
	for form, text := range inputtest.Files(clean) {
		if err := os.WriteFile(dir+"/run-20260131T120000.000Z-1.jsonl", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Run(form, func(t *testing.T) {
			if run := load(t, dir); len(run.Results) != 1 || run.Summary == nil {
				t.Errorf("%d results and the summary %v", len(run.Results), run.Summary)
			}
		})
	}
}
