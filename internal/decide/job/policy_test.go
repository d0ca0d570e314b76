package job_test

import (
	"reflect"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestWhatEachKindOfJobMayDo(t *testing.T) {
	policy := func(o job.Options, node nodemap.Node) job.Policy { return job.New(o, node, false).Policy }
	deploy := policy(job.Options{}, nodemap.Node{})
	ofRollback := job.Policy{ReadsHistory: true, IsUrgent: true, RestoresSecrets: true, StepsFollowBootEntry: true}

	// A permission that is added has to be given to one of the two.
	for field, value := range reflect.ValueOf(deploy).Fields() {
		if value.Bool() == reflect.ValueOf(ofRollback).FieldByName(field.Name).Bool() {
			t.Errorf("%s is %t for both a deploy and a rollback", field.Name, value.Bool())
		}
	}
	unfrozen := deploy
	unfrozen.ObeysFreeze = false
	ofSecrets := unfrozen
	ofSecrets.BringsSystem = false
	for name, tt := range map[string]struct{ got, want job.Policy }{
		"a rollback":              {policy(job.Options{Rollback: &rollback.Request{}}, nodemap.Node{}), ofRollback},
		"a test":                  {policy(job.Options{Goal: job.GoalTest}, nodemap.Node{}), deploy},
		"a copy":                  {policy(job.Options{Goal: job.GoalPush}, nodemap.Node{}), unfrozen},
		"a test of only profiles": {policy(job.Options{Goal: job.GoalTest}, nodemap.Node{NoSystem: true}), unfrozen},
		"a visit":                 {policy(job.Options{Goal: job.GoalVisit}, nodemap.Node{}), unfrozen},
		"secrets alone":           {policy(job.Options{Goal: job.GoalSecrets}, nodemap.Node{}), ofSecrets},
	} {
		if tt.got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, tt.got, tt.want)
		}
	}
}

func TestWhatAFreezeIsToldToBeDue(t *testing.T) {
	staleService := func(w *world) {
		w.node.Deploy.RestartStale = nil
		w.Host.Stale = host.Stale{{Unit: "app.service", Kind: host.SecretInput, Path: "/run/secrets/db"}}
	}
	isRefused := all(is(verdict.Refused), because(cause.Frozen))
	situations{
		"a new system":    {isRefused},
		"nothing":         {upToDate, is(verdict.Unchanged), says("frozen")},
		"a new secret":    {upToDate, newPassword, isRefused},
		"a stale service": {upToDate, staleService, isRefused},
		"the boot loader": {upToDate, installLoader, isRefused},
		"a rollback":      {rollsBack, goesOn},
		"a nested deploy": {nested, goesOn},
	}.run(t, func(w *world) { w.Host.Freeze = &host.Freeze{} })
}
