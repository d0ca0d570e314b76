package pipeline

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
)

func TestWatchOfTheMap(t *testing.T) {
	given := []string{"watch"}
	for name, tt := range map[string]struct {
		request Request
		want    time.Duration
	}{
		"apply":               {Request{Verb: Apply}, time.Hour},
		"apply --watch 0":     {Request{Verb: Apply, Pace: Pace{Given: given}}, 0},
		"rollback":            {Request{Verb: Rollback}, 0},
		"rollback --watch 1m": {Request{Verb: Rollback, Pace: Pace{Policy: rollout.Policy{Watch: time.Minute}, Given: given}}, time.Minute},
	} {
		got, err := tt.request.RolloutOver(nodemap.Rollout{Watch: nodemap.Duration(time.Hour)})
		if err != nil || got.Watch != tt.want {
			t.Errorf("%s: got %v, %v; want %v", name, got.Watch, err, tt.want)
		}
	}
}

func TestReplicasTakeTurnsInARollbackDespiteLockstep(t *testing.T) {
	limit := rollout.Budget{"db": {Given: true, Value: 1}}
	asked := Pace{Policy: rollout.Policy{Strategy: rollout.Lockstep}, Given: []string{"strategy"}}
	for name, tt := range map[string]struct {
		request Request
		inMap   rollout.Budget
		want    rollout.Strategy
	}{
		"a limit in the map":  {Request{Verb: Rollback}, limit, rollout.Parallel},
		"a limit by flag":     {Request{Verb: Rollback, Pace: Pace{MaxUnavailable: limit}}, nil, rollout.Parallel},
		"no limit":            {Request{Verb: Rollback}, nil, rollout.Lockstep},
		"--strategy lockstep": {Request{Verb: Rollback, Pace: asked}, limit, rollout.Lockstep},
		"apply":               {Request{Verb: Apply}, limit, rollout.Lockstep},
	} {
		got, err := tt.request.RolloutOver(nodemap.Rollout{Strategy: rollout.Lockstep, MaxUnavailable: tt.inMap})
		if err != nil || got.Chosen() != tt.want {
			t.Errorf("%s: got %v, %v; want %v", name, got.Chosen(), err, tt.want)
		}
	}
}
