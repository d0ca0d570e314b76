package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestRevivable(t *testing.T) {
	const (
		failed  = "failed a.service\nunit a.service LoadState=loaded ActiveState=failed "
		stopped = "unit a.service LoadState=loaded ActiveState=inactive "
		wanted  = "WantedBy=multi-user.target"
		byOther = "RequiredBy=b.service\nunit b.service LoadState=loaded ActiveState=inactive "
	)
	a := []string{"a.service"}
	seen := host.WatchRecord{State: host.WatchFailed, Units: a}
	for name, c := range map[string]struct {
		watch  host.WatchRecord
		answer string
		starts bool
	}{
		"a daemon":                      {seen, failed + wanted, true},
		"stopped since":                 {seen, stopped + wanted, true},
		"a daemon needs it":             {seen, failed + byOther + wanted, true},
		"jobs that need each other":     {seen, failed + byOther + "WantedBy=a.service", false},
		"a timer's job":                 {seen, failed + "TriggeredBy=a.timer", false},
		"an inactive target":            {seen, failed + "WantedBy=b.target\nunit b.target ActiveState=inactive", false},
		"masked":                        {seen, "failed a.service\nunit a.service LoadState=masked ActiveState=failed " + wanted, false},
		"systemd is restarting it":      {seen, "failed a.service", false},
		"the watch saw another fail":    {host.WatchRecord{State: host.WatchFailed, Units: []string{"b.service"}}, failed + wanted, false},
		"an interrupted watch":          {host.WatchRecord{State: host.WatchUnfinished}, failed + wanted, true},
		"it had failed before that one": {host.WatchRecord{State: host.WatchUnfinished, Excused: a}, failed + wanted, false},
	} {
		now, err := host.Parse([]byte(c.answer + "\nobserved yes\n"))
		if got := Revivable(c.watch, now, Blame{}); err != nil || (len(got) > 0) != c.starts {
			t.Errorf("%s: got %v, %v", name, got, err)
		}
	}
}
