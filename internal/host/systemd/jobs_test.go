package systemd

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestParseLine(t *testing.T) {
	got := ParseLine("a.service", "stray Job= WantedBy=x WantedBy=b.target c.target RestartUSec=1min 5s")
	expected := Unit{"Id": "a.service", "Job": "", "WantedBy": "b.target c.target", "RestartUSec": "1min 5s"}
	if diff := cmp.Diff(expected, got); diff != "" {
		t.Error(diff)
	}
}

func TestSpans(t *testing.T) {
	const day = 24 * time.Hour
	for text, expected := range map[string]time.Duration{
		"0":                     0,
		"250us":                 250 * time.Microsecond,
		"1min 500.5ms":          time.Minute + 500500*time.Microsecond,
		"1w 2d 3h 4min 5.0001s": 9*day + 3*time.Hour + 4*time.Minute + 5000100*time.Microsecond,
		"1y 1month":             365*day + 6*time.Hour + 30*day + 630*time.Minute,
	} {
		if got, ok := (Unit{"T": text}).Span("T"); !ok || got != expected {
			t.Errorf("%q: got %v, %v; expected %v", text, got, ok, expected)
		}
	}
	for _, text := range []string{"", "infinity", "min", "1min x"} {
		if got, ok := (Unit{"T": text}).Span("T"); ok {
			t.Errorf("%q was read as %v", text, got)
		}
	}
}
