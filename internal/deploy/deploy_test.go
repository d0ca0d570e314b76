package deploy

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

const newSystem = "/nix/store/00000000000000000000000000000001-new"

func TestHoldScript(t *testing.T) {
	vars := shell.Vars{"hold_id": "a", "hold_who": "{}", "hold_after": "b 0.", "hold_lease": 45, "hold_reboot": 600, "hold_ends": true}
	tooltest.CheckScript(t, "hold", hostScripts.Program("hold.sh", vars).Call("hold").Call("renew_hold", "5").String())
}

func TestNextGeneration(t *testing.T) {
	for _, tt := range []struct {
		name            string
		profile         string
		present, newest int
		newestSystem    string
		want            int
	}{
		{"a new system", "/old", 7, 7, "/old", 8},
		{"after a rollback", "/old", 5, 7, "/other", 8},
		{"the profile leads there", newSystem, 7, 7, newSystem, 7},
		{"the newest generation is it", "/old", 5, 7, newSystem, 7},
		{"the first one", "", 0, 0, "", 1},
	} {
		h := host.Host{}
		h.Profile, h.Generation = tt.profile, tt.present
		got := nextGeneration(h, closure.Survey{Newest: tt.newest, NewestSystem: tt.newestSystem}, newSystem)
		if got != tt.want {
			t.Errorf("%s: %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestSubstitutePerNode(t *testing.T) {
	yes, no := new(true), new(false)
	for i, tt := range []struct {
		node, flag *bool
		want       bool
	}{{nil, nil, true}, {no, nil, false}, {no, yes, true}, {yes, no, false}} {
		p := job.Begin(job.New(job.Options{Deploy: nodemap.Deploy{Substitute: tt.flag}}, nodemap.Node{Deploy: nodemap.Deploy{Substitute: tt.node}}, false))
		if got := !(&supply{tools: &Tools{}}).copier(p).NoSubstitute; got != tt.want {
			t.Errorf("row %d: substitutes is %v", i, got)
		}
	}
}
