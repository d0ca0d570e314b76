package host

import (
	"strings"
	"testing"
)

func TestWhyAServiceIsNotRestarted(t *testing.T) {
	rows[string]{
		"its own obstacle": {Input{Unit: "a", Obstacle: ForbidsRestart, Blocker: "a"}.WhyManual(), "it forbids restarts"},
		"that of another":  {Input{Unit: "a", Obstacle: ForbidsRestart, Blocker: "b"}.WhyManual(), "that would also restart b, which forbids restarts"},
	}.check(t)
}

func TestStaleServices(t *testing.T) {
	// Each input is "UNIT KIND PATH OBSTACLE RANK AFFECTED…", with a dash for none.
	stale := func(inputs ...string) (h Host) {
		for _, line := range inputs {
			word := strings.Fields(line)
			in := Input{Unit: word[0], Kind: InputKind(word[1]), Path: strings.Trim(word[2], "-"), Rank: int(word[4][0]), Affected: word[5:]}
			if word[3] != "-" {
				in.Manual, in.Obstacle, in.Blocker = true, Obstacle(word[3]), word[len(word)-1]
			}
			h.addStale(in)
		}
		return h
	}
	const app, db = "app secret /s - 1 app", "db secret /s - 2 db"
	const heldDB, job = "db secret /s timer 2 db backup", "backup secret /s timer 0 backup"
	const setup = "setup secret /s finished 2 setup"
	byDefault := func(inputs ...string) []string { return stale(inputs...).Stale.ByDefault().Units() }
	mixed := stale(app, "own unit - - 1 own", "vpn file /f forbidden 1 vpn", job).Stale
	rows[[]string]{
		"in the order of their start, once": {stale(app, db, db, "app file /f - 1 app").Stale.Units(), []string{"db", "app"}},
		"a routine unit's file":             {stale("dbus.service file /f - 1 dbus.service").Stale.Units(), nil},
		"a routine unit's secret":           {stale("dbus.service secret /s - 1 dbus.service").Stale.Units(), []string{"dbus.service"}},
		"restartable":                       {mixed.Restartable().Units(), []string{"app"}},
		"by hand":                           {mixed.ToRestartByHand(), []string{"app", "own", "vpn"}},
		"with an obstacle":                  {mixed.With(TimerJob).Units(), []string{"backup"}},

		"a backup holds back all users of a secret": {stale(app, heldDB).Stale.With(WaitsForSharer).Units(), []string{"app"}},
		"also those that come later":                {stale(heldDB, app).Stale.Restartable().Units(), nil},
		"and nobody is told to restart them":        {stale(heldDB, app).Stale.ToRestartByHand(), nil},
		"but not the users of another secret":       {stale("web secret /t - 1 web", heldDB, "api secret /t - 1 api").Stale.Restartable().Units(), []string{"api", "web"}},
		"nor those of a file":                       {stale("web file /s - 1 web", heldDB).Stale.Restartable().Units(), []string{"web"}},
		"another obstacle holds back nobody":        {stale(app, "db secret /s forbidden 2 db other").Stale.Restartable().Units(), []string{"app"}},

		"by default, a secret restarts its users":   {byDefault(app, db), []string{"db", "app"}},
		"but a file doesn't":                        {byDefault("web file /f - 1 web"), nil},
		"nor a secret that a finished job has used": {byDefault(app, db, setup), nil},
		"not even for a second secret":              {byDefault(app, setup, "app secret /t - 1 app", "api secret /t - 1 api"), []string{"api"}},
		"or with a service that they require":       {byDefault(app, setup, "cache secret /t - 2 cache app"), nil},
		"the job has used another secret":           {byDefault(app, "setup secret /t finished 2 setup"), []string{"app"}},
		"a job only requires one of the users":      {byDefault(app, "db secret /s finished 2 db setup"), []string{"app"}},
		"a timer's job reads it again by itself":    {byDefault(app, job), []string{"app"}},
		"restartStale ignores the finished job":     {stale(app, setup).Stale.Restartable().Units(), []string{"app"}},

		"notes": {
			stale(db, app, app, "own unit - - 1 own", "vpn file /f - 1 vpn").StaleNotes(),
			[]string{"changed, but not restarted: own", "still using the old file /f: vpn", "still using the old secret /s: app, db"},
		},
		"no answer": {answering("stale-unread yes").StaleNotes(), []string{"could not check whether services still use old secrets or files"}},
	}.check(t)
}

func TestClosedPortsComeOnce(t *testing.T) {
	got := answering("closed-port 80 web silent", "closed-port 80 web silent", "closed-port 81 api listening").ClosedPorts
	rows[[]ClosedPort]{"two addresses": {got, []ClosedPort{{80, "web", true}, {81, "api", false}}}}.check(t)
}
