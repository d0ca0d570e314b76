package units

import (
	"strings"
	"testing"
)

func TestOnlyStartsThatHappenArePredicted(t *testing.T) {
	const (
		db       = "multi-user.target.wants/db.service | db.service: [Service]; ExecStart=1"
		newDB    = "multi-user.target.wants/db.service | db.service: [Service]; ExecStart=2"
		unit     = " | a.service: [Service]; ExecStart=1"
		archiver = unit + " | db.service.wants/a.service"
		stays    = "; X-RestartIfChanged=false"
		disk     = " | disk.service: [Service]; X-StopIfChanged=false; ExecStart="
		onDisk   = "; [Unit]; Requires=disk.service"
	)
	for name, c := range map[string]struct{ before, after, running, wanted, unstarted string }{
		"wanted by a running service":  {db, db + archiver, "db.service", "", "a.service"},
		"required by one":              {db, db + unit + " | db.service.requires/a.service", "db.service", "", "a.service"},
		"an old unit, newly wanted":    {db + unit, db + archiver, "db.service", "", "a.service"},
		"the service is not restarted": {db + stays, newDB + stays + archiver, "db.service", "", "a.service"},
		"what that unit wants":         {db, db + archiver + " | b.service | a.service.wants/b.service", "db.service", "", "a.service"},
		"the service restarts":         {db, newDB + archiver, "db.service", "a.service", ""},
		"it restarts with another":     {db + onDisk + disk + "1", db + onDisk + disk + "2" + archiver, "db.service disk.service", "a.service", ""},
		"the service is new":           {"", db + archiver, "", "a.service db.service", ""},
		"a target wants it too":        {db, db + archiver + " | multi-user.target.wants/a.service", "db.service", "a.service", ""},
		"the service upholds it":       {db, db + unit + " | db.service.upholds/a.service", "db.service", "a.service", ""},
		"it runs already":              {db + unit, db + archiver, "db.service a.service", "", ""},
		"it was wanted before":         {db + archiver, db + archiver, "db.service", "", ""},
		"its timer starts it":          {db, db + archiver + " | a.timer", "db.service", "", ""},
		"it is masked":                 {db, db + " | a.service: masked | db.service.wants/a.service", "db.service", "", ""},
	} {
		h := Host{States: map[string]string{"multi-user.target": "active"}}
		for name := range strings.FieldsSeq(c.running) {
			h.States[name] = "active"
		}
		before, after := system(strings.Split(c.before, " | ")...), system(strings.Split(c.after, " | ")...)
		p := Predict(before, after, h)
		if wanted, unstarted := strings.Join(p.Wanted, " "), strings.Join(p.Unstarted, " "); wanted != c.wanted || unstarted != c.unstarted {
			t.Errorf("%s: starts %q, and leaves %q", name, wanted, unstarted)
		}
		if candidates := strings.Join(NewlyWanted(before.Units, after.Units), " "); !strings.Contains(candidates, c.unstarted) {
			t.Errorf("%s: the result would look only at %q", name, candidates)
		}
	}
}
