package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input/inputtest"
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
		if plan, err := readPlan(Process{}, path, now); err != nil || plan.Nodes[0].Name != "web" {
			t.Errorf("%s: %v", form, err)
		}
	}
	if err := os.Truncate(path, input.Plan.Bytes+1); err != nil {
		t.Fatal(err)
	}
	if _, err := readPlan(Process{}, path, now); err == nil || !strings.Contains(err.Error(), "it has 268435457 bytes, but the limit for a plan is 256 MiB") {
		t.Errorf("past the limit: %v", err)
	}
}

func TestVariableFromWindows(t *testing.T) {
	path, err := (&mapFlags{}).readableConfig(Process{Env: []string{"DEPLOY_SSH_CONFIG=" + os.DevNull + "\r"}})
	if err != nil || path != os.DevNull {
		t.Errorf("got %q, %v", path, err)
	}
}
