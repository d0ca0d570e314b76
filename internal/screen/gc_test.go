package screen

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestGCSaysThatBootIsStillFull(t *testing.T) {
	for available, want := range map[int64]bool{0: true, 200 << 20: false} {
		all := []report.Collected{{Node: "web", Freed: &report.Freed{}, BootAvailable: &available}}
		if text := collectedText(all, report.Summary{}, Layout{}); strings.Contains(text, "/boot still has no room") != want {
			t.Errorf("with %d bytes free:\n%s", available, text)
		}
	}
}
