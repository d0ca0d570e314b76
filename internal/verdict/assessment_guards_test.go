package verdict

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// assessed is a host that got "new" as its generation 3, after "first" and "old". Its methods are what has happened since.
type assessed struct{ host.Host }

func afterDeploy() assessed {
	h := assessed{systems("new", "new", "grub", "new")}
	h.Booted, h.Generation = "first", 3
	h.Generations = []host.Generation{{Number: 1, System: "first"}, {Number: 2, System: "old"}, {Number: 3, System: "new"}}
	before := host.Snapshot{Running: "old", Profile: "old", Generation: 2}
	h.Changes = []host.Change{
		{Step: host.ChangeActivates, Deploy: "d", System: "new", Generation: 2, Before: before},
		{Step: host.ChangeSetsDefault, Deploy: "d", System: "new", Generation: 3, Before: before},
	}
	return h
}

func (h assessed) with(change func(*host.Host)) assessed {
	change(&h.Host)
	return h
}

// rolledBack has run a rollback to "old".
func (h assessed) rolledBack() assessed {
	for _, step := range []host.ChangeStep{host.ChangeActivates, host.ChangeSetsDefault} {
		before := host.Snapshot{Running: "new", Profile: "new", Generation: 3}
		h.Changes = append(h.Changes, host.Change{Step: step, Purpose: host.ForRollback, Deploy: "r", System: "old", Generation: 2, Before: before})
	}
	h.Running, h.Profile, h.BootEntry, h.Generation = "old", "old", "old", 2
	return h
}

// tested has activated "fix" without a boot entry.
func (h assessed) tested() assessed {
	before := host.Snapshot{Running: "new", Profile: "new", Generation: 3}
	h.Changes = append(h.Changes, host.Change{Step: host.ChangeActivates, Deploy: "t", System: "fix", Generation: 3, Before: before})
	h.Running = "fix"
	return h
}

// staged has made "next" the default without activating it.
func (h assessed) staged() assessed {
	before := host.Snapshot{Running: "new", Profile: "new", Generation: 3}
	h.Changes = append(h.Changes, host.Change{Step: host.ChangeSetsDefault, Deploy: "s", System: "next", Generation: 4, Before: before})
	h.Generations = append(h.Generations, host.Generation{Number: 4, System: "next"})
	h.Profile, h.BootEntry, h.Generation, h.LinkOrder.Staged = "next", "next", 4, true
	return h
}

// failed has noted the failure of a deploy, by default one of the running system.
func (h assessed) failed(v Verdict, f host.Failure) assessed {
	if f.System == "" {
		f.System = h.Running
	}
	f.Verdict = string(v)
	h.Failure = &f
	return h
}

// unproven has the note of activations that have not succeeded, and these failed units.
func (h assessed) unproven(before, system string, failedUnits ...string) assessed {
	h.Unproven, h.FailedUnits = &host.Activation{Before: before, Systems: []string{system}}, failedUnits
	return h
}

func (h assessed) ran(runs ...host.Run) assessed {
	h.Runs = runs
	return h
}

func (h assessed) assess() Assessment {
	return Assess(h.Host, func(unit string) bool { return unit == "ignored" })
}

type assessedRows map[string]struct {
	host assessed
	want string
}

