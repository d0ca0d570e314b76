package host

import (
	"slices"
	"testing"
)

// excusesOf returns the excuses of the first unit, in a value without its other facts.
func excusesOf(lines ...string) Unit {
	u := answering(lines...).Units[0]
	return Unit{Transient: u.Transient, EarlierJob: u.EarlierJob, SameJobIn: u.SameJobIn, SameNetworkIn: u.SameNetworkIn}
}

func TestExcusesOfJobs(t *testing.T) {
	const (
		failure = "failure a.service LoadState=loaded ActiveState=failed InvocationID=1 TriggeredBy=a.timer WantedBy= InactiveExitTimestampMonotonic=61000000 "
		trigger = "trigger a.timer SubState=waiting LastTriggerUSecMonotonic=1min 500ms "
		later   = "InactiveExitTimestampMonotonic=70000000"
		ran     = "noted a.service ActiveState=active SubState=running InvocationID=1"
		began   = "noted a.service ActiveState=activating SubState=start InvocationID=1"
	)
	job := func(service, timer string, more ...string) Unit {
		return excusesOf(slices.Concat([]string{failure + service, trigger + timer, "same-files a.service /old"}, more)...)
	}
	var none Unit
	unchanged := Unit{SameJobIn: []string{"/old"}}
	earlier := Unit{EarlierJob: true}
	rows[Unit]{
		"its timer has started it":         {job("", ""), unchanged},
		"it runs again":                    {job("", "SubState=running"), unchanged},
		"one of two timers has":            {job("TriggeredBy=b.timer a.timer", "", "trigger b.timer SubState=waiting LastTriggerUSecMonotonic=0"), unchanged},
		"the timer elapses between two":    {job("", "LastTriggerUSecMonotonic=1min 10s", failure+later), unchanged},
		"somebody has started it later":    {job(later, ""), none},
		"or before the timer":              {job("InactiveExitTimestampMonotonic=59000000", ""), none},
		"a secret of it changes":           {job("", "", "changed-secret a.service"), none},
		"a target wants it":                {job("WantedBy=a.target", "", ran), none},
		"a unit upholds it":                {job("UpheldBy=b.service", ""), none},
		"a socket starts it too":           {job("TriggeredBy=a.timer a.socket", ""), none},
		"the timer elapses only once":      {job("", "SubState=elapsed", ran), none},
		"systemd has not shown the timer":  {job("TriggeredBy=b.timer", "", ran), none},
		"systemd has not shown the unit":   {excusesOf(trigger, "same-files a.service /old", ran), none},
		"a run from before the activation": {job("", "", ran), earlier},
		"a run from after it":              {job("InvocationID=2", "", ran), unchanged},
		"an earlier oneshot":               {excusesOf(failure+"Type=oneshot TriggeredBy= WantedBy=a.target", began), earlier},
		"a later oneshot":                  {excusesOf(failure+"Type=oneshot InvocationID=2", began), none},
		"a oneshot without a run":          {excusesOf(failure+"Type=oneshot InvocationID=", "noted a.service ActiveState=activating"), none},
		"a daemon that was starting":       {excusesOf(failure+"Type=notify", began), none},
		"a daemon without a timer":         {excusesOf(failure+"TriggeredBy=", ran), none},

		"it has vanished":           {excusesOf("failure a.service LoadState=not-found ActiveState=inactive"), Unit{Transient: true}},
		"systemd has not loaded it": {excusesOf("failure a.service LoadState=not-found ActiveState=inactive", "has-file a.service"), none},
		"the deploy has removed it": {excusesOf("failure a.service LoadState=not-found ActiveState=failed"), none},
	}.check(t)
}

func TestExcusesOfNetworkWaits(t *testing.T) {
	wait := func(name, before, has string) []string {
		return excusesOf("failure "+name+" Before=shutdown.target "+before, "same-network "+name+" /old",
			"uplink-had "+name+" eth0 inet lease", "link-has "+name+" "+has, "link-has "+name+" wg0 inet 10.0.0.1/8").SameNetworkIn
	}
	const online, lease = "network-online.target", "eth0 inet lease"
	rows[[]string]{
		"the network is as before":    {wait("a-wait-online.service", online, lease), []string{"/old"}},
		"the wait for one link":       {wait("a-wait-online@eth0.service", online, lease), []string{"/old"}},
		"an address is gone":          {wait("a-wait-online.service", online, "eth0 inet route"), nil},
		"it waits for something else": {wait("a-wait-online.service", "app.service", lease), nil},
		"it sets the network up":      {wait("dhcpcd.service", online, lease), nil},
	}.check(t)
}

func TestBlamelessUnits(t *testing.T) {
	units := Units{{Name: "a", Transient: true}, {Name: "b", EarlierJob: true}, {Name: "c", SameJobIn: []string{"/x", "/y"}}, {Name: "d", SameNetworkIn: []string{"/x"}}}
	rows[[]string]{"": {units.Blameless(), []string{"a", "b", "c /x", "c /y"}}}.check(t)
}
