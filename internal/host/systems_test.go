package host

import "testing"

func TestWhatAHostBoots(t *testing.T) {
	type answer struct {
		Next          string
		Boots, Proven bool
	}
	of := func(lines ...string) (a answer) {
		h := answering(lines...)
		a.Next = h.NextBoot()
		a.Boots, a.Proven = h.Boots("/new")
		return a
	}
	const profile, grub, container = "profile /new", "loader grub", "container lxc"
	rows[answer]{
		"profile and entry":            {of(profile, grub, "boot-entry /new"), answer{"/new", true, true}},
		"only the entry":               {of("profile /old", grub, "boot-entry /new"), answer{"/new", false, true}},
		"only the profile":             {of(profile, grub, "boot-entry /old"), answer{"/old", false, true}},
		"the loader has failed":        {of(profile, grub, "boot-entry /new", "unmade-entry /new"), answer{"/new", false, false}},
		"an unknown loader":            {of(profile), answer{"/new", true, false}},
		"an unknown loader has failed": {of(profile, "unmade-entry /new"), answer{"", false, false}},
		"a container":                  {of(profile, container), answer{"/new", true, true}},
		"a container ignores entries":  {of(profile, container, grub, "boot-entry /old"), answer{"/new", true, true}},
		"no system":                    {of("no-system yes"), answer{"", true, true}},
	}.check(t)
}

func TestUpdatedByTheWatch(t *testing.T) {
	full := answering("running /gui", "specialisation /new /gui gui", "profile /new", "boot-id a", "failed old")
	updated := func(running string) []any {
		h := full.UpdatedBy(answering("running "+running, "booted /b", "boot-id b", "failed app"))
		return []any{h.Systems, h.BootID, h.Booted, h.FailedUnits}
	}
	rows[[]any]{
		"the same system": {updated("/gui"), []any{full.Systems, "b", "/b", []string{"app"}}},
		"another system":  {updated("/old"), []any{Systems{Running: "/old", Profile: "/new"}, "b", "/b", []string{"app"}}},
	}.check(t)
}

func TestSpecialisationsOfAHost(t *testing.T) {
	const gui, oldGUI = "specialisation /new /gui my gui", "specialisation /old /old-gui gui"
	rows[string]{
		"the base of one":            {answering(oldGUI, gui).BaseOf("/gui"), "/new"},
		"the base of a base":         {answering(gui).BaseOf("/old"), "/old"},
		"one that is in the profile": {answering(gui, "profile /gui").BaseOf("/gui"), "/gui"},
		"the name of the running":    {answering(gui, "running /gui").Specialisation, "my gui"},
	}.check(t)
	rows[map[string]string]{
		"a stored system":  {answering(oldGUI, gui, "valid yes").SpecialisationsOfWanted("/new"), map[string]string{"my gui": "/gui"}},
		"a missing system": {answering(gui).SpecialisationsOfWanted("/new"), nil},
		"an inspected one": {System{Specialisations: map[string]System{"gui": {Toplevel: "/gui"}}}.Offered(), map[string]string{"gui": "/gui"}},
	}.check(t)
	rows[bool]{
		"not inspected":        {System{}.Offered() == nil, true},
		"inspected, with none": {System{Specialisations: map[string]System{}}.Offered() == nil, false},
	}.check(t)
	pending := func(lines ...string) []string {
		return answering(append(lines, gui, "reboot-pending kernel")...).RebootPending
	}
	rows[[]string]{
		"its base was booted":       {pending("running /gui", "booted /new"), nil},
		"another system was booted": {pending("running /gui", "booted /old"), []string{"kernel"}},
		"none runs":                 {pending("running /new"), []string{"kernel"}},
		"a container":               {pending("container lxc"), nil},
	}.check(t)
}

func TestNameOfASystem(t *testing.T) {
	h := answering("running /new", "past 3 0 /old x", "past 1 0 /old x", "past 4 0 /new x")
	rows[string]{
		"its newest generation": {h.NameOf("/old"), "generation 3"},
		"the running system":    {h.NameOf("/new"), "another system"},
		"no generation":         {h.NameOf("/gone"), "another system"},
	}.check(t)
}

