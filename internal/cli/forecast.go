package cli

import (
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report/history"
)

// forecast says how many hosts a deploy will change, if they are more than last time. It asks the kept reports, because
// it speaks before the systems are built and the hosts are read.
func (o *output) forecast(goal fleet.Goal, nodes []nodemap.Node) []string {
	if len(nodes) < 2 || effect(string(goal)) != changes {
		return nil
	}
	wanted := map[string]string{}
	for _, n := range nodes {
		wanted[n.Name] = n.Toplevel.String()
	}
	changing, before := history.Forecast(func(yield func(history.Run) bool) {
		o.earlier(func(run history.Run) bool { return effect(run.Goal) != changes || yield(run) })
	}, wanted)
	if before == 0 || changing <= before {
		return nil
	}
	return []string{fmt.Sprintf("expect %d hosts to change; your last deploy changed %d", changing, before)}
}
