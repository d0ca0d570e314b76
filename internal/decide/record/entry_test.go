package record_test

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestWhatIsLearnedBeforeTheActivation(t *testing.T) {
	arm, renamed := host.System{Platform: "aarch64-linux"}, host.System{HostName: "shop"}
	answers := func(w *world) { w.add(record.Probed{Host: new(w.now), At: time.Unix(1, 0)}, record.Admitted{}) }
	situations{
		"an ARM system was built first":     {then(record.Connected{System: arm}), next(job.Connect), answers, is(verdict.Refused)},
		"it was built after the probe":      {probe, then(record.Inspected{System: arm}, record.Admitted{}), is(verdict.Refused)},
		"the host has built it":             {probe, in(job.Build, record.Built{System: arm, Detail: "built"}), is(verdict.Refused)},
		"the host's build renames it":       {probe, in(job.Build, record.Built{System: renamed}), says("shop")},
		"a second connection works":         {in(job.Connect, record.Connected{Failure: cutOff}), next(job.Done), in(job.Connect, record.Connected{}), next(job.Probe)},
		"a second probe works":              {probe, then(record.Probed{Failure: cutOff}), answers, next(job.Copy)},
		"it finds the host switched":        {upToDate, probe, runs(otherSystem), answers, lastRuns(otherSystem)},
		"the probe hangs":                   {then(record.Probed{Failure: &cause.Failure{Class: cause.NoContact, Unanswered: true}}), because(cause.LoginHangs)},
		"the login is refused":              {then(record.Connected{Failure: denied}), is(verdict.LoginRefused), because(0)},
		"the host key has changed":          {then(record.Connected{Failure: &cause.Failure{Class: cause.KeyRefused}}), is(verdict.HostKeyRefused)},
		"it is a clone":                     {probe, then(record.Claimed{Notes: []string{"a clone of db"}}), next(job.Copy), says("a clone")},
		"Ctrl-C after a secret was written": {newPassword, place(nil), then(record.Probed{Failure: ctrlC}), is(verdict.NotStarted), says("before the activation")},
		"contact is lost after that":        {newPassword, place(nil), then(record.Probed{Failure: cutOff}), is(verdict.Unreachable), means("before the activation")},
		"the requirements can't be read":    {probe, then(record.Checked{Failure: cutOff}), is(verdict.Unreachable)},
		"a step can't run in a rollback":    {asRollback, with(dump), probe, then(record.Answers{"dump": {Obstacles: []string{"no such user"}}}, record.Checked{}), is(verdict.Unmet), because(cause.StepBlocksRollback)},
		"git shows that we lack a colleague's commit": {func(w *world) {
			w.options.Source = &job.Source{Revisions: map[string]*host.Revision{"web": {Commit: strings.Repeat("b", 40), Committed: time.Unix(1, 0)}}}
			w.now.Origins = []host.Origin{{System: oldSystem, Deployed: &host.Stamp{Deployer: host.Deployer{User: "ann"}, Revision: &host.Revision{Commit: strings.Repeat("a", 40)}}}}
		}, probe, goesOn, then(record.Traced{oldSystem: {Ancestry: verdict.Lacks}}, record.Admitted{}), because(cause.OthersWork)},
		"another rollback was seen elsewhere": {upToDate, asRollback, func(w *world) {
			w.now.Generation = 4
			w.now.Changes = []host.Change{{Step: host.ChangeSetsDefault, Generation: 4, System: newSystem, Purpose: host.ForRollback, Started: time.Unix(1, 0)}}
		}, then(record.Overlapping{time.Unix(1, 0)}), probe, is(verdict.Unchanged), says("at the same time")},
		"a cache is down": {probe, then(record.Copied{Notes: []string{"skipped the cache"}}), says("skipped the cache")},
	}.run(t, func(w *world) { w.now.Machine, w.now.HostName, w.now.SystemHostName = "x86_64", "web", "web" })
}
