package pipeline

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
)

func TestUsesAreNamedWhenTheyAreNews(t *testing.T) {
	home := Deployer{Env: []string{"HOME=" + t.TempDir()}}
	token, command := report.Use{Kind: "reads", Place: "secret token"}, report.Use{Kind: "runs", Place: "secret token"}
	for i, tt := range []struct {
		d       Deployer
		mapSum  string
		uses    []report.Use
		verbose bool
		want    string
	}{
		{home, "a", []report.Use{token}, false, "the map can read files on this machine: secret token"},
		{home, "a", []report.Use{token}, false, ""},
		{home, "a", []report.Use{token}, true, "the map can read files on this machine: secret token"},
		{home, "a", []report.Use{command}, false, "the map can run commands on this machine: secret token"},
		{home, "a", []report.Use{command, {Kind: "writes", Place: "step dump"}}, false, "the map can write files on this machine: step dump"},
		{home, "b", []report.Use{token}, false, "the map can read files on this machine: secret token"},
		{Deployer{Env: []string{}}, "a", []report.Use{token}, false, "the map can read files on this machine: secret token"},
	} {
		var said strings.Builder
		markKnownUses(tt.d, tt.mapSum, tt.uses)
		err := (&screen.Text{Err: &said, Verbose: tt.verbose}).Handle(report.Record{Reach: &report.Reach{Uses: tt.uses}})
		if got, _, _ := strings.Cut(strings.TrimPrefix(said.String(), "deploy-ssh: "), "\n"); err != nil || got != tt.want {
			t.Errorf("run %d: %q (%v), want %q", i+1, got, err, tt.want)
		}
	}
}
