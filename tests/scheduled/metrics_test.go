package scheduled

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func metrics() string {
	const forged = "a\"} 1\nforged{x=\"\\\xff"
	web := report.Status{Node: "web", Wanted: "new", Drift: []string{"runs another system"}}
	web.Running = "old"
	web.Label = forged
	web.Freeze = &host.Freeze{Reason: forged}
	web.FailedUnits = []string{`srv-a\x2db.mount`, forged}
	web.Origins = []host.Origin{{System: "old", Deployed: &host.Stamp{Time: time.Unix(500, 0), Revision: &host.Revision{Commit: strings.Repeat("a", 40)}}}}
	web.Find(report.Broken, "")
	web.Find(report.Outdated, "")
	web.Find(report.AwaitsReboot, "")
	return screen.Metrics([]report.Status{
		web,
		{Node: "uncompared", Condition: report.Fine},
		{Node: "down", Verdict: verdict.Unreachable},
		{Node: "typo", Verdict: verdict.EvalFailed},
	}, time.Unix(900, 0))
}

func TestMetrics(t *testing.T) {
	got := metrics()
	for sample, want := range map[string]bool{
		`state{node="web",state="broken"} 1`:   true,
		`outdated{node="web"} 1`:               true,
		`reboot_required{node="web"} 1`:        true,
		`frozen{node="web"} 1`:                 true,
		`frozen{node="uncompared"} 0`:          true,
		`frozen{node="down"}`:                  false,
		`failed_units{node="web"} 2`:           true,
		`unit="srv-a\\x2db.mount"} 1`:          true,
		`timestamp_seconds{node="web"} 500`:    true,
		`revision="` + strings.Repeat("a", 40): true,
		`up{node="down"} 0`:                    true,
		`status_timestamp_seconds 900`:         true,
		`failed_units{node="down"}`:            false,
		`up{node="typo"}`:                      false,
		`outdated{node="uncompared"}`:          false,
		"\nforged":                             false,
	} {
		if strings.Contains(got, sample) != want {
			t.Errorf("has %q: %v\n%s", sample, !want, got)
		}
	}
}

func TestRulesAndGuideNameRealMetrics(t *testing.T) {
	for _, file := range []string{"../../examples/scheduled/alerts.yml", "../../docs/scheduled.md"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`deploy_ssh_\w+`).FindAllString(string(text), -1) {
			if !strings.Contains(metrics(), "# TYPE "+name+" ") {
				t.Errorf("%s: there is no metric %s", file, name)
			}
		}
	}
}

func TestPromtool(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is missing; .ci/run shows how to get it without starting a server")
	}
	for _, args := range []string{"check metrics", "test rules testdata/alerts.yml"} {
		cmd := exec.CommandContext(t.Context(), "promtool", strings.Fields(args)...)
		cmd.Stdin = strings.NewReader(metrics())
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", args, err, out)
		}
	}
}
