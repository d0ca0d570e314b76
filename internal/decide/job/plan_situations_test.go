package job_test

import (
	"cmp"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestWhatAHostNeeds(t *testing.T) {
	failedUnit := func(w *world) { w.Host.FailedUnits = []string{"app.service"} }
	byDeployRS := func(w *world) { w.Host.Wrapped = true }
	namesake := func(w *world) { w.node.OnlyByName, w.Host.HostName, w.System.HostName = true, "web", "shop" }
	limit := question("limit of the switch", (*job.Plan).SwitchLimit)
	timerIs := func(state string) move {
		return func(w *world) {
			w.Host.Runs = []host.Run{{ID: "1", Name: host.Activating, System: system(5)}, {ID: "1", Name: "back", State: state, System: system(4)}}
		}
	}
	situations{
		"a new system":                        {uncopied, does("copy switch review finalize"), actions("[copy activate boot-entry]"), noNotes, limit(0), omits("may reboot"), omits("boot loader")},
		"nothing new":                         {upToDate, is(verdict.Unchanged), says("generation 5 already runs and boots"), noNotes},
		"test after test":                     {goal(job.GoalTest), runs(5), is(verdict.Unchanged)},
		"test after boot":                     {goal(job.GoalTest), boots(5), does("copy switch review")},
		"boot after boot":                     {goal(job.GoalBoot), boots(5), is(verdict.Unchanged)},
		"boot after test":                     {goal(job.GoalBoot), runs(5), does("copy finalize")},
		"switch after test":                   {runs(5), goesOn, actions("[boot-entry]")},
		"switch after boot":                   {boots(5), goesOn},
		"a dry run":                           {goal(job.GoalDryActivate), does("copy dry-activate")},
		"the store has lost a part":           {upToDate, uncopied, goesOn},
		"a switch is under way":               {goal(job.GoalBoot), upToDate, switching, goesOn},
		"only the loader":                     {upToDate, installLoader, does("review finalize"), says("boot loader")},
		"an unchanged host has a failed unit": {upToDate, failedUnit, is(verdict.Unchanged), says("failed units: app")},
		"a new secret may repair it":          {upToDate, failedUnit, newPassword, says("failed before this deploy: app")},
		"an activation names it itself":       {failedUnit, noNotes},
		"a container":                         {container, limit(job.ContainerSwitchLimit)},
		"a host of deploy-rs":                 {byDeployRS, says("deploy-rs can't roll back")},
		"a test on such a host":               {byDeployRS, goal(job.GoalTest), noNotes},
		"no root":                             {notRoot, is(verdict.Unusable)},
		"a push needs no root":                {notRoot, goal(job.GoalPush), does("copy")},
		"an ARM system for a PC":              {func(w *world) { w.System.Platform, w.Host.Machine = "aarch64-linux", "x86_64" }, refused("aarch64")},
		"a server has this machine's name":    {namesake, refused("called shop")},
		"DHCP has renamed this machine":       {namesake, func(w *world) { w.Host.SystemHostName = "shop" }, goesOn},
		"an unchanged host has a crash loop":  {upToDate, func(w *world) { w.Host.Restarting = []string{"app.service"} }, says("app.service")},
		"its timer has rolled it back":        {timerIs("ended"), says("rolled back by itself"), goal(job.GoalSecrets), noNotes},
		"only an activation stops its timer":  {runs(5), timerIs("waiting"), noNotes, says("run 1: the host rolls back"), goal(job.GoalBoot), says("unless a deploy confirms")},
		"a unit has failed since the test":    {runs(5), failedUnit, says("failed before this deploy: app")},
		"a failed unit, and boot after boot":  {goal(job.GoalBoot), boots(5), failedUnit, says("failed units: app")},
		"deploy-rs keeps its system":          {byDeployRS, upToDate, tools, noNotes},
		"a rollback on its host":              {byDeployRS, rollsBack, omits("deploy-rs")},
		"a killed trial boot has left files":  {upToDate, func(w *world) { w.Host.Trial.Left = true }, does("tidy review"), goal(job.GoalTest), does("tidy review")},
		"status needs no root":                {goal(job.GoalVisit), notRoot, does("")},
		"--switch-timeout in a container":     {container, func(w *world) { w.Deploy.SwitchTimeout = new(nodemap.Duration(time.Hour)) }, limit(time.Hour)},
		"this machine's own system":           {namesake, func(w *world) { w.System.HostName = "web" }, goesOn},
		"its system sets no name":             {namesake, func(w *world) { w.System.HostName, w.Host.SystemHostName = "", "web" }, goesOn},
		"a host with an address is renamed":   {namesake, func(w *world) { w.node.OnlyByName = false }, goesOn},
	}.run(t)
}

func TestWhichStepsRun(t *testing.T) {
	work := question("work", func(p *job.Plan) steps.Work { return p.Work })
	failed := func(w *world) { w.Host.Unproven = &host.Activation{Before: system(4), Systems: []string{system(5)}} }
	excluded := question("the undo is withheld", func(p *job.Plan) bool { return p.Excluded("dump") })
	guarded := func(answer *steps.Answer) move {
		return func(w *world) {
			w.node.Before[0].Undo.Script, w.node.Before[0].When = "undo", &nodemap.Check{Place: nodemap.Place{On: "deployer"}}
			w.Steps = map[string]steps.Seen{"dump": {Guard: answer}}
		}
	}
	situations{
		"a new system":                          {does("checks copy dump switch health review finalize"), work(steps.Change), excluded(false)},
		"nothing new":                           {upToDate, is(verdict.Unchanged)},
		"--no-steps":                            {noSteps, does("copy switch finalize")},
		"the goal boot":                         {goal(job.GoalBoot), does("copy finalize"), work(steps.Finish)},
		"a reboot":                              {reboot(nodemap.RebootAlways), does("checks copy dump finalize reboot health review")},
		"a rollback makes its boot entry first": {rollsBack, does("checks copy dump switch finalize health review")},
		"a second try keeps the dump of the old database": {runs(5), failed, unfinishedDump(5), does("checks copy switch health review finalize"), work(steps.Repeat)},
		"also with a reboot":                              {runs(5), unfinishedDump(5), reboot(nodemap.RebootAlways), work(steps.Repeat)},
		"the first try never activated":                   {unfinishedDump(5), work(steps.Change)},
		"the dump was for another system":                 {runs(5), unfinishedDump(4), reboot(nodemap.RebootAlways), work(steps.Change)},
		"only steps are unfinished":                       {upToDate, unfinishedDump(5), work(steps.Finish), actions("[steps boot-entry]")},
		"another deploy has overwritten the dump":         {runs(5), unfinishedDump(5), func(w *world) { w.Host.OpenSteps[0].Part = host.Again }, does("checks copy dump switch health review finalize")},
		"a guard admits the node":                         {guarded(&steps.Answer{Holds: true}), excluded(false)},
		"a guard excludes the node":                       {guarded(&steps.Answer{}), excluded(true)},
		"a guard was not asked":                           {guarded(nil), excluded(true)},
		"a guard has failed":                              {guarded(&steps.Answer{Holds: true, Err: errors.New("killed")}), excluded(true)},
		"a guard runs on the host":                        {guarded(nil), func(w *world) { w.node.Before[0].When.On = "" }, excluded(false)},
		"a guarded step has no undo":                      {guarded(nil), func(w *world) { w.node.Before[0].Undo.Script = "" }, excluded(false)},
		"a switch after a test makes no dump":             {runs(5), work(steps.Finish), does("checks copy switch health review finalize")},
		"a dump with always":                              {upToDate, func(w *world) { w.node.Before[0].Always = true }, does("checks dump health review")},
		"another step was overwritten":                    {runs(5), func(w *world) { w.Host.OpenSteps = []host.OpenStep{{Name: "drain", Part: host.Again}} }, does("checks copy switch health review finalize")},
		"a new profile after a test":                      {tools, runs(5), work(steps.Change), unfinishedDump(5), work(steps.Repeat), boots(5), work(steps.Change)},
		"a profile that is only copied":                   {tools, goal(job.GoalBoot), work(steps.Finish)},
		"a deploy died before its specialisation":         {wantsGUI, unfinishedDump(5), failedSwitch(50, 5), work(steps.Repeat), runs(3), work(steps.Change)},
		"the specialisation is new":                       {wantsGUI, unfinishedDump(5), runs(5), work(steps.Change), failed, work(steps.Change)},
		"an earlier plan leaves the map as it is": {upToDate, newPassword, unfinishedDump(5), func(w *world) { w.Host.OpenSteps[0].Part = host.Again }, goesOn,
			func(w *world) { w.Host.OpenSteps, w.Host.Secrets = nil, nil }, is(verdict.Unchanged)},
	}.run(t, dump, health)
}

func TestWhenSecretsArePlaced(t *testing.T) {
	alone := goal(job.GoalSecrets)
	needsToken := func(w *world) { w.System.Secrets = "password token" }
	usesToken := func(w *world) { w.Host.Needs.All = []string{"token"} }
	onDisk := func(w *world) { w.node.Secrets["password"] = nodemap.Secret{Path: "/var/keys/password"} }
	keptOld := func(w *world) { w.Host.OldSecrets = w.Host.Running }
	healthWas := func(good bool) move {
		return all(health, func(w *world) { w.Steps = map[string]steps.Seen{"health": {Baseline: &steps.Answer{Holds: good}}} })
	}
	checkRollsBack := func(w *world) { w.node.After[0].GoBack = true }
	restores := question("a failure restores", func(p *job.Plan) string { return described(p).GoesBack })
	unanswered := &steps.Answer{Err: errors.New("no such program")}
	situations{
		"with a new system":                      {does("copy secrets switch restart review finalize"), actions("[secrets activate boot-entry]"), restores("")},
		"on an unchanged host":                   {upToDate, does("secrets restart review"), says("changed: password"), restores("")},
		"--no-secrets":                           {upToDate, noSecrets, is(verdict.Unchanged)},
		"--force":                                {upToDate, passwordIs(host.SecretSame), is(verdict.Unchanged), force, goesOn, actions("[activate boot-entry]"), does("copy secrets switch restart review finalize")},
		"a reboot would lose them":               {reboot(nodemap.RebootAlways), does("copy finalize reboot review")},
		"the goal boot":                          {goal(job.GoalBoot), does("copy finalize")},
		"the goal boot, with a key on the disk":  {goal(job.GoalBoot), onDisk, does("copy secrets restart finalize")},
		"a rollback keeps today's":               {rollsBack, does("copy switch finalize review")},
		"a rollback undoes a failed rotation":    {rollsBack, keptOld, does("secrets restart review")},
		"the verb secrets":                       {alone, dump, does("secrets restart")},
		"it has nothing to do":                   {alone, passwordIs(host.SecretSame), is(verdict.Unchanged)},
		"it meets a switch":                      {alone, switching, is(verdict.Locked)},
		"which doesn't matter without secrets":   {alone, switching, func(w *world) { w.node.Secrets, w.Host.Secrets = nil, nil }, is(verdict.Unchanged)},
		"a health check judges it":               {alone, healthWas(true), does("checks secrets restart health")},
		"unless that failed before":              {alone, healthWas(false), does("checks secrets restart")},
		"perhaps because of an earlier try":      {alone, healthWas(false), keptOld, does("checks secrets restart health")},
		"a first secret needs no check":          {alone, health, passwordIs(host.SecretMissing), does("secrets restart")},
		"the deploy that runs us checks it":      {alone, health, nested, does("secrets restart")},
		"autoRollback with a new system":         {autoRollback, restores("system")},
		"autoRollback without one":               {autoRollback, upToDate, restores("secrets")},
		"a check with autoRollback":              {upToDate, healthWas(false), checkRollsBack, restores("secrets"), does("checks secrets restart health review"), noSteps, restores("")},
		"the system needs an undeclared one":     {needsToken, refused("declare: token")},
		"also at the next boot":                  {needsToken, goal(job.GoalBoot), refused("token")},
		"but not for a push":                     {needsToken, goal(job.GoalPush), goesOn},
		"a service would lose its secret":        {alone, usesToken, refused("token")},
		"it has never had it":                    {alone, usesToken, func(w *world) { w.Host.Needs.Missing = []string{"token"} }, goesOn},
		"the earlier generation lacks one":       {rollsBack, func(w *world) { w.Host.ChosenNeeds.Missing = []string{"token"} }, refused("doesn't declare: token")},
		"it would lack one after a reboot":       {rollsBack, reboot(nodemap.RebootAlways), func(w *world) { w.Host.ChosenNeeds.All = []string{"token"} }, refused("token")},
		"a key on the disk precedes a reboot":    {onDisk, reboot(nodemap.RebootAlways), does("copy secrets finalize reboot review"), noSecrets, does("copy finalize reboot review")},
		"a push brings no key":                   {onDisk, goal(job.GoalPush), does("copy")},
		"the verb names only secrets":            {alone, boots(3), says("changed: password"), omits("boots another"), passwordIs(host.SecretSame), says("secrets are up to date")},
		"it ignores profiles":                    {alone, tools, func(w *world) { w.node.Profiles[0].Kind = nodemap.ProfileDarwin }, goesOn},
		"the running system is not in the store": {alone, func(w *world) { w.Host.Running = "/tmp/system" }, is(verdict.Unusable)},
		"it removes none during a switch":        {alone, switching, func(w *world) { w.node.Secrets = nil }, is(verdict.Locked)},
		"nor the copies of old ones":             {alone, switching, func(w *world) { w.node.Secrets, w.Host.Secrets, w.Host.SecretsOpen = nil, nil, true }, is(verdict.Locked)},
		"it runs no actions":                     {alone, dump, puts("/etc/motd"), func(w *world) { w.node.Before[0].Always = true }, does("checks secrets restart")},
		"the check has not been asked yet":       {alone, health, does("checks secrets restart health"), noSteps, does("secrets restart")},
		"its guard passes":                       {alone, health, healthSeen(steps.Seen{Guard: &steps.Answer{Holds: true}}), does("checks secrets restart health")},
		"its guard can't be run":                 {alone, health, healthSeen(steps.Seen{Guard: unanswered}), does("checks secrets restart")},
		"the check can't be run":                 {alone, health, keptOld, healthSeen(steps.Seen{Baseline: unanswered}), does("checks secrets restart")},
		"a failing check blocks no rotation":     {upToDate, healthWas(false), does("checks secrets restart review"), alone, checkRollsBack, does("checks secrets restart")},
		"--no-secrets needs no check":            {upToDate, health, noSecrets, is(verdict.Unchanged)},
		"a test needs its secrets too":           {needsToken, goal(job.GoalTest), refused("token"), goal(job.GoalDryActivate), refused("token"), noSecrets, goesOn},
		"an untrusted map may declare it":        {needsToken, func(w *world) { w.node.LeftOut = []string{"secrets"} }, goesOn},
		"a rollback's reboot brings it": {rollsBack, reboot(nodemap.RebootNeeded), func(w *world) {
			w.Host.NeedsReboot, w.Host.ChosenNeeds = []string{"kernel"}, host.Needs{All: []string{"password"}, Missing: []string{"password"}}
		}, goesOn, goal(job.GoalBoot), goesOn},
	}.run(t, newPassword)
}

func tools(w *world) {
	w.node.Profiles = []nodemap.Profile{{Name: "tools", Kind: nodemap.ProfileCustom, Package: storepath.MustParse(system(13))}}
	w.Host.Profiles = []host.Profile{{Name: "tools", Package: system(12), Generation: 2, Generations: []host.Generation{{Number: 1, System: system(11)}, {Number: 2, System: system(12)}}}}
}

func noSystem(w *world) {
	w.node.NoSystem, w.node.Toplevel, w.Host.NoSystem, w.Host.Systems = true, storepath.Path{}, true, host.Systems{}
}

func TestWhenProfilesAreActivated(t *testing.T) {
	current := func(w *world) { w.Host.Profiles[0].Package = system(13) }
	copies := question("copies", (*job.Plan).Copies)
	purpose := question("purpose", func(p *job.Plan) host.ChangePurpose {
		return p.ProfileChange("id", p.Targets[0], p.Host.Profiles[0]).Purpose
	})
	run := &host.RunRecord{ID: "run"}
	recordsRun := question("the profile's history has the run record", func(p *job.Plan) bool {
		return p.ProfileChange("id", p.Targets[0], p.Host.Profiles[0]).Run == run
	})
	onMac := question("verdict for a host that turns out to be a Mac", func(p *job.Plan) verdict.Verdict {
		p.AssumesMac = true
		return verdictOf(job.Decide(p.Job, p.Known).End)
	})
	macDeployed := func(stamp *host.Stamp) move {
		return all(noSystem, func(w *world) {
			w.node.Profiles[0].Name, w.Host.Profiles[0].Name = nodemap.SystemProfile, nodemap.SystemProfile
			w.Host.Profiles[0].Generations[0].Details.Deployed = stamp
		})
	}
	returnPurpose := question("purpose of the return after a failure", func(p *job.Plan) host.ChangePurpose {
		return p.ProfileChange("id", job.Target{Profile: p.Node.Profiles[0], Wanted: system(12), Chosen: 2}, p.Host.Profiles[0]).Purpose
	})
	situations{
		"after the system":                  {does("copy switch review finalize tools"), actions("[copy activate profiles boot-entry]"), noNotes, purpose("")},
		"as part of a run":                  {func(w *world) { w.RunRecord = run }, recordsRun(true)},
		"before the system":                 {func(w *world) { w.node.Profiles[0].First = true }, does("copy tools switch review finalize")},
		"before a check":                    {health, does("checks copy switch tools health review finalize")},
		"after a reboot":                    {health, reboot(nodemap.RebootAlways), does("checks copy finalize reboot tools health review")},
		"only the profile is new":           {upToDate, dump, does("checks copy dump review tools"), says("tools is outdated"), copies(true)},
		"only the system is new":            {current, copies(true), actions("[activate boot-entry]")},
		"nothing is new":                    {upToDate, current, is(verdict.Unchanged), copies(false)},
		"the goal test":                     {goal(job.GoalTest), does("copy switch review"), says("only the goal switch")},
		"a host without NixOS":              {noSystem, notRoot, does("copy tools review")},
		"the goal boot there":               {noSystem, goal(job.GoalBoot), does("copy")},
		"the system's steps are unfinished": {noSystem, unfinishedDump(4), refused("whole node"), noSteps, goesOn},
		"nix-darwin on Linux":               {func(w *world) { w.node.Profiles[0].Kind = nodemap.ProfileDarwin }, refused("not a Mac")},
		"a rollback of the node":            {rollsBack, does("copy switch finalize review"), says("--on web.tools")},
		"a rollback of the profile":         {noSystem, rollsBack, goesOn, says("from generation 2 to 1"), omits("only the system"), purpose(host.ForRollback)},
		"to a generation that it lacks":     {noSystem, rollbackTo(9), refused("no generation 9")},
		"with a goal":                       {noSystem, rollsBack, goal(job.GoalTest), refused("--goal")},
		"of two profiles":                   {noSystem, rollsBack, func(w *world) { w.node.Profiles = append(w.node.Profiles, nodemap.Profile{Name: "home"}) }, refused("several profiles")},
		"an unknown Mac":                    {macDeployed(nil), onMac(verdict.WrongHost)},
		"another node's Mac":                {macDeployed(&host.Stamp{Node: "db"}), onMac(verdict.WrongHost)},
		"this node's Mac":                   {macDeployed(&host.Stamp{Node: "web"}), onMac("")},
		"flags for NixOS don't apply":       {noSystem, installLoader, reboot(nodemap.RebootAlways), keep(1), does("copy tools review")},
		"nor do test and dry runs":          {noSystem, dump, goal(job.GoalTest), does("copy"), goal(job.GoalDryActivate), does("copy")},
		"nothing is new without NixOS":      {noSystem, current, is(verdict.Unchanged), says("profiles are up to date"), goal(job.GoalPush), copies(false)},
		"the goal boot":                     {goal(job.GoalBoot), does("copy finalize"), boots(5), is(verdict.Unchanged), copies(false)},
		"two are deployed":                  {func(w *world) { w.node.Profiles = append(w.node.Profiles, nodemap.Profile{Name: "home"}) }, does("copy switch review finalize tools home"), goal(job.GoalSecrets), omits("only the")},
		"--no-steps skips the check":        {health, noSteps, does("copy switch finalize tools"), says("generation 4")},
		"only a secret is new":              {upToDate, current, newPassword, does("secrets restart review")},
		"a rollback can't read it":          {noSystem, rollsBack, func(w *world) { w.Host.Profiles[0].Unread = "no such user" }, refused("can't be read: (see the log)")},
		"a rollback to a newer generation":  {noSystem, func(w *world) { w.Host.Profiles[0].Generation, w.Host.Profiles[0].Package = 1, system(11) }, rollbackTo(2), purpose(""), namesTarget("generation 2 of the profile tools")},
		"a failure rolls it back":           {returnPurpose(host.ForRollback)},
		"it was rolled back before":         {toolsRolledBack, says("brings back a generation of the profile tools")},
	}.run(t, tools)
}

func TestNodesThatAreNotContacted(t *testing.T) {
	ends := func(before job.Preamble, want verdict.Verdict) move {
		return question("verdict", func(p *job.Plan) verdict.Verdict { return verdictOf(p.Foregone(before)) })(want)
	}
	var nothing job.Preamble
	unbuilt := errors.New("a test failed")
	noAddress := func(w *world) { w.node.Unhonoured = []nodemap.Unhonoured{{Reason: "no address"}} }
	misplaced := puts("/run/deploy-ssh-secrets/motd")
	builtOn := func(machine, want string) move {
		return question("reason", func(p *job.Plan) string {
			p.BuildHost = machine
			return cmp.Or(p.Foregone(nothing), &verdict.Decision{}).Reason.Whole()
		})(want)
	}
	situations{
		"a usual node":                        {ends(nothing, "")},
		"a typo":                              {func(w *world) { w.node.EvalError = "undefined" }, ends(nothing, verdict.EvalFailed)},
		"no address":                          {noAddress, ends(nothing, verdict.Refused)},
		"a build needs no address":            {noAddress, goal(job.GoalBuild), ends(nothing, verdict.Staged)},
		"being offline hides no failed build": {ends(job.Preamble{Unbuilt: unbuilt, Offline: "down"}, verdict.BuildFailed)},
		"unless another machine was to build": {ends(job.Preamble{Unbuilt: unbuilt, Elsewhere: true, Offline: "down"}, verdict.Skipped)},
		"the build host fails":                {ends(job.Preamble{Unbuilt: unbuilt, Elsewhere: true}, verdict.BuildFailed)},
		"an outdated plan":                    {ends(job.Preamble{Outdated: "edited"}, verdict.Stale)},
		"a copied address":                    {ends(job.Preamble{AddressOf: "db"}, verdict.WrongHost)},
		"secrets without NixOS":               {goal(job.GoalSecrets), ends(nothing, ""), noSystem, ends(nothing, verdict.Unchanged)},
		"nothing to build":                    {noAddress, noSystem, goal(job.GoalBuild), ends(nothing, verdict.Refused)},
		"only profiles":                       {tools, noSystem, ends(nothing, "")},
		"offline when the plan was made":      {func(w *world) { w.Planned = map[string]report.Planned{"web": {Verdict: verdict.Skipped}} }, ends(nothing, verdict.Skipped)},
		"a step writes among the secrets":     {misplaced, ends(nothing, verdict.Refused), noSteps, ends(nothing, "")},
		"that doesn't stop a push":            {misplaced, goal(job.GoalPush), ends(nothing, "")},
		"or a rollback":                       {misplaced, rollsBack, ends(nothing, "")},
		"a build host":                        {builtOn("big", ""), goal(job.GoalBuild), builtOn("big", "built on big"), builtOn("", "built")},
	}.run(t)
}

func TestWhichGoalMakesUpForAFailedRun(t *testing.T) {
	for later, want := range map[job.Goal][]job.Goal{
		"":           {job.GoalPush, job.GoalTest, job.GoalBoot, job.GoalSwitch},
		job.GoalTest: {job.GoalPush, job.GoalTest},
		job.GoalBoot: {job.GoalPush, job.GoalBoot},
		job.GoalPush: {job.GoalPush},
	} {
		for _, failed := range []job.Goal{job.GoalPush, job.GoalTest, job.GoalBoot, job.GoalSwitch} {
			if got := later.Covers(failed); got != slices.Contains(want, failed) {
				t.Errorf("%q covers %q: %t", later, failed, got)
			}
		}
	}
}
