package pipeline

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input/inputtest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

func TestPlanAsPeopleSaveIt(t *testing.T) {
	now, path := time.Now(), filepath.Join(t.TempDir(), "plan")
	text, err := planfile.Encode(planfile.Plan{Created: now, Nodes: []planfile.Node{{Node: nodemap.Node{Name: "web"}, Planned: report.Planned{Node: "web"}}}})
	if err != nil {
		t.Fatal(err)
	}
	for form, saved := range inputtest.Files(string(text)) {
		if err := os.WriteFile(path, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		if plan, err := ReadPlan(Deployer{}, path, now); err != nil || plan.Nodes[0].Name != "web" {
			t.Errorf("%s: %v", form, err)
		}
	}
	if err := os.Truncate(path, input.Plan.Bytes+1); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadPlan(Deployer{}, path, now); err == nil || !strings.Contains(err.Error(), "it has 268435457 bytes, but the limit for a plan is 256 MiB") {
		t.Errorf("past the limit: %v", err)
	}
}

// A plan file keeps why a node did not evaluate.
func TestPlanFileHasNoPassword(t *testing.T) {
	p := &Pipeline{Loaded: Loaded{Nodes: []nodemap.Node{{Name: "web"}}}, source: &job.Source{}}
	plan, err := p.ToFile([]report.Planned{{Reason: message.Of("error: unable to download 'https://me:t0ps@git.example'")}})
	if err != nil {
		t.Fatal(err)
	}
	if got := plan.Nodes[0].Planned.Reason; got.Whole() != "error: unable to download 'https://xxxxx@git.example'" {
		t.Errorf("got %s", got.Whole())
	}
}

// A secret's values can be parts of names. An apply would call a plan with other names stale.
func TestPlanKeepsTheNamesOfTheMap(t *testing.T) {
	own := []redact.Secret{redact.New(`{"database":"shop-prod"}`)}
	h := Redactor{given: map[string][]redact.Secret{"web": own}}
	h.Add(own, []nodemap.Node{{Name: "web", Before: []nodemap.Step{{Name: "dump shop-prod"}}, Secrets: map[string]nodemap.Secret{"shop-prod.json": {}}}})
	h.Add([]redact.Secret{redact.New("a password for sudo")}, []nodemap.Node{{Name: "web"}})
	got := h.planned(report.Planned{
		Node: "web", BuildHost: "shop-prod-builder", Reason: message.Of("no shop-prod"), Steps: []steps.Planned{{Name: "dump shop-prod"}},
		Secrets: []report.PlannedSecret{{Secret: host.Secret{Name: "shop-prod.json"}}},
	})
	if got.Steps[0].Name != "dump shop-prod" || got.Secrets[0].Name != "shop-prod.json" || got.BuildHost != "shop-prod-builder" || got.Reason.Whole() != "no xxxxx" {
		t.Errorf("the plan has %+v", got)
	}
}

func TestAdviceNamesThePlansCommit(t *testing.T) {
	commit := strings.Repeat("0123456789", 4)
	for want, planned := range map[string]*host.Revision{
		"check out the plan's commit, 012345678901, or plan again":                                    {Commit: commit},
		"plan again, because the plan was made from the commit 012345678901 with uncommitted changes": {Commit: commit, Dirty: true},
		"restore the flake that was planned, or plan again":                                           nil,
	} {
		if got := checkoutAdvice(planned); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}
