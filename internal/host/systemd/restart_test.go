package systemd

import "testing"

func TestForbidsRestart(t *testing.T) {
	for line, want := range map[string]bool{
		"":                              false,
		"X-RestartIfChanged=false":      true,
		"X-RestartIfChanged=true":       false,
		"X-RestartIfChanged=false true": true,
		"X-OnlyManualStart=true":        true,
		"RefuseManualStart=yes":         true,
		"RefuseManualStop=true":         true,
		"RefuseManualStop=false":        false,
		"X-ReloadIfChanged=true":        false,
	} {
		if got := ForbidsRestart(ParseLine("a.service", line)); got != want {
			t.Errorf("%q: got %t, want %t", line, got, want)
		}
	}
}
