package cli

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// namedSettings are settings by their names in the map.
type namedSettings map[string]setting[any]

func (s namedSettings) rows(prefix string, row func(name, value, origin string)) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		row(prefix+name, or(fmt.Sprint(s[name].Value), "none"), s[name].Origin)
	}
}

func explainDeploy(n nodemap.Node) namedSettings {
	return withGenerations(n, namedSettings{
		"overwrite":     {n.Deploy.Overwrites(), n.Origin("deploy.overwrite")},
		"confirm":       {n.Deploy.ConfirmTime().String(), n.Origin("deploy.confirm")},
		"reboot":        {n.Deploy.RebootWhen(), n.Origin("deploy.reboot")},
		"settle":        {n.Deploy.SettleTime().String(), n.Origin("deploy.settle")},
		"buildOnTarget": {n.Deploy.OnTarget(), n.Origin("deploy.buildOnTarget")},
		"buildHost":     {n.Deploy.Builder(), n.Origin("deploy.buildHost")},
		"substitute":    {n.Deploy.Substitutes(), n.Origin("deploy.substitute")},
	})
}

// explainRollout has only the values that the map sets.
func explainRollout(r nodemap.Rollout, source string) namedSettings {
	all := namedSettings{}
	for name, value := range map[string]any{
		"parallel": r.Parallel, "maxFailures": r.MaxFailures.String(), "canary": r.Canary, "batch": r.Batch, "pause": r.Pause, "strategy": r.Strategy,
		"selection": r.Selection,
	} {
		if !reflect.ValueOf(value).IsZero() {
			all[name] = setting[any]{value, source + " rollout"}
		}
	}
	return all
}
