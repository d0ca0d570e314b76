package host

import "testing"

func TestUnitProperties(t *testing.T) {
	unit := func(properties string) Unit { return answering("unit a " + properties).Units[0] }
	ran := func(began, ended, left, more string) Unit {
		return unit("ExecMainStartTimestampMonotonic=" + began + " ExecMainExitTimestampMonotonic=" + ended + " ActiveExitTimestampMonotonic=" + left + " " + more)
	}
	rows[Unit]{
		"nothing special":       {unit("ActiveState=active"), Unit{Name: "a", Active: "active"}},
		"a trigger":             {unit("TriggeredBy=a.timer Type=oneshot"), Unit{Name: "a", Triggered: true, Oneshot: true}},
		"a socket with a job":   {unit("ServiceRuns=yes Job=7"), Unit{Name: "a", ServiceRuns: true, Queued: true}},
		"a failed reload":       {unit("ReloadResult=timeout"), Unit{Name: "a", ReloadFailed: true}},
		"lists of dependencies": {unit("WantedBy=x WantedBy=b c BoundBy=d"), Unit{Name: "a", WantedBy: []string{"b", "c", "d"}}},
	}.check(t)
	rows[bool]{
		"skipped: an unmet condition": {unit("ConditionResult=no ConditionTimestampMonotonic=1").Skipped, true},
		"skipped: a met condition":    {unit("ConditionResult=yes ConditionTimestampMonotonic=1").Skipped, false},
		"skipped: never started":      {unit("ConditionResult=no ConditionTimestampMonotonic=0").Skipped, false},

		"busy: it is running":              {unit("SubState=running").Busy, true},
		"busy: its process runs":           {ran("1", "0", "0", "").Busy, true},
		"busy: its process ended":          {ran("1", "2", "0", "").Busy, false},
		"done: never started":              {ran("0", "0", "0", "").Done, false},
		"done: a job":                      {ran("1", "2", "0", "").Done, true},
		"done: a job that follows at once": {ran("2", "3", "2", "").Done, true},
		"done: it ended by itself":         {ran("1", "2", "2", "").Done, true},
		"done: it was told to stop":        {ran("1", "3", "2", "").Done, false},
		"done: it was never ready":         {ran("1", "2", "0", "Type=notify").Done, false},
		"done: it should remain":           {ran("1", "2", "0", "RemainAfterExit=yes").Done, false},
	}.check(t)

	units := answering("unit b ActiveState=failed WantedBy=x y", "unit a ActiveState=inactive", "unit-before b ActiveState=active").Units
	rows[[]string]{
		"lines":   {units.Lines(), []string{"a ActiveState=inactive WantedBy=", "b ActiveState=failed WantedBy=x y"}},
		"before":  {units.Before().Lines(), []string{"b ActiveState=active WantedBy="}},
		"names":   {units.Names(func(u Unit) bool { return u.Active == "failed" }), []string{"b"}},
		"by name": {units.ByName()["b"].WantedBy, []string{"x", "y"}},
	}.check(t)
}
