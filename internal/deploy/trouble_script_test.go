package deploy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func troubleScript(inputs shell.Vars) string {
	vars := shell.Vars{"failed": "", "crashing": "", "old": "/nix/store/old", "new": "/nix/store/new", "deployed": 1000, "log": ""}
	for name, value := range inputs {
		vars[name] = value
	}
	return hostScripts.Program("trouble.sh", vars).String()
}

func TestCrashLoops(t *testing.T) {
	for _, tt := range []struct {
		name string
		// starts has the first start and then each restart, in seconds. The deploy was at 1000.
		starts    []int
		now       int
		unchanged bool
		want      string
	}{
		{"since the deploy", []int{1002, 1009, 1016, 1023}, 1025, false, "looping never-steady"},
		{"the deploy has not changed it", []int{1002, 1009, 1016, 1023}, 1025, true, "looping"},
		{"it ran well at first", []int{1002, 1100, 1107, 1114}, 1116, false, "looping"},
		{"it crashed before the deploy", []int{980, 990, 1002, 1009, 1016, 1023}, 1025, false, "looping crashed-before"},
		{"the journal has lost its first run", []int{5002, 5009, 5016, 5023}, 5025, false, "looping"},
		{"two retries", []int{1002, 1003, 1004}, 1006, false, "looping"},
		{"a slow loop", []int{1002, 1202, 1402, 1602}, 1790, false, "looping never-steady"},
		{"it stays up now", []int{1002, 1009, 1016}, 1050, false, "recovered"},
		{"one crash just now", []int{1002, 2000}, 2005, false, ""},
		{"it has not outlived its first run", []int{1002, 1062}, 1100, false, ""},
		{"now it has", []int{1002, 1062}, 1200, false, "recovered"},
		{"one crash now, and one long ago", []int{1002, 2000, 9000}, 9020, false, "recovered"},
		{"no restart", []int{1002}, 2000, false, ""},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			var journal string
			for i, at := range slices.Backward(tt.starts) {
				entry := fmt.Sprintf("__REALTIME_TIMESTAMP=%d000000\nUNIT=a.service\nMESSAGE_ID=", at)
				journal += entry + "39f5\n\n"
				if i > 0 {
					journal += entry + "5eb0\n\n" + entry + "d9b3\n\n"
				}
			}
			h.Write("/nix/store/new/etc/systemd/system/a.service", "new")
			if tt.unchanged {
				h.Write("/nix/store/old/etc/systemd/system/a.service", "new")
			}
			h.Answer("journalctl", "* --reverse * _PID=1 UNIT=a.service", scripttest.Print(journal))
			h.StandIn("date", fmt.Sprint("echo ", tt.now))
			h.Answer("systemctl", "--timestamp=unix -P StateChangeTimestamp show -- a.service", "echo @5")
			got, hasTime := strings.CutPrefix(h.Output(troubleScript(shell.Vars{"crashing": "a.service"})), "failed-at a.service @5\n")
			if !hasTime {
				t.Errorf("the time of the last crash is missing: %q", got)
			}
			if got = strings.TrimSpace(strings.ReplaceAll(got, " a.service\n", " ")); got != tt.want {
				t.Errorf("expected %q, got %q", tt.want, got)
			}
		})
	}
}

func TestWhichUnitsAreDownWithAFailedOne(t *testing.T) {
	entry := func(milliseconds int, fields string) string {
		return fmt.Sprintf("__MONOTONIC_TIMESTAMP=%d000\n%s\n\n", milliseconds, strings.ReplaceAll(fields, " ", "\n"))
	}
	crash := entry(5000, "UNIT=db.service PRIORITY=5")
	stop := func(at int) string {
		return entry(at, "UNIT=app.service JOB_TYPE=stop") + entry(at+3000, "UNIT=app.service JOB_TYPE=stop JOB_RESULT=done")
	}
	noStart := entry(6000, "UNIT=app.service JOB_TYPE=start JOB_RESULT=dependency")
	for _, tt := range []struct {
		name, journal, boundBy, state string
		want                          bool
	}{
		{"systemd has stopped it", crash + stop(5010), "app.service", "inactive", true},
		{"it could not start", stop(1000) + crash + noStart, "", "inactive", true},
		{"somebody stopped it before", stop(1000) + crash, "app.service", "inactive", false},
		{"somebody stopped it later", crash + stop(9000), "app.service", "inactive", false},
		{"or at once", crash + stop(5010), "", "inactive", false},
		{"or after it had started again", crash + noStart + stop(9000), "", "inactive", false},
		{"it runs", crash + noStart, "", "active", false},
		{"a timer starts it", crash + noStart, "", "inactive\napp.timer", false},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Answer("journalctl", "* --reverse *", ":", "* UNIT=db.service UNIT=app.service", scripttest.Print(tt.journal))
			h.Answer("systemctl", "--timestamp=unix -P StateChangeTimestamp show -- db.service", "echo @5", "-P RequiredBy,BoundBy * db.service", "echo app.service", "-P RequiredBy,BoundBy *", ":",
				"-P BoundBy *", scripttest.Print(tt.boundBy), "-P ActiveState,TriggeredBy *", scripttest.Print(tt.state))
			if got := h.Output(troubleScript(shell.Vars{"failed": "db.service"})); (got == "failed-at db.service @5\nfollows app.service\n") != tt.want {
				t.Errorf("got %q", got)
			}
		})
	}
}

func TestTheLogEndsAtAFailedSnippet(t *testing.T) {
	scripttest.Each(t, "log", func(t *testing.T, h *scripttest.Host) {
		h.Write("/run/test.log", "age: error\nActivation script snippet 'agenix' failed (1)\nreloading\n")
		if got := h.Output(troubleScript(shell.Vars{"log": "/run/test.log"})); got != "log age: error\n" {
			t.Errorf("got %q", got)
		}
	})
}
