package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestJournalOptions(t *testing.T) {
	for line, want := range map[string]string{
		"-xeu nginx":                          "--unit=nginx --catalog --lines=50",
		"-b-1":                                "--boot=-1 --lines=all",
		"-b2":                                 "--boot=2 --lines=all",
		"-kb -1":                              "--boot=-1 --dmesg --lines=all",
		"-xb":                                 "--boot=0 --catalog --lines=all",
		"-o json-pretty":                      "--output=json-pretty --lines=50",
		"-o cat":                              "--output=cat --lines=50",
		"proxy@10.0.0.1:80.service":           "--unit=proxy@10.0.0.1:80.service --lines=50",
		"app github:acme/fleet":               "--unit=app --lines=50",
		"app flake:fleet":                     "--unit=app --lines=50",
		"-S -1h -U 1970-01-01T01:01:00+01:00": "--since=-1h --until=@60 --lines=all",
	} {
		cmd, err := parse(strings.Fields("logs " + line))
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		options, _ := journalOptions(cmd.Flags(), argumentsOf(cmd, cmd.Flags().Args()).words)
		if got := strings.Join(options, " "); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
	if err := Parse(strings.Fields("logs web --since 2026-01-31 12:00:00 +0100")); err == nil || !strings.Contains(err.Error(), "quotes") {
		t.Errorf("a time without quotes: %v", err)
	}
}

func TestJournalTime(t *testing.T) {
	for text, want := range map[string]string{
		report.When(time.Unix(1234567890, 0)): "@1234567890",
		"1970-01-01 05:31:00 +0530":           "@60",
		"1970-01-01 00:00 -01":                "@3600",
		"1970-01-01 00:01 UTC":                "@60",
		"1970-01-01 01:01 CET":                "@60",
		"1970-01-01T00:01:00.5Z":              "@60",
		"14:30:00Z":                           "14:30:00 UTC",
		"1970-01-01 09:01 JST":                "1970-01-01 09:01 JST",
		"1970-01-01 00:01:00":                 "1970-01-01 00:01:00",
		"yesterday":                           "yesterday",
	} {
		if got := journalTime(text, time.FixedZone("CET", 3600)); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
