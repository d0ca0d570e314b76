package screen

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/timeline"
)

func TestHistoryShowsWhenAChangeLastReachedAHost(t *testing.T) {
	began := time.Date(2027, 1, 4, 9, 2, 0, 0, time.UTC)
	for later, want := range map[time.Duration]string{time.Second: "db, web\n\n", 96 * time.Hour: "last on 2027-01-08 09:02"} {
		hosts := []timeline.Outcome{{Node: "db", Result: "switched", Time: began.Add(later)}, {Node: "web", Result: "switched", Time: began}}
		history := report.FleetHistory{Changes: []timeline.Change{{Time: began, Kind: timeline.OtherTool, Hosts: hosts}}}
		if got := historyText(history, report.Summary{}, Layout{Width: 80}); !strings.Contains(got, want) || !strings.Contains(got, "\n2027-01-04 09:02") {
			t.Errorf("%v later:\n%s", later, got)
		}
	}
}
