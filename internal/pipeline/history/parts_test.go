package history

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

func reread(t *testing.T, r report.Record) report.Record {
	t.Helper()
	var stored bytes.Buffer
	var read report.Record
	if err := report.NewJSON(&stored, false).Handle(r); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(stored.Bytes(), &read); err != nil {
		t.Fatal(err)
	}
	restoreParts(read)
	return read
}

func TestStoredTextsKeepTheirQuotes(t *testing.T) {
	for _, text := range []message.Text{message.Of("ours, ", message.Quoting("in new words", "TOKEN")), message.Of("it failed: our own words")} {
		result := reread(t, report.Record{Result: &report.Result{Reason: text, Notes: message.Notes{text}}}).Result
		late := reread(t, report.Record{LateFailure: &report.LateFailure{Reason: text}}).LateFailure
		note := reread(t, report.Record{WatchNote: &report.WatchNote{Text: text}}).WatchNote
		for _, got := range []message.Text{result.Reason, result.Notes[0], late.Reason, note.Text} {
			if got.Whole() != text.Whole() || got.Public() != text.Public() {
				t.Errorf("got %#v", got)
			}
		}
	}
}

func TestTextsOfEarlierReleases(t *testing.T) {
	nested := message.List{message.Quoting("it says", "TOKEN"), message.Quoting("it says", "TOKEN and more")}
	for _, tt := range []struct {
		whole  string
		known  message.List
		public string
	}{
		{"app.service failed: TOKEN\n  | TOKEN\nours", nil, "app.service failed (see the log)\nours"},
		{"it ended with exit code 2: TOKEN", nil, "it ended with exit code 2 (see the log)"},
		{"units have failed: a.service, b.mount", nil, "units have failed: a.service, b.mount"},
		{"it says: TOKEN and more", nested, "it says (see the log)"},
	} {
		old := report.Record{Result: &report.Result{Reason: OfEarlierRelease(tt.whole, tt.known), Messages: tt.known}}
		for _, got := range []message.Text{old.Result.Reason, reread(t, old).Result.Reason} {
			if got.Whole() != tt.whole || got.Public() != tt.public {
				t.Errorf("%q: got %q and %q, want %q", tt.whole, got.Whole(), got.Public(), tt.public)
			}
		}
	}
}
