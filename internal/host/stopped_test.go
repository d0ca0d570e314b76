package host

import "testing"

const ownFile = " LoadState=loaded FragmentPath=/etc/systemd/system/a "

func TestWhetherAServiceIsStopped(t *testing.T) {
	service := func(properties string, more ...string) Unit {
		const usual = "inactive a.service" + ownFile + "ActiveState=inactive ActiveExitTimestampMonotonic=5 WantedBy=multi-user.target BusName= "
		return answering(append(more, usual+properties)...).Units[0]
	}
	rows[bool]{
		"stopped":                              {service("").Stopped, true},
		"early in the boot, like the firewall": {service("WantedBy=sysinit.target", "target sysinit.target RequiredBy=b.service").Stopped, true},
		"behind another target":                {service("WantedBy= RequiredBy=db.target", "target db.target WantedBy=db.target multi-user.target").Stopped, true},
		"the default target wants it":          {service("WantedBy=graphical.target", "target graphical.target Names=graphical.target default.target").Stopped, true},
		"it stays active without a process":    {service("Type=oneshot RemainAfterExit=yes").Stopped, true},
		"systemd names its store path":         {service("FragmentPath=/nix/store/x-unit/a.service").Stopped, true},
		"a job":                                {service("Type=oneshot RemainAfterExit=no").Stopped, false},
		"only a shutdown wants it":             {service("WantedBy=shutdown.target", "target shutdown.target WantedBy=").Stopped, false},
		"only a service wants it":              {service("WantedBy=b.service").Stopped, false},
		"a generator has made it":              {service("FragmentPath=/run/systemd/generator/a.service").Stopped, false},
		"it has never run":                     {service("ActiveExitTimestampMonotonic=0").Stopped, false},
		"it has failed meanwhile":              {service("ActiveState=failed").Stopped, false},
		"the bus starts it":                    {service("BusName=org.a").Stopped, false},
		"another unit replaces it":             {service("ConflictedBy=b.service").Stopped, false},
	}.check(t)
	rows[Unit]{
		"a stopped service has its state": {service("Job=7"), Unit{Name: "a.service", Load: "loaded", Active: "inactive", Queued: true, Stopped: true}},
		"any other has none":              {service("BusName=org.a"), Unit{Name: "a.service"}},
	}.check(t)
}

func TestWhetherAServiceIsInterrupted(t *testing.T) {
	interrupted := func(lines ...string) bool { return answering(lines...).Units[0].Interrupted }
	const (
		stop     = "told-to-stop a.service"
		service  = "unit-file a.service" + ownFile
		noSocket = "unit-file a.socket LoadState=not-found FragmentPath="
	)
	rows[bool]{
		"it was told to stop":     {interrupted(stop, service, noSocket), true},
		"it has ended by itself":  {interrupted(service, noSocket), false},
		"the new system lacks it": {interrupted(stop, "unit-file a.service LoadState=not-found FragmentPath=", noSocket), false},
		"a socket starts it":      {interrupted(stop, service, "unit-file a.socket"+ownFile), false},
	}.check(t)
}
