package probe

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
)

func TestUnitsThatStartedAfterAll(t *testing.T) {
	logs := func(events string) func(*machine) {
		ids := map[string]systemd.Event{"start": systemd.Started, "failure": "d9b3", "success": systemd.Succeeded}
		var export strings.Builder
		for event := range strings.FieldsSeq(events) {
			export.WriteString("UNIT=a.service\nMESSAGE_ID=" + string(ids[event]) + "\n\n")
		}
		return withJournal(export.String())
	}
	const started = "started a.service"
	checkUnits(t, "started.sh", example{files: tree{"/run/began": ""}, call: "say_events /run/began a.service"}, []example{
		{name: "a job works at its second try", prepare: logs("failure start success"), want: started},
		{name: "or after very many", prepare: logs(strings.Repeat("start failure ", 200) + "start"), want: started},
		{name: "it crashes again", prepare: logs("failure start failure")},
		{name: "nothing has started it", prepare: logs("")},
		{name: "no activation has begun", files: tree{"/run/began": absent}},
	})
	check(t, "started.sh", example{}, []example{
		{name: "what the switch names", call: "named_by_switch /run/log", want: "a.service; b.mount; c.service  d.service", files: tree{
			"/run/log": "Failed to start a.service\nFailed to restart b.mount: busy\nFailed to reload x.service\nwarning: the following units failed: c.service, d.service\n",
		}},
	})
}

func TestUnitsThatHaveRestarted(t *testing.T) {
	const active = " ActiveState=active SubState=running InvocationID="
	now := func(line string) string { return "states='" + line + "'; say_new_runs /run/before" }
	before := "900\ndb.service" + active + "1\njob.service ActiveState=activating InvocationID=1\n"
	checkUnits(t, "started.sh", example{files: tree{"/run/before": before}}, []example{
		{name: "another start", call: now("db.service" + active + "2"), want: "restarted db.service"},
		{name: "the same start", call: now("db.service" + active + "1")},
		{name: "it is down", call: now("db.service ActiveState=inactive InvocationID=2")},
		{name: "systemd has restarted it", call: now("db.service" + active + "2 NRestarts=1")},
		{name: "a timer has started it", call: now("db.service" + active + "2 TriggeredBy=db.path db.timer")},
		{name: "only a timer wants it", call: now("db.service" + active + "2 TriggeredBy=db.path WantedBy=a.target db.timer"), want: "restarted db.service"},
		{name: "it was not active", call: now("job.service" + active + "2")},
		{name: "a new unit", call: now("new.service" + active + "2")},
		{name: "no switch has begun", files: tree{"/run/before": absent}, call: now("db.service" + active + "2")},
	})
}
