package cli

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// commandLine is the origin of a flag's value.
const commandLine = "the command line"

// namedSettings are settings by their names in the map.
type namedSettings map[string]setting[any]

func (s namedSettings) rows(prefix string, row func(name, value, origin string)) {
	shown := namedSettings{}
	for name, value := range s {
		shown[or(documentedNames[name], name)] = value
	}
	if limit, ok := shown["unlessUpgraded"]; ok {
		shown["autoRollback"] = setting[any]{nodemap.UnlessUpgraded, limit.Origin}
		delete(shown, "unlessUpgraded")
	}
	for _, name := range slices.Sorted(maps.Keys(shown)) {
		row(prefix+name, or(fmt.Sprint(shown[name].Value), "none"), shown[name].Origin)
	}
}

// changedFrom gives the command line as the origin of the values that differ from those without flags.
func (s namedSettings) changedFrom(withoutFlags namedSettings) namedSettings {
	for name, now := range s {
		if !reflect.DeepEqual(now.Value, withoutFlags[name].Value) {
			s[name] = setting[any]{now.Value, commandLine}
		}
	}
	return s
}

// deploySettings returns the deploy settings that a node sets, by their names in JSON.
func deploySettings(n nodemap.Node) namedSettings {
	all := namedSettings{}
	for _, field := range nodemap.Fields(n) {
		name, isDeploy := strings.CutPrefix(field.Name, "deploy.")
		if pointer := reflect.ValueOf(field.Value); isDeploy && !pointer.IsNil() {
			value := pointer.Elem().Interface()
			if d, ok := value.(nodemap.Duration); ok {
				value = time.Duration(d).String()
			}
			all[name] = setting[any]{value, n.Origin(field.Name)}
		}
	}
	return all
}

// explainDeploy returns a node's deploy settings under the flags. The main ones appear even if nobody sets them.
func explainDeploy(n nodemap.Node, flags nodemap.Deploy) namedSettings {
	n.Deploy = flags.Over(n.Deploy).Over(nodemap.BuiltInDeploy())
	if n.Deploy.OnTarget() {
		if flags.OnTarget() && *n.Deploy.BuildHost != "" {
			flags.BuildHost = new("")
		}
		n.Deploy.BuildHost = new("")
	}
	all := deploySettings(n)
	for name := range deploySettings(nodemap.Node{Deploy: flags}) {
		all[name] = setting[any]{all[name].Value, commandLine}
	}
	return all
}

// withRescueNote tells a written reboot = "never" from the built-in value, which lets a host that is cut off reboot.
func (s namedSettings) withRescueNote() namedSettings {
	reboot := s["reboot"]
	if reboot.Value != nodemap.RebootNever {
		return s
	}
	if reboot.Origin == nodemap.OriginBuiltIn {
		reboot.Origin += "; allows a rescue's reboot"
	} else {
		reboot.Origin += "; also forbids a rescue's reboot"
	}
	noted := maps.Clone(s)
	noted["reboot"] = reboot
	return noted
}

// rolloutWithFlags is the map's rollout with the values of the flags that were given.
func rolloutWithFlags(m *pipeline.Pipeline) nodemap.Rollout {
	r := m.Map.Rollout
	for _, flag := range m.Pace.Given {
		switch flag {
		case "parallel":
			r.Parallel = rollout.Width(m.Pace.Parallel)
		case "max-failures":
			r.MaxFailures = m.Pace.MaxFailures
		case "canary":
			r.Canary = m.Pace.Canary
		case "batch":
			r.Batch = m.Pace.Batch
		case "pause":
			r.Pause = nodemap.Duration(m.Pace.Pause)
		case "watch":
			r.Watch = nodemap.Duration(m.Pace.Watch)
		case "strategy":
			r.Strategy = m.Pace.Strategy
		}
	}
	return r
}

func explainRollout(r nodemap.Rollout, m nodemap.Map) namedSettings {
	all := onlySet(m.DefaultsRef()+" rollout", map[string]any{
		"parallel": r.Parallel, "maxFailures": r.MaxFailures.String(), "canary": r.Canary, "batch": r.Batch, "pause": r.Pause, "strategy": r.Strategy,
		"watch": r.Watch, "ask": r.Ask,
	})
	if r.Selection != "" {
		all["selection"] = setting[any]{r.Selection, m.SelectionRef() + " rollout"}
	}
	return all
}

// explainTurn shows dependsOn as the names of all nodes that come first.
func explainTurn(n nodemap.Node, m nodemap.Map) namedSettings {
	all := onlySet(m.RefOf(n)+" nodes."+n.Name, map[string]any{"optional": n.Optional, "manual": n.Manual, "dependsOn": n.Awaits})
	if e := n.Extension; e != nil {
		for name := range onlySet("", map[string]any{"optional": e.Optional, "manual": e.Manual, "dependsOn": e.DependsOn}) {
			all[name] = setting[any]{all[name].Value, m.Additions + " nodes." + n.Name}
		}
	}
	return all
}

// onlySet leaves out the values that the map doesn't set.
func onlySet(origin string, values map[string]any) namedSettings {
	all := namedSettings{}
	for name, value := range values {
		if !reflect.ValueOf(value).IsZero() {
			all[name] = setting[any]{value, origin}
		}
	}
	return all
}

// documentedNames are the usual names of the settings whose JSON keys keep an older name.
var documentedNames = map[string]string{"goBack": "autoRollback", "confirm": "confirmTimeout", "settle": "settleTime", "keep": "keepGenerations"}
