package report

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestPrintable(t *testing.T) {
	for _, tt := range []struct{ in, want string }{
		{"plain → text", "plain → text"},
		{"tab\tand\nline", "tab\tand\\nline"},
		{"\x1b[31mred\x1b[0m", `\x1b[31mred\x1b[0m`},
		{"over\rwritten", `over\rwritten`},
		{"bell\a", `bell\a`},
		{"csi \u009b1A", `csi \u009b1A`},
		{"turned \u202e around", `turned \u202e around`},
		{"one\u2028line\u2029", `one\u2028line\u2029`},
		{"bad \xff byte", "bad � byte"},
	} {
		if got := Printable(tt.in); got != tt.want {
			t.Errorf("Printable(%q) = %q, want %q", tt.in, got, tt.want)
		}
	}
}

func FuzzPrintable(f *testing.F) {
	f.Add("\x1b]0;title\a")
	f.Fuzz(func(t *testing.T, s string) {
		if got := Printable(s); strings.ContainsFunc(got, hidden) {
			t.Errorf("Printable(%q) = %q has hidden characters", s, got)
		}
	})
}

func TestLines(t *testing.T) {
	var got []string
	l := &Lines{Line: func(s string) { got = append(got, s) }}
	for _, piece := range []string{"a\nb", "c\r\n", "\n", strings.Repeat("x", maxLine+1), "end"} {
		if n, err := l.Write([]byte(piece)); n != len(piece) || err != nil {
			t.Fatalf("Write = %d, %v", n, err)
		}
	}
	l.Flush()
	l.Flush()
	if diff := cmp.Diff([]string{"a", "bc", "", strings.Repeat("x", maxLine) + "…", "…xend"}, got); diff != "" {
		t.Errorf("lines (-want +got):\n%s", diff)
	}
}