func TestRunsOfAHost(t *testing.T) {
	const tested, undone = "run a test ended 0 /new", "run a back ended 0 /old"
	rolledBack := func(lines ...string) bool { return answering(append(lines, "running /old")...).LastRollback() != nil }
	isActive := func(line string) bool { return answering(line).ActiveRun("boot", "/new") != nil }
	isSwitching := func(line string) bool { return answering(line).Switching() }
	rows[bool]{
		"rollback: the timer has fired":       {rolledBack(tested, undone), true},
		"rollback: a dry run has followed":    {rolledBack(tested, undone, "run b dry-activate ended 0 /fix"), true},
		"rollback: an activation follows":     {rolledBack(tested, undone, "run b test ended 1 /fix"), false},
		"rollback: no timer":                  {rolledBack(tested), false},
		"rollback: the timer of another run":  {rolledBack(tested, "run b back ended 0 /old"), false},
		"rollback: it is under way":           {rolledBack(tested, "run a back running - /old"), false},
		"rollback: the host has moved on":     {rolledBack(tested, "run a back ended 0 /older"), false},
		"rollback: the system was the same":   {rolledBack("run a test ended 0 /old", undone), false},
		"active: it runs":                     {isActive("run a boot running - /new"), true},
		"active: it has ended":                {isActive("run a boot ended 0 /new"), false},
		"active: another part":                {isActive("run a test running - /new"), false},
		"active: another system":              {isActive("run a boot running - /old"), false},
		"switching: an activation":            {isSwitching("run a test running - /new"), true},
		"switching: the timer's activation":   {isSwitching("run a back running - /old"), true},
		"switching: a boot entry":             {isSwitching("run a boot running - /new"), false},
		"switching: a finished activation":    {isSwitching(tested), false},
		"goes back: a timer that waits":       {(&Run{Name: "back", State: "waiting"}).GoesBack(), false},
		"goes back: a timer that is disarmed": {(&Run{Name: "back", State: "confirmed"}).GoesBack(), false},
	}.check(t)

	describe := func(run string) string { return answering("run a " + run + " /old").Runs[0].Describe() }
	const returned = "the host rolled back to /old, since no test login had confirmed the new system in time"
	rows[string]{
		"waiting":                      {describe("back waiting -"), "the host rolls back to /old unless a test login confirms the new system in time"},
		"running":                      {describe("test running -"), "is running"},
		"cut":                          {describe("test cut -"), "was cut off"},
		"a rollback":                   {describe("back ended 0"), returned},
		"a rollback with failed units": {describe("back ended 4"), returned},
		"a failed rollback":            {describe("back ended 1"), "ended with 1"},
		"an activation":                {describe("test ended 4"), "ended with 4"},
	}.check(t)
}

func TestWhatAChangeSays(t *testing.T) {
	run := Change{Deploy: "d", Run: &RunRecord{ID: "first", Retry: "retry"}}
	keeps := func(running, profile string) bool {
		return Change{System: "/a", Before: Snapshot{Running: running, Profile: profile}}.KeepsSystem()
	}
	rows[bool]{
		"of its deploy":         {Change{Deploy: "d"}.IsOf("d"), true},
		"of its run":            {run.IsOf("first"), true},
		"of its retry":          {run.IsOf("retry"), true},
		"of another run":        {run.IsOf("other"), false},
		"without a run":         {Change{Deploy: "d"}.IsOf("other"), false},
		"no name is no retry":   {Change{Deploy: "d", Run: &RunRecord{ID: "first"}}.IsOf(""), false},
		"it ran and booted":     {keeps("/a", "/a"), true},
		"it only ran":           {keeps("/a", "/b"), false},
		"it was only a default": {keeps("/b", "/a"), false},
	}.check(t)

	const id = "20240101T120000-abc"
	began := func(c Change) string { return c.Began().Format("15:04:05") }
	rows[string]{
		"by its id":                {began(Change{Deploy: id}), "12:00:00"},
		"by its run":               {began(Change{Deploy: id, Run: &RunRecord{Time: clock(11, 0)}}), "11:00:00"},
		"a rollback's later start": {began(Change{Deploy: id, Started: clock(12, 1)}), "12:01:00"},
		"its earlier start":        {began(Change{Deploy: id, Started: clock(11, 0)}), "12:00:00"},
	}.check(t)

	order := func(times string) LinkOrder { return answering("link-times " + times).LinkOrder }
	rows[LinkOrder]{
		"activated after all":  {order("3 1 2"), LinkOrder{}},
		"booted and then set":  {order("1 2 3"), LinkOrder{SinceBoot: true, Staged: true}},
		"all at the same time": {order("1 1 1"), LinkOrder{SinceBoot: true}},
	}.check(t)
}

func TestWhichChangesAreKept(t *testing.T) {
	const watch, run = `"watch":{"state":"passed"}`, `"run":{"id":"r"}`
	for line, want := range map[string]bool{
		`test 1 {"system":"/a"}`:                                    true,
		`trial 1 {"system":"/a"}`:                                   true,
		`boot 1 {"system":"/a","purpose":"fallback"}`:               true,
		`boot x {"system":"/a","purpose":"rollback"}`:               true,
		`kept 1 {"system":"/a","purpose":"failure"}`:                true,
		`kept 1 {"system":"/a","purpose":"watch",` + watch + `}`:    true,
		`kept 1 {"system":"/a","purpose":"watch"}`:                  false,
		`test 1 {"system":"/a","purpose":"watch",` + watch + `}`:    false,
		`kept 1 {"system":"/a","purpose":"later",` + watch + `}`:    false,
		`later 1 {"system":"/a"}`:                                   false,
		`test 1 {"system":"/a b"}`:                                  false,
		`test 1 {"system":"/a",` + run + `,"secrets":["password"]}`: true,
		`test 1`: false,
	} {
		if got := len(answering("change "+line).Changes) == 1; got != want {
			t.Errorf("%s: kept is %t", line, got)
		}
	}
}
