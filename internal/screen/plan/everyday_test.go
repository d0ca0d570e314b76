package plan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
)

// oneEdit is the plan of a host on which one line changes, and which the same user has deployed last.
func oneEdit(name string, workers int) report.Planned {
	n := switching(name, edited("/etc/app.conf", "workers = 4\n", fmt.Sprintf("workers = %d\n", workers)))
	n.By = host.Deployer{User: "ann", Machine: "laptop"}
	n.Now = &report.PlannedHost{}
	n.Now.Systems = host.Systems{Running: "/nix/store/old", Generation: 4}
	n.Now.Origins = []host.Origin{{System: n.Now.Running, Deployed: &host.Stamp{Deployer: n.By}}}
	n.NextGeneration = 5
	n.Files.Rebuilt = 1
	n.Copy = &report.ToCopy{Paths: 9, Missing: 2, NarBytes: 26900}
	n.Space = &report.Space{StoreFree: 20e9, StoreNeeds: 26900, BootFree: -1}
	n.Predicted = &units.Prediction{}
	return n
}

func onTerminal(f Form, all ...report.Planned) string {
	return f.Show(all, report.Summary{}, screen.Layout{Width: 80}, false)
}

func TestOneHostStartsWithItsChange(t *testing.T) {
	const want = `web (root@web.example.org): generation 4 → 5, 26.9 kB to send
  file        /etc/app.conf +1 −1
    @@ line 1
    -workers = 4
    +workers = 8
  units       none would stop, start or restart

Plan: 1 host to update.
`
	if diff := cmp.Diff(want, onTerminal(Form{}, oneEdit("web", 8))); diff != "" {
		t.Error(diff)
	}
	verbose := onTerminal(Form{All: true}, oneEdit("web", 8))
	for _, want := range []string{"ann@laptop", "20.0 GB free", "2 of 9 paths", "only references"} {
		if !strings.Contains(verbose, want) {
			t.Errorf("-v lacks %q:\n%s", want, verbose)
		}
	}
}

func TestOriginAndSpaceAppearWhenTheyMatter(t *testing.T) {
	bob := &host.Stamp{Deployer: host.Deployer{User: "bob"}}
	for want, change := range map[string]func(*report.Planned){
		"deployed by bob": func(n *report.Planned) { n.Now.Origins[0].Deployed = bob },
		"rollback by bob": func(n *report.Planned) { n.Now.Origins[0].RolledBack = bob },
		"another tool":    func(n *report.Planned) { n.Now.Origins[0].Foreign = &time.Time{} },
		"40.0 kB free":    func(n *report.Planned) { n.Space.StoreFree = 40e3 },
		"/boot has":       func(n *report.Planned) { n.Space = &report.Space{BootFree: 50e6, BootNeeds: 40e6} },
	} {
		n := oneEdit("web", 8)
		change(&n)
		if text := onTerminal(Form{}, n); !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("want %q:\n%s", want, text)
		}
	}
}

func TestTheQuestionShowsTheDiffsThatFit(t *testing.T) {
	long := oneEdit("web", 8)
	long.Files.Changed = append(long.Files.Changed, edited("/etc/long", "", strings.Repeat("line\n", 300)))
	three := []report.Planned{oneEdit("web1", 5), oneEdit("web2", 6), oneEdit("web3", 7)}
	six := []report.Planned{three[0], three[1], three[2], oneEdit("a", 1), oneEdit("b", 2), oneEdit("c", 3)}
	for _, tt := range []struct {
		all         []report.Planned
		rows, diffs int
	}{{six, 60, 6}, {three, 24, 3}, {[]report.Planned{long}, 24, 1}} {
		form := Form{Prompt: true, Rows: tt.rows}
		text := onTerminal(form, tt.all...)
		if strings.Count(text, "+workers") != tt.diffs || screen.Height(text, 80) > form.promptRows() {
			t.Errorf("want %d diffs in %d rows:\n%s", tt.diffs, tt.rows, text)
		}
	}
}

func TestADangerReplacesItsAlert(t *testing.T) {
	all := []report.Planned{oneEdit("web1", 8), oneEdit("web2", 8)}
	for _, n := range all {
		n.Files.Disrupted = []files.Disruption{
			{Unit: "firewall.service", Role: files.Network, Action: files.Reload},
			{Unit: "sshd.service", Role: files.SSHD, Action: files.Restart},
		}
	}
	all[1].Dangers = []danger.Danger{{Name: "firewall", Text: "port 22 closes"}}
	text := onTerminal(Form{}, all...)
	for _, want := range []string{"! web1: would reload the firewall", "! web1, web2: would restart sshd", "web1  switch  ", "web2  switch, DANGER"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q:\n%s", want, text)
		}
	}
}