func (rows assessedRows) check(t *testing.T, describe func(Assessment) string) {
	t.Helper()
	for name, row := range rows {
		if got := describe(row.host.assess()); got != row.want {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}

func TestAssessWhoseFailureItIs(t *testing.T) {
	h, downgrades := afterDeploy(), map[string][]string{"new": {"db"}, "old": {"app"}}
	runsGUI := h.with(func(h *host.Host) {
		h.Running, h.Specialisations = "gui", []host.Specialisation{{Name: "gui", System: "gui", Base: "new"}}
	})
	assessedRows{
		"no failure":                {h, "own false, left false, []"},
		"of the running system":     {h.failed(Degraded, host.Failure{}), "own true, left false, []"},
		"of its base":               {runsGUI.failed(Degraded, host.Failure{System: "new"}), "own true, left false, []"},
		"of another system":         {h.failed(Degraded, host.Failure{System: "fix", Downgrades: downgrades}), "own false, left true, [db]"},
		"of secrets that came back": {h.failed(WentBack, host.Failure{}), "own false, left true, []"},
		"before another tool's":     {h.failed("", host.Failure{Downgrades: downgrades}), "own false, left false, [db]"},
	}.check(t, func(a Assessment) string {
		return fmt.Sprintf("own %t, left %t, %v", a.Failure != nil, a.LeftBehind != nil, a.Downgraded)
	})
}

func TestAssessLastGoodSystem(t *testing.T) {
	h, back := afterDeploy(), afterDeploy().rolledBack()
	brought := host.Failure{NewSystem: true}
	assessedRows{
		"a healthy host":                       {h, "good new"},
		"a failure after the boot entry":       {h.failed(AfterFailed, brought), "good old, to old"},
		"a failure that brought no new system": {h.failed(AfterFailed, host.Failure{}), "good new"},
		"failed units without a new system":    {h.failed(Degraded, host.Failure{}), "good new"},
		"a failure, and then a staged system":  {h.staged().failed(AfterFailed, brought), "good old, to new"},
		"old secrets come back first":          {h.failed(AfterFailed, brought).with(func(h *host.Host) { h.OldSecrets = "new" }), "good new, to new"},
		"no system runs":                       {h.with(func(h *host.Host) { h.Running = "" }), "good new, to new"},
		"only the boot entry has failed":       {h.failed(Unfinalized, brought), "good new"},
		"an unproven default":                  {h.unproven("old", "new"), "good old, to old"},
		"an unproven second activation":        {h.unproven("new", "new"), "good new"},
		"a system on test":                     {h.tested(), "good new, to new"},
		"a failed system on test":              {h.tested().unproven("new", "fix"), "good new, to new"},
		"a staged system":                      {h.staged(), "good new"},
		"the note of another activation":       {h.staged().unproven("old", "next"), "good new"},
		"a default that the host has left":     {h.leftDefault(), "good old, to old"},

		"a failed default behind a good system": {h.failedDefault(), "good old, to old"},

		"a rollback":                        {back, "good old, rolled back"},
		"a rollback with an unproven note":  {back.unproven("new", "old"), "good old, rolled back"},
		"a rollback that has broken a unit": {back.unproven("new", "old", "app"), "good first, to first"},
		"the same before its boot entry":    {back.unproven("new", "old", "app").with(func(h *host.Host) { h.BootEntry = "new" }), "good first, to first"},
		"a step has found it degraded":      {back.failed(Degraded, host.Failure{Step: "health"}), "good old, rolled back"},
		"a rollback that was degraded":      {back.failed(Degraded, host.Failure{}), "good first, to first"},
		"a step has failed after it":        {back.failed(AfterFailed, host.Failure{Step: "warm"}), "good old, rolled back"},
		"its boot entry has failed":         {back.failed(Unfinalized, host.Failure{}), "good old, rolled back"},
		"another tool has undone it": {
			back.with(func(h *host.Host) { h.Running, h.Profile, h.BootEntry, h.Generation = "new", "new", "new", 3 }), "good new",
		},
	}.check(t, func(a Assessment) string {
		text := "good " + a.LastGood
		if a.Rollback.System != "" {
			text += ", to " + a.Rollback.System
		}
		if a.RolledBack {
			text += ", rolled back"
		}
		return text
	})
}

// failedDefault has returned to "old" after "new" had got its boot entry.
func (h assessed) failedDefault() assessed {
	h.Changes = append(h.Changes, host.Change{Step: host.ChangeActivates, Purpose: host.ForFailure, Deploy: "d", System: "new"})
	h.Running, h.BootEntry = "old", "old"
	return h
}

// leftDefault has booted "old" from the boot menu, while "new" is still the default.
func (h assessed) leftDefault() assessed {
	h.Running, h.Booted, h.BootID, h.LinkOrder = "old", "old", "second boot", host.LinkOrder{SinceBoot: true}
	return h
}

func TestHowAHostGetsToARollbackTarget(t *testing.T) {
	h := afterDeploy()
	booted := h.with(func(h *host.Host) { h.Booted = "new" })
	oldSecrets := booted.with(func(h *host.Host) { h.OldSecrets = "new" })
	specialised := h.with(func(h *host.Host) {
		h.Specialisations = []host.Specialisation{{Name: "gui", System: "new-gui", Base: "new"}, {Name: "old gui", System: "old-gui", Base: "old"}}
	})
	runsGUI := specialised.with(func(h *host.Host) { h.Running = "new-gui" })
	left := func(running, system string) assessed {
		return h.with(func(h *host.Host) {
			h.Changes = []host.Change{{System: system, Specialisation: "noted", Before: host.Snapshot{Running: running}}}
		})
	}
	for name, c := range map[string]struct {
		host     assessed
		to, want string
	}{
		"no target":                           {booted, "", ""},
		"a switch":                            {h, "old", ""},
		"away from the booted system":         {booted, "old", "reboot"},
		"to the booted system":                {booted, "new", ""},
		"only old secrets":                    {oldSecrets, "new", "secrets"},
		"old secrets and another system":      {oldSecrets, "old", "reboot"},
		"from a specialisation to a base":     {runsGUI, "old", `""`},
		"to the running specialisation":       {runsGUI, "new", `"gui"`},
		"to the one before a failed switch":   {specialised.unproven("old-gui", "new"), "old", `"old gui"`},
		"to the one that the history names":   {left("old", "new"), "old", `"noted"`},
		"the history is about another system": {left("first", "new"), "old", ""},
		"that change has kept the system":     {left("old", "old"), "old", ""},
		"the host has returned to it":         {left("new", "fix"), "new", ""},
	} {
		r := RollbackTo(c.host.Host, Destination{System: c.to})
		var got []string
		if r.Reboots {
			got = append(got, "reboot")
		}
		if r.OnlySecrets {
			got = append(got, "secrets")
		}
		if r.Specialisation != nil {
			got = append(got, fmt.Sprintf("%q", *r.Specialisation))
		}
		if strings.Join(got, " ") != c.want || r.System != c.to {
			t.Errorf("%s: got %q to %q, want %q", name, got, r.System, c.want)
		}
	}
}

func TestAssessUnits(t *testing.T) {
	h := afterDeploy()
	failedBefore := func(h *host.Host) { h.Unproven.FailedBefore = []string{"app"} }
	appFails := func(h *host.Host) { h.FailedUnits = []string{"app"} }
	restarts := func(units ...string) func(*host.Host) { return func(h *host.Host) { h.Restarting = units } }
	watchSawApp := func(h *host.Host) {
		h.Changes[1].Watch = &host.WatchRecord{State: host.WatchFailed, Units: []string{"app"}}
	}
	secretOfApp := func(isOpen bool) func(*host.Host) {
		return func(h *host.Host) { h.SecretsOpen, h.SecretUnits = isOpen, []string{"app"} }
	}
	deaf := func(name string) func(*host.Host) {
		return func(h *host.Host) { h.Compared, h.Units = true, host.Units{{Name: name, Deaf: true}} }
	}
	assessedRows{
		"a failure long after the deploy":    {h.with(func(h *host.Host) { h.FailedUnits = []string{"app", "ignored"} }), "[app] [ignored] false"},
		"one since the activation":           {h.unproven("old", "new", "app"), "[app] [] true"},
		"one from before it":                 {h.unproven("old", "new", "app").with(failedBefore), "[app] [] false"},
		"an ignored one since it":            {h.unproven("old", "new", "ignored"), "[] [ignored] false"},
		"a damaged unit":                     {h.unproven("old", "new").with(deaf("web")), "[web] [] true"},
		"an ignored damaged unit":            {h.unproven("old", "new").with(deaf("ignored")), "[] [] false"},
		"damage after a good deploy":         {h.with(deaf("web")), "[] [] false"},
		"a failed activation script":         {h.failed(ActivationFailed, host.Failure{}), "[] [] true"},
		"one that the deploy has seen":       {h.failed(Degraded, host.Failure{Units: []string{"app"}}).with(appFails), "[app] [] true"},
		"one that its watch has seen":        {afterDeploy().with(appFails).with(watchSawApp), "[app] [] true"},
		"one since a new secret":             {h.with(appFails).with(secretOfApp(true)), "[app] [] true"},
		"one since a secret that has worked": {h.with(appFails).with(secretOfApp(false)), "[app] [] false"},
		"a transient unit":                   {h.with(appFails).with(func(h *host.Host) { h.Units = host.Units{{Name: "app", Transient: true}} }), "[] [] false"},
		"a crash loop since the activation":  {h.unproven("old", "new").with(restarts("app", "ignored")), "[app] [] true"},
		"a restart long after the deploy":    {h.with(restarts("app")), "[] [] false"},
		"a failed step":                      {h.failed(AfterFailed, host.Failure{Step: "warm"}), "[] [] false"},
	}.check(t, func(a Assessment) string { return fmt.Sprint(a.BrokenUnits(), a.Ignored, a.StillFails) })
}

func TestAssessBoot(t *testing.T) {
	h := afterDeploy()
	unmade := func(system string) func(*host.Host) { return func(h *host.Host) { h.UnmadeEntry = system } }
	entry := func(system string) func(*host.Host) { return func(h *host.Host) { h.BootEntry = system } }
	staged := func(is bool) func(*host.Host) { return func(h *host.Host) { h.LinkOrder.Staged = is } }
	markedDefault := func(purpose host.ChangePurpose, system string) assessed {
		return h.with(func(h *host.Host) {
			before := host.Snapshot{Running: "new", Profile: "new", Generation: 3}
			h.Changes = append(h.Changes, host.Change{Step: host.ChangeActivates, Purpose: purpose, Deploy: "x", System: system, Before: before})
			h.Running = "old"
		})
	}
	rolledBack, failed := markedDefault(host.ForRollback, "old"), markedDefault(host.ForFailure, "new")
	passedOver := h.leftDefault().with(func(h *host.Host) {
		h.Changes = append(h.Changes, host.Change{Step: host.ChangeActivates, Deploy: "x", System: "old", Before: SystemSnapshot(*h)})
	})
	assessedRows{
		"a healthy host":                  {h, "reboot helps"},
		"a staged system":                 {h.staged(), "reboot helps"},
		"a switch after the staging":      {h.staged().with(staged(false)), "reboot helps"},
		"staged, without a history":       {h.staged().with(func(h *host.Host) { h.Generations = nil }), "reboot helps"},
		"staged, with another entry":      {h.staged().with(entry("old")), ""},
		"a system on test":                {h.tested(), ""},
		"the entry was made all the same": {h.failed(Unfinalized, host.Failure{}), "reboot helps"},

		"the loader has failed":            {h.with(unmade("new")), "entry failed"},
		"on the system on test":            {h.tested().with(unmade("fix")), "entry failed"},
		"on the staged system":             {h.staged().with(unmade("next")), "entry failed"},
		"on a system that is gone":         {h.with(unmade("old")), "reboot helps"},
		"it is still at work":              {h.with(unmade("new")).ran(host.Run{Name: "boot", State: "running", System: "new"}), "reboot helps"},
		"only the history shows that":      {h.with(entry("old")).failed(Unfinalized, host.Failure{}), "entry failed"},
		"it shows another failure":         {h.with(entry("old")).failed(Degraded, host.Failure{}), ""},
		"the note is newer than that line": {h.with(unmade("new")).failed(Unfinalized, host.Failure{System: "old"}), "entry failed"},
		"a host without a profile":         {h.with(func(h *host.Host) { h.Profile = "" }), "reboot helps"},

		"another system was booted":       {h.leftDefault(), "not-booted"},
		"the profile was set again since": {passedOver.with(staged(true)), "not-booted"},
		"a rollback without its entry":    {rolledBack, "rolled-back"},
		"somebody has chosen it again":    {rolledBack.with(staged(true)), "reboot helps"},
		"a default that has failed":       {failed, "failed"},
		"the failed default still runs":   {failed.with(func(h *host.Host) { h.Running = "new" }), "reboot helps"},
	}.check(t, func(a Assessment) string {
		text := string(a.RejectedDefault)
		if a.EntryFailed {
			text += "entry failed"
		}
		if a.RebootHelps {
			text += "reboot helps"
		}
		return text
	})
}

func TestAssessWhetherTheRunningSystemMayBecomeTheDefault(t *testing.T) {
	const failed, unread = "the activation itself has not succeeded", "the host's units could not be listed"
	h := afterDeploy().tested()
	units := []string{"app"}
	degraded := h.failed(Degraded, host.Failure{Units: units})
	assessedRows{
		"only units have failed":       {degraded, ""},
		"no failure is known":          {h, failed},
		"a switch has left its lists":  {degraded.with(func(h *host.Host) { h.Lists = []string{"start-list"} }), failed},
		"systemd gave no answer":       {degraded.with(func(h *host.Host) { h.UnitsUnread = "no bus" }), unread},
		"degraded without a unit":      {h.failed(Degraded, host.Failure{}), failed},
		"only a step has failed":       {h.failed(AfterFailed, host.Failure{Step: "warm"}), ""},
		"something else came after it": {h.failed(AfterFailed, host.Failure{}), failed},
		"the script has failed":        {h.failed(ActivationFailed, host.Failure{Units: units, Step: "warm"}), failed},
	}.check(t, func(a Assessment) string { return a.EntryObstacle })
}

func TestWhichSystemsAHostHasLeft(t *testing.T) {
	h := afterDeploy()
	rescued := func(r host.Rescue) assessed {
		return h.tested().with(func(h *host.Host) { h.Running, h.Rescue = "new", r })
	}
	left := func(f host.Failure) assessed {
		f.System = "fix"
		return h.failed(NoLogin, f)
	}
	for name, c := range map[string]struct {
		host   assessed
		system string
		want   bool
	}{
		"an earlier good one":               {h, "old", false},
		"one that was rolled back":          {h.rolledBack(), "new", true},
		"a staged one":                      {h.staged(), "next", false},
		"one with a failed unit":            {left(host.Failure{Units: []string{"app"}}), "fix", true},
		"one with a failed step":            {left(host.Failure{Step: "warm"}), "fix", true},
		"one with a failed snippet":         {left(host.Failure{Snippet: "users"}), "fix", true},
		"one without a fault of its own":    {left(host.Failure{}), "fix", false},
		"one that a deploy has rolled back": {h.failed(WentBack, host.Failure{System: "fix"}), "fix", true},
		"one that went into emergency mode": {rescued(host.Rescue{Run: "t", Emergency: true}), "fix", true},
		"one whose switch was stuck":        {rescued(host.Rescue{Run: "t", Stuck: true}), "fix", true},
		"one that only lacked a login":      {rescued(host.Rescue{Run: "t"}), "fix", false},
		"a torn note of a rescue":           {rescued(host.Rescue{Stuck: true}), "other", false},
		"another one has failed":            {left(host.Failure{Step: "warm"}), "old", false},
		"a failed one that still runs":      {h.unproven("old", "new", "app"), "new", false},
		"without a history":                 {h.rolledBack().with(func(h *host.Host) { h.Generations = nil }), "new", false},
	} {
		if got := c.host.assess().HasLeft(c.host.Host, c.system); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestDescribeEachFailure(t *testing.T) {
	for _, c := range []struct {
		failure host.Failure
		want    string
	}{
		{host.Failure{Step: "warm", Snippet: "users"}, `the step "warm" failed in the last deploy`},
		{host.Failure{Snippet: "users", Units: []string{"a"}}, "the activation snippet 'users' failed in the last deploy"},
		{host.Failure{Units: []string{"a", "b"}}, "a, b failed in the last deploy"},
		{host.Failure{Units: []string{"nginx"}}, "nginx could not be reloaded in the last deploy"},
		{host.Failure{Units: []string{"a", "nginx"}}, "a failed, and nginx could not be reloaded in the last deploy"},
		{host.Failure{Verdict: string(RolledBack)}, "no SSH login succeeded after the last deploy"},
		{host.Failure{Verdict: string(NoLogin)}, "no SSH login succeeded after the last deploy"},
		{host.Failure{Verdict: string(Unfinalized)}, `the last deploy ended as "unfinalized"`},
	} {
		if got := (Assessment{Damage: Damage{Unreloaded: []string{"nginx"}}}).DescribeFailure(&c.failure); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestAssessOffersNoRollbackAwayFromTheData(t *testing.T) {
	back := afterDeploy().rolledBack()
	downgrades, units := map[string][]string{"old": {"db"}}, []string{"app"}
	downgraded := back.failed(Degraded, host.Failure{Units: units, Downgrades: downgrades})
	appFails := func(h *host.Host) { h.FailedUnits = units }
	oldSecrets := func(h *host.Host) { h.OldSecrets = h.Running }
	noted := host.Failure{Units: units, Downgrades: downgrades, FailedDowngrades: []string{"mail"}}
	assessedRows{
		"a failure without a downgrade":  {back.failed(Degraded, host.Failure{Units: units}).with(appFails), `[] "first"`},
		"a failure after one":            {downgraded.with(appFails), `[db] ""`},
		"the units work again":           {downgraded, `[] "first"`},
		"a new secret may be the cause":  {downgraded.with(appFails).with(oldSecrets), `[] "first"`},
		"the deploy has noted the cause": {back.failed(Degraded, noted).with(appFails), `[mail] ""`},
		"a repair that keeps the system": {afterDeploy().failed(Degraded, noted).with(oldSecrets), `[mail] "new"`},
	}.check(t, func(a Assessment) string { return fmt.Sprintf("%v %q", a.FailedDowngrades, a.Rollback.System) })
}

func TestWhichPendingPartsBelongToTheKernel(t *testing.T) {
	for part, want := range map[string]bool{"kernel": true, "kernel-modules": true, "initrd": false} {
		if got := HasKernelParts([]string{part}); got != want {
			t.Errorf("%s: got %t", part, got)
		}
	}
}

func timerOf(deploy, state, system string) host.Run {
	return host.Run{ID: deploy, Name: "back", State: state, System: system}
}

func TestWhetherTheTimerUndidASystem(t *testing.T) {
	tested := afterDeploy().tested()
	h := tested.with(func(h *host.Host) { h.Running = "new" })
	followedBy := func(c host.Change) func(*host.Host) { return func(h *host.Host) { h.Changes = append(h.Changes, c) } }
	fired := h.ran(timerOf("t", "ended", "new"))
	for name, c := range map[string]struct {
		host   assessed
		system string
		want   bool
	}{
		"no timer":                     {h, "fix", false},
		"it has fired":                 {fired, "fix", true},
		"it is still at work":          {h.ran(timerOf("t", "running", "new")), "fix", false},
		"the system runs again":        {tested.ran(timerOf("t", "ended", "new")), "fix", false},
		"a system that never came":     {fired, "other", false},
		"another system came later":    {fired.with(followedBy(host.Change{Step: host.ChangeActivates, Deploy: "u", System: "other"})), "fix", true},
		"a later line changed nothing": {fired.with(followedBy(host.Change{Step: host.ChangeKeeps, Deploy: "u", System: "fix"})), "fix", true},
		"only its rescue is noted":     {h.with(func(h *host.Host) { h.Rescue.Run = "t" }), "fix", true},
		"only the verdict is noted":    {h.failed(RolledBack, host.Failure{System: "fix"}), "fix", true},
		"another verdict is":           {h.failed(WentBack, host.Failure{System: "fix"}), "fix", false},
		"that of another system is":    {h.failed(RolledBack, host.Failure{System: "other"}), "fix", false},
	} {
		if got := TimerUndid(c.host.Host, c.system); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestWhetherAHostHasRestoredItsSecrets(t *testing.T) {
	var h assessed
	timer := timerOf("2", "ended", "new")
	activation := func(deploy, system string) host.Run {
		return host.Run{ID: deploy, Name: host.Activating, System: system}
	}
	last := func(step host.ChangeStep, purpose host.ChangePurpose, before string) assessed {
		change := host.Change{Step: step, Purpose: purpose, Deploy: "2", System: "new", Before: host.Snapshot{Running: before, Profile: before}}
		return h.with(func(h *host.Host) { h.Changes = []host.Change{change} })
	}
	rotated := func(deploy string) func(*host.Host) {
		return func(h *host.Host) { h.SecretFacts.Rotations = []host.Change{{Deploy: deploy}} }
	}
	failure := last(host.ChangeKeeps, host.ForFailure, "new")
	for name, c := range map[string]struct {
		host assessed
		want bool
	}{
		"no history":                        {h, false},
		"the timer has":                     {h.ran(activation("1", "old"), activation("2", "new"), timer), true},
		"the timer has restored a system":   {h.ran(activation("2", "fix"), timer), false},
		"the timer is still at work":        {h.ran(timerOf("2", "running", "new")), false},
		"the last run is no timer":          {h.ran(host.Run{Name: host.Activating, State: "ended"}), false},
		"a rotation has followed the timer": {h.ran(timer).with(rotated("3")), false},
		"a failed deploy has":               {failure, true},
		"that of its own rotation":          {failure.with(rotated("2")), true},
		"a rotation has followed it":        {failure.with(rotated("3")), false},
		"a failed deploy has switched back": {last(host.ChangeActivates, host.ForFailure, "new"), false},
		"a watch has ended":                 {last(host.ChangeKeeps, host.ForWatch, "new"), false},
		"a rollback has":                    {last(host.ChangeActivates, host.ForRollback, "new"), true},
		"a rollback has left a system":      {last(host.ChangeActivates, host.ForRollback, "fix"), false},
	} {
		if got := RestoredSecrets(c.host.Host); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
