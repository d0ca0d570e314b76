package stale

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func uses(unit string, kind host.InputKind, path string) host.Input {
	return host.Input{Unit: unit, Kind: kind, Path: path, Affected: []string{unit}}
}

func held(in host.Input, obstacle host.Obstacle) host.Input {
	in.Manual, in.Obstacle, in.Blocker = true, obstacle, in.Unit
	return in
}

var (
	app    = uses("app", host.SecretInput, "/run/secrets/db")
	web    = uses("web", host.FileInput, "/etc/web.conf")
	worker = uses("worker", host.UnitInput, "")
	vpn    = host.Input{Unit: "vpn", Kind: host.SecretInput, Path: "/run/secrets/vpn", Affected: []string{"vpn"}, Carrier: "vpn"}
)

type change = func(*Input)

// planFor begins with a guarded switch from /old to /new.
func planFor(changes ...change) Plan {
	in := Input{Activates: true, Found: host.Stale{app, web, worker, vpn}, MayBeGuarded: true, Running: "/old", Next: "/new", SwitchesFrom: "/old"}
	for _, c := range changes {
		c(&in)
	}
	return Decide(in)
}

func setting(on bool) change { return func(in *Input) { in.Setting = &on } }
func upToDate(in *Input)     { in.Next, in.SwitchesFrom = in.Running, "" }
func rotates(in *Input)      { in.PlacesSecrets = true }
func upgrades(in *Input)     { in.BringsMajorUpgrade = true }

func TestWhatRestarts(t *testing.T) {
	for name, tt := range map[string]struct {
		changes       []change
		units, refuge string
	}{
		"by default, the users of secrets":   {nil, "app vpn", "/old"},
		"with restartStale, also of files":   {[]change{setting(true)}, "app vpn web", "/old"},
		"none if it is off":                  {[]change{setting(false)}, "", "/old"},
		"none without an activation":         {[]change{func(in *Input) { in.Activates = false }}, "", "/old"},
		"none before a reboot":               {[]change{func(in *Input) { in.Reboots = true }}, "", "/old"},
		"none on a host without any":         {[]change{func(in *Input) { in.Found = host.Stale{web} }}, "", "/old"},
		"never the deploy's own service":     {[]change{setting(true), func(in *Input) { in.OwnService = "app" }}, "vpn web", "/old"},
		"no carrier without a guard":         {[]change{rotates, func(in *Input) { in.MayBeGuarded = false }}, "app", ""},
		"no carrier without a switch":        {[]change{upToDate}, "app", ""},
		"even if new secrets have a guard":   {[]change{upToDate, rotates}, "app", "/old"},
		"nor if the guard returns further":   {[]change{rotates, func(in *Input) { in.SwitchesFrom = "/older" }}, "app", "/older"},
		"no guard undoes a major upgrade":    {[]change{upgrades}, "app", ""},
		"unless new secrets may lock us out": {[]change{upgrades, rotates}, "app vpn", "/old"},
	} {
		p := planFor(tt.changes...)
		units := strings.Join(p.ToRestart(p.in.Found).Units(), " ")
		if units != tt.units || p.Refuge != tt.refuge || p.IsDue != (units != "") {
			t.Errorf("%s: restarts %q with the refuge %q; is due: %t", name, units, p.Refuge, p.IsDue)
		}
	}
}

func TestWhyAServiceWasLeft(t *testing.T) {
	setup := held(uses("setup", host.SecretInput, app.Path), host.FinishedJob)
	for name, tt := range map[string]struct {
		plan      Plan
		left      host.Stale
		hasFailed bool
		want      []string
	}{
		"a file, by default":   {planFor(), host.Stale{web, worker}, true, []string{"deploy.restartStale is not true: web"}},
		"the setting is off":   {planFor(setting(false)), host.Stale{app, web}, false, []string{"deploy.restartStale is not true: app, web"}},
		"a failed deploy":      {planFor(setting(true)), host.Stale{app, web}, true, []string{"the deploy has failed: app, web"}},
		"no reason is known":   {planFor(), host.Stale{app}, false, nil},
		"the host's own words": {planFor(setting(false)), host.Stale{held(app, host.ForbidsRestart)}, false, []string{"it forbids restarts: app"}},
		"a job has used it": {planFor(), host.Stale{app, setup}, true, []string{
			"a finished job that has used the secret must run again first: app", "it is a finished job that may not be safe to run again: setup",
		}},
		"which restartStale overrides": {planFor(setting(true)), host.Stale{app, setup}, false, []string{"it is a finished job that may not be safe to run again: setup"}},
	} {
		var want []string
		for _, why := range tt.want {
			want = append(want, "not restarted, because "+why)
		}
		if got := tt.plan.Notes(tt.left, tt.hasFailed); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestWhoSharesAChangedSecret(t *testing.T) {
	db := uses("db", host.SecretInput, app.Path)
	password := func(isChanged bool) change {
		return func(in *Input) {
			in.Secrets = []Secret{{Name: "password", Units: []string{"shop", "sql"}, IsChanged: isChanged}}
		}
	}
	triggered := func(wantedBy ...string) Switched {
		return Switched{Units: host.Units{{Name: "shop", Active: "failed", Triggered: true, WantedBy: wantedBy}}}
	}
	kept := Switched{OldSecrets: []string{"password"}}
	for name, tt := range map[string]struct {
		plan Plan
		now  Switched
		want string
	}{
		"a partner of a service that restarts": {planFor(), Switched{Stale: host.Stale{app}, Sharers: host.Stale{db}}, "db"},
		"not of one that stays":                {planFor(setting(false)), Switched{Stale: host.Stale{app}, Sharers: host.Stale{db}}, ""},
		"not with another secret":              {planFor(), Switched{Stale: host.Stale{vpn}, Sharers: host.Stale{db}}, ""},
		"not if it forbids a restart":          {planFor(), Switched{Stale: host.Stale{app}, Sharers: host.Stale{held(db, host.ForbidsRestart)}}, ""},

		"the units of our own secret":      {planFor(password(true)), Switched{Failed: []string{"shop"}}, "shop sql"},
		"not if it is unchanged":           {planFor(password(false), rotates), Switched{}, ""},
		"unless an earlier try changed it": {planFor(password(false), rotates), kept, "shop sql"},
		"and this job goes on with that":   {planFor(password(false)), kept, ""},
		"not if none has the old value":    {planFor(password(true)), Switched{Failed: []string{"shop"}, Units: host.Units{{Name: "sql", Active: "inactive"}}}, ""},
		"not a timer's job":                {planFor(password(true)), triggered(), "sql"},
		"but a daemon with a socket":       {planFor(password(true)), triggered("multi-user.target"), "shop sql"},
	} {
		if got := strings.Join(tt.plan.Sharers(tt.now), " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
