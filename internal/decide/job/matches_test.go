package job_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func annsStamp() *host.Stamp {
	return &host.Stamp{Deployer: host.Deployer{User: "ann"}, Time: today.Add(-time.Hour), Revision: &host.Revision{Commit: "a"}}
}

// annDeployedOurSystem is a host that has system 5 from a commit that we lack.
func annDeployedOurSystem(w *world) {
	upToDate(w)
	w.Source = &job.Source{Deployer: host.Deployer{User: "bob"}, Revisions: map[string]*host.Revision{"web": {Commit: "b", Committed: today}}}
	w.Host.Origins = []host.Origin{{System: system(5), Deployed: annsStamp()}}
	w.Lineage = map[string]colleagues.Lineage{system(5): {Ancestry: verdict.Lacks}, job.SecretsLineage: {Ancestry: verdict.Lacks}}
}

func ancestryOf(key string, ancestry verdict.Ancestry) move {
	return func(w *world) { w.Lineage[key] = colleagues.Lineage{Ancestry: ancestry} }
}

var (
	comparesRecords = question("compared records", func(p *job.Plan) int { return len(p.ComparedRecords()) })
	updatesRecords  = question("updated records", func(p *job.Plan) string {
		var kinds []string
		for _, u := range p.RecordUpdates(today) {
			if !u.Time.Equal(annsStamp().Time) || !strings.Contains(u.Line, `"commit":"b"`) {
				return fmt.Sprintf("not our commit for her record: %+v", u)
			}
			if u.Replaces {
				kinds = append(kinds, "new")
			}
			kinds = append(kinds, u.Kind)
		}
		return strings.Join(kinds, " ")
	})
)

func TestKeepingTheSystemsRecordsCurrent(t *testing.T) {
	stamps := question("writes a new record", func(p *job.Plan) bool { return p.Colleagues.SystemRecord(today) != "" })
	restored := func(w *world) { w.Host.Origins[0].RolledBack = annsStamp() }
	another := all(runs(4), boots(4), func(w *world) { w.Host.Origins[0].System = system(4) })
	situations{
		"our commit builds her system": {updatesRecords("deployed"), comparesRecords(1), stamps(false)},
		"we have her commit":           {ancestryOf(system(5), verdict.Contains), updatesRecords("")},
		"she has rolled back to it":    {restored, updatesRecords("deployed rolled-back")},
		"we make its boot entry":       {boots(4), updatesRecords(""), stamps(true)},
		"her rollback outlasts that":   {boots(4), restored, updatesRecords("deployed rolled-back"), stamps(false)},
		"but not an activation":        {runs(4), restored, updatesRecords(""), stamps(true)},
		"we replace her system":        {another, updatesRecords(""), comparesRecords(1), stamps(true)},
		"we would undo her rollback":   {another, restored, func(w *world) { w.Host.Origins[0].RolledBack.Left = []string{system(5)} }, because(cause.OthersRollback)},
		"a dry run":                    {goal(job.GoalDryActivate), restored, updatesRecords("")},
		"the verb secrets":             {goal(job.GoalSecrets), updatesRecords("")},
		"a run without a source":       {func(w *world) { w.Source = nil }, updatesRecords(""), comparesRecords(0)},
	}.run(t, annDeployedOurSystem)
}

func TestKeepingTheSecretsRecordCurrent(t *testing.T) {
	inFlake := func(state host.SecretState) move {
		return all(passwordIs(state), func(w *world) {
			w.node.Secrets["password"] = nodemap.Secret{Source: nodemap.Source{Age: "/nix/store/source/a.age"}}
		})
	}
	same, changed, missing := inFlake(host.SecretSame), inFlake(host.SecretChanged), inFlake(host.SecretMissing)
	sheDeclared := func(name string) move {
		return func(w *world) { w.Host.SecretFacts.Origin, w.Host.SecretFacts.Declared = annsStamp(), []string{name} }
	}
	hers := sheDeclared("password")
	overwrite := func(w *world) { w.Deploy.Overwrite = new(true) }
	situations{
		"we have her secrets":           {hers, same, updatesRecords("deployed secrets"), comparesRecords(2)},
		"and her commit":                {hers, same, ancestryOf(job.SecretsLineage, verdict.Contains), overwrite, updatesRecords("deployed")},
		"one differs":                   {hers, changed, updatesRecords("deployed")},
		"her commit was squashed":       {hers, changed, ancestryOf(job.SecretsLineage, verdict.Merged), goesOn, says("replaces the work of ann")},
		"a lost one proves nothing":     {hers, missing, updatesRecords("deployed")},
		"unless it is not in the flake": {hers, passwordIs(host.SecretMissing), updatesRecords("deployed secrets")},
		"or is new":                     {sheDeclared("token"), missing, updatesRecords("deployed secrets")},
		"--no-secrets":                  {hers, same, noSecrets, updatesRecords("deployed"), comparesRecords(1)},
		"--overwrite":                   {hers, same, overwrite, updatesRecords("deployed new secrets")},

		"only the system has a record": {same, updatesRecords("deployed")},
		"it protects a lost secret":    {missing, updatesRecords("")},
		"and those that we don't read": {same, noSecrets, updatesRecords("")},
		"if there are any":             {noSecrets, updatesRecords("deployed")},
	}.run(t, annDeployedOurSystem)
}

