package host

import "testing"

func TestParseInput(t *testing.T) {
	of := func(line string) Input {
		in, err := ParseInput(line)
		if err != nil {
			t.Errorf("%s: %v", line, err)
		}
		return in
	}
	input := func(kind InputKind, path string, reloadable bool) Input {
		return Input{Unit: "a", Kind: kind, Path: path, Reloadable: reloadable, Invocation: "id", Rank: 3, Affected: []string{"a"}}
	}
	manual := func(obstacle Obstacle, blocker string, dependents ...string) Input {
		in := input(SecretInput, "/s", false)
		in.Manual, in.Obstacle, in.Blocker = true, obstacle, blocker
		in.Affected = append(in.Affected, dependents...)
		return in
	}
	rows[Input]{
		"a secret":                  {of("a secret /s - id 3 a"), input(SecretInput, "/s", false)},
		"a reloadable secret":       {of("a reloadable-secret /s - id 3 a"), input(SecretInput, "/s", true)},
		"a file":                    {of("a file /f - id 3 a"), input(FileInput, "/f", true)},
		"a file that systemd reads": {of("a environment /f - id 3 a"), input(FileInput, "/f", false)},
		"a unit":                    {of("a unit /u - id 3 a"), input(UnitInput, "", false)},
		"the last unit blocks":      {of("a secret /s timer id 3 a backup"), manual(TimerJob, "backup", "backup")},
		"a login needs a unit":      {of("a secret /s timer id 3 a sshd.service backup"), manual(NeededForLogin, "sshd.service", "sshd.service", "backup")},
	}.check(t)
	rows[string]{
		"its own obstacle": {manual(ForbidsRestart, "a").WhyManual(), "it forbids restarts"},
		"that of another":  {manual(ForbidsRestart, "b").WhyManual(), "that would also restart b, which forbids restarts"},
	}.check(t)
}

func TestStaleServices(t *testing.T) {
	stale := func(inputs ...string) Host {
		for i := range inputs {
			inputs[i] = "stale " + inputs[i]
		}
		return answering(inputs...)
	}
	const app, db = "app secret /s - id 1 app", "db secret /s - id 2 db"
	const heldDB, job = "db secret /s timer id 2 db backup", "backup secret /s timer id 0 backup"
	const setup = "setup secret /s finished id 2 setup"
	byDefault := func(inputs ...string) []string { return stale(inputs...).Stale.ByDefault().Units() }
	mixed := stale(app, "own unit - - id 1 own", "vpn file /f forbidden id 1 vpn", job).Stale
	rows[[]string]{
		"in the order of their start, once": {stale(app, db, db, "app file /f - id 1 app").Stale.Units(), []string{"db", "app"}},
		"a routine unit's file":             {stale("dbus.service file /f - id 1 dbus.service").Stale.Units(), nil},
		"a routine unit's secret":           {stale("dbus.service secret /s - id 1 dbus.service").Stale.Units(), []string{"dbus.service"}},
		"restartable":                       {mixed.Restartable().Units(), []string{"app"}},
		"by hand":                           {mixed.ToRestartByHand(), []string{"app", "own", "vpn"}},
		"with an obstacle":                  {mixed.With(TimerJob).Units(), []string{"backup"}},

		"a backup holds back all users of a secret": {stale(app, heldDB).Stale.With(WaitsForSharer).Units(), []string{"app"}},
		"also those that come later":                {stale(heldDB, app).Stale.Restartable().Units(), nil},
		"and nobody is told to restart them":        {stale(heldDB, app).Stale.ToRestartByHand(), nil},
		"but not the users of another secret":       {stale("web secret /t - id 1 web", heldDB, "api secret /t - id 1 api").Stale.Restartable().Units(), []string{"api", "web"}},
		"nor those of a file":                       {stale("web file /s - id 1 web", heldDB).Stale.Restartable().Units(), []string{"web"}},
		"another obstacle holds back nobody":        {stale(app, "db secret /s forbidden id 2 db other").Stale.Restartable().Units(), []string{"app"}},

		"by default, a secret restarts its users":   {byDefault(app, db), []string{"db", "app"}},
		"but a file doesn't":                        {byDefault("web file /f - id 1 web"), nil},
		"nor a secret that a finished job has used": {byDefault(app, db, setup), nil},
		"not even for a second secret":              {byDefault(app, setup, "app secret /t - id 1 app", "api secret /t - id 1 api"), []string{"api"}},
		"or with a service that they require":       {byDefault(app, setup, "cache secret /t - id 2 cache app"), nil},
		"the job has used another secret":           {byDefault(app, "setup secret /t finished id 2 setup"), []string{"app"}},
		"a job only requires one of the users":      {byDefault(app, "db secret /s finished id 2 db setup"), []string{"app"}},
		"a timer's job reads it again by itself":    {byDefault(app, job), []string{"app"}},
		"restartStale ignores the finished job":     {stale(app, setup).Stale.Restartable().Units(), []string{"app"}},

		"notes": {
			stale(db, app, app, "own unit - - id 1 own", "vpn file /f - id 1 vpn").StaleNotes(),
			[]string{"changed, but not restarted: own", "still using the old file /f: vpn", "still using the old secret /s: app, db"},
		},
		"no answer": {answering("stale-unread yes").StaleNotes(), []string{"could not check whether services still use old secrets or files"}},
	}.check(t)
}

func TestClosedPortsComeOnce(t *testing.T) {
	got := answering("closed-port 80 web silent", "closed-port 80 web silent", "closed-port 81 api listening").ClosedPorts
	rows[[]ClosedPort]{"two addresses": {got, []ClosedPort{{80, "web", true}, {81, "api", false}}}}.check(t)
}
