package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
)

func TestThePlanShowsAShapedOrder(t *testing.T) {
	turn := func(node string, place, step int, waits ...rollout.Wait) report.Planned {
		return report.Planned{Node: node, Now: &report.PlannedHost{}, Turn: &rollout.Turn{Place: place, Step: step, Waits: waits}}
	}
	canary := turn("db1", 1, 1)
	canary.Turn.IsCanary = true
	stopped := turn("mail", 0, 0)
	stopped.Turn.Never = "it depends on dns, which is unreachable"
	limit := rollout.Wait{Rule: "maxUnavailable db=1", Nodes: []string{"db1"}}
	mixed := []report.Planned{turn("app", 4, 3, rollout.Wait{Rule: "dependsOn", Nodes: []string{"db2"}}), canary, turn("db2", 2, 2, limit), turn("web1", 3, 2)}
	many := []report.Planned{canary}
	for i := 2; i <= 30; i++ {
		many = append(many, turn(fmt.Sprint("db", i), i, i, limit))
	}
	for _, tt := range []struct {
		name string
		form Form
		all  []report.Planned
		want string
	}{
		{"nothing shapes it", Form{}, []report.Planned{turn("a", 1, 1), turn("b", 2, 2)}, ""},
		{"a canary alone", Form{}, []report.Planned{canary}, ""},
		{"a diff", Form{Compared: "From main to HEAD"}, mixed, ""},
		{"all three", Form{}, mixed, "Order:\n  1  db1 (canary)\n  2  db2, web1: db2 after db1 (maxUnavailable db=1)\n  3  app: after db2 (dependsOn)\n\n"},
		{"in Markdown", Form{Markdown: true}, mixed, "**Order**\n\n- **1** db1 (canary)\n"},
		{"a long series", Form{}, many, "  2-30  db2, db3, db4, db5, db6, db7, db8 and 22 more: one at a time\n        (maxUnavailable db=1)\n"},
		{"all of it", Form{All: true}, many, "  30  db30: after db1"},
		{"a node that never starts", Form{}, []report.Planned{stopped}, "  never  mail: it depends on dns, which is unreachable\n"},
	} {
		got := tt.form.Show(tt.all, report.Summary{}, screen.Layout{}, false)
		if !strings.Contains(got, tt.want) || strings.Contains(got, "Order") != (tt.want != "") {
			t.Errorf("%s: expected %q in\n%s", tt.name, tt.want, got)
		}
	}
}