func TestReplacingAColleaguesProfile(t *testing.T) {
	const named = "the profile tools was deployed by ann"
	hers := func(w *world) { w.Host.Origins, w.Host.Profiles[0].Deployed = nil, annsStamp() }
	pulled := ancestryOf(system(12), verdict.Contains)
	stays := all(func(w *world) { w.Host.Profiles[0].Package = system(13) }, ancestryOf(system(13), verdict.Lacks))
	restored := func(left int) move {
		return func(w *world) {
			w.Host.Profiles[0].RolledBack = annsStamp()
			w.Host.Profiles[0].RolledBack.Left = []string{system(left)}
		}
	}
	older := func(w *world) { w.Source.Revisions["web"].Committed = today.Add(-2 * time.Hour) }
	leaves := question("the record names the package", func(p *job.Plan) bool { return strings.Contains(p.Colleagues.Record(today), system(12)) })
	situations{
		"we lack her commit":          {because(cause.OthersWork), says(named), comparesRecords(1)},
		"the node has no system":      {noSystem, because(cause.OthersWork)},
		"we have it":                  {pulled, goesOn, omits(named)},
		"--overwrite":                 {func(w *world) { w.Deploy.Overwrite = new(true) }, goesOn, says("overwriting: " + named)},
		"the deploy was ours":         {func(w *world) { w.Source.Deployer.User = "ann" }, goesOn, omits(named)},
		"we have no revision":         {func(w *world) { w.Source.Revisions = nil }, goesOn},
		"this goal leaves profiles":   {goal(job.GoalPush), omits(named)},
		"the profile stays":           {stays, omits(named), updatesRecords("deployed")},
		"a rollback is meant to":      {noSystem, rollsBack, goesOn, omits(named), leaves(true)},
		"she has rolled ours back":    {pulled, restored(13), because(cause.OthersRollback)},
		"a commit from before that":   {pulled, restored(14), older, because(cause.OthersRollback)},
		"a fix":                       {pulled, restored(14), goesOn},
		"a revert ends that rollback": {stays, restored(14), updatesRecords("deployed rolled-back")},
	}.run(t, annDeployedOurSystem, tools, hers, ancestryOf(system(12), verdict.Lacks))
}

func TestARollbackByAnotherTool(t *testing.T) {
	// We have deployed system 5, and somebody has returned to system 4 an hour ago.
	byHand := func(w *world) {
		w.Host.Origins, w.Host.ProfileSetAt = nil, annsStamp().Time.Unix()
		w.Host.Changes = []host.Change{{Step: host.ChangeSetsDefault, System: system(5), Generation: 9}}
	}
	ofAnother := func(w *world) { w.Host.Changes[0].System = system(6) }
	older := func(w *world) { w.Source.Revisions["web"].Committed = today.Add(-2 * time.Hour) }
	dirty := func(w *world) { w.Source.Revisions["web"].Dirty = true }
	reverted := func(w *world) {
		back := annsStamp()
		back.Deployer, back.Left, back.Matches = host.Deployer{}, []string{system(5)}, []host.Revision{{Commit: "r", Committed: back.Time}}
		w.Host.Origins = []host.Origin{{System: system(4), RolledBack: back}}
	}
	situations{
		"the same commit":            {older, because(cause.OthersRollback), says("restored in a rollback by another tool")},
		"the same system":            {because(cause.OthersRollback)},
		"an older commit":            {ofAnother, older, because(cause.OthersRollback)},
		"a newer commit":             {ofAnother, goesOn},
		"an uncommitted fix":         {ofAnother, older, dirty, goesOn},
		"--overwrite":                {func(w *world) { w.Deploy.Overwrite = new(true) }, goesOn},
		"a revert starts its record": {ofAnother, func(w *world) { w.node.Toplevel = storepath.MustParse(system(4)) }, updatesRecords("new rolled-back")},
		"and the change may return":  {reverted, goesOn},
	}.run(t, annDeployedOurSystem, runs(4), boots(4), byHand)
}
