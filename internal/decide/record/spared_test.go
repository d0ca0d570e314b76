package record_test

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestRollbackByName(t *testing.T) {
	app, system, profile := nodemap.Profile{Name: "app"}, advice.Part{Chosen: 7}, advice.Part{Selector: "db.app", Chosen: 3}
	for _, tt := range []struct {
		name            string
		request         rollback.Request
		system, profile int
		want            []advice.Part
	}{
		{"a commit takes the whole node", rollback.Request{Commit: &rollback.Commit{}}, 7, 3, []advice.Part{{}}},
		{"so does a run", rollback.Request{Undo: map[string]rollback.PastDeploy{}}, 7, 3, []advice.Part{{}}},
		{"the last change had two parts", rollback.Request{}, 7, 3, []advice.Part{system, profile}},
		{"only the system", rollback.Request{}, 7, 0, []advice.Part{system}},
		{"only the profile", rollback.Request{}, 0, 3, []advice.Part{profile}},
	} {
		j := job.New(job.Options{Rollback: &tt.request}, nodemap.Node{Name: "db", Profiles: []nodemap.Profile{app}}, false)
		p := &job.Plan{Job: j, Targets: []job.Target{{Profile: app, Chosen: tt.profile}}}
		p.Destination.Generation = tt.system
		if got := record.RollbackByName(p); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %+v", tt.name, got)
		}
	}
}
