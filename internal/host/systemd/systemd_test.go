package systemd

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParse(t *testing.T) {
	all := Parse(`Id=a\x2db.service
Names="a\\x2db.service" alias.service
After="c\\x2dd.mount" e.service
NRestarts=2

Id=e.service
ActiveState=active

Id=e.service
ActiveState=failed
`)
	if diff := cmp.Diff([]string{`c\x2dd.mount`, "e.service"}, all[`a\x2db.service`].List("After")); diff != "" {
		t.Error(diff)
	}
	if got := all["alias.service"].Number("NRestarts"); got != 2 {
		t.Errorf("the alias has %d restarts, expected 2", got)
	}
	if got := all["e.service"]["ActiveState"]; got != "active" || len(all) != 3 {
		t.Errorf("e.service is %q, among %d names", got, len(all))
	}
}

func TestIsTimerJob(t *testing.T) {
	for name, c := range map[string]struct {
		unit  Unit
		isJob bool
	}{
		"a backup":                    {Unit{"Id": "a.service", "TriggeredBy": "a.path a.timer"}, true},
		"a service with a socket":     {Unit{"Id": "a.service", "TriggeredBy": "a.timer.socket"}, false},
		"a daemon that restarts":      {Unit{"Id": "a.service", "TriggeredBy": "a.timer", "Restart": "always"}, false},
		"a daemon that a boot starts": {Unit{"Id": "a.service", "TriggeredBy": "a.timer", "WantedBy": "multi-user.target"}, false},
		"a target":                    {Unit{"Id": "a.target", "TriggeredBy": "a.timer"}, false},
	} {
		if got := c.unit.IsTimerJob(); got != c.isJob {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestInStartOrder(t *testing.T) {
	all := Units{
		"app":   {"After": "setup unknown"},
		"setup": {"After": "db"},
		"hen":   {"After": "egg"},
		"egg":   {"After": "hen"},
	}
	for given, expected := range map[string]string{
		"app db":         "db app",
		"b a":            "b a",
		"app web.socket": "web.socket app",
		"hen egg":        "egg hen",
		"app app":        "app",
	} {
		if got := strings.Join(all.InStartOrder(strings.Fields(given)), " "); got != expected {
			t.Errorf("%s: got %s, expected %s", given, got, expected)
		}
	}
}
