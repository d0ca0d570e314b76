package screen

import (
	"bytes"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/google/go-cmp/cmp"
)

// JSON keeps invalid UTF-8, and the text shows it without harm to the terminal.
func TestOutput(t *testing.T) {
	var out, errs bytes.Buffer
	text := &Text{Out: &out, Err: &errs}
	for _, o := range []report.Output{
		report.NewOutput("web1", report.Stdout, []byte("plain\r"), false),
		report.NewOutput("web1", report.Stdout, []byte("\x1b[31mred"), true),
		report.NewOutput("web1", report.Stderr, []byte("bad \xff"), false),
	} {
		if err := text.Handle(report.Record{Output: &o}); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff("web1 | plain\nweb1 | \\x1b[31mred\n", out.String()); diff != "" {
		t.Errorf("standard output (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff("web1 | bad �\n", errs.String()); diff != "" {
		t.Errorf("standard error (-want +got):\n%s", diff)
	}
	if o := report.NewOutput("web1", report.Stdout, []byte("bad \xff"), false); o.Text != "" || string(o.Bytes) != "bad \xff" {
		t.Errorf("as a record: %+v", o)
	}
}
