// Package explain has what the verbs explain and check say about a node, and its text. It lists the fields of nodemap's
// structs by reflection, so that it can't leave out a setting.
package explain

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// Node is all that is known about a node without connecting to its host.
type Node struct {
	Name string `json:"node"`
	// Settings are those of the node itself and of ssh.
	Settings Settings `json:"settings"`
	Deploy   Settings `json:"deploy"`
	Rollout  Settings `json:"rollout"`
	// ClientConfig is the operator's ssh configuration.
	ClientConfig Setting `json:"clientConfig"`
	// Profiles and Steps are in the order of a deploy.
	Profiles []Item `json:"profiles,omitempty"`
	Steps    []Item `json:"steps"`
	Facts    []Item `json:"facts"`
	Secrets  []Item `json:"secrets"`
	Modules  []Item `json:"modules"`
	// Uses are what the map can do on the deployer for this node, and LeftOut what --untrusted has left out.
	Uses    []trust.Use `json:"uses,omitempty"`
	LeftOut []string    `json:"leftOut,omitempty"`
	// Refusals say which settings of another tool keep the node from a deploy.
	Refusals []string `json:"refusals,omitempty"`
	Connection
}

// Connection is what ssh will do with a node's settings.
type Connection struct {
	Address string `json:"address"`
	Port    string `json:"port"`
	User    string `json:"user"`
	// Here says that the host is this machine, so that ssh connects nowhere.
	Here bool `json:"here,omitempty"`
	// Fallbacks say where ssh connects to next.
	Fallbacks []string `json:"fallbacks,omitempty"`
	// Jumps are the jump hosts, nearest first; ProxyCommand is the command that replaces them, if there is one.
	Jumps        []string `json:"jumps"`
	ProxyCommand string   `json:"proxyCommand,omitempty"`
	// HostKey says which host key ssh accepts, Weakened which settings weaken a pin.
	// KnownHosts are the files that ssh reads, SavedKeys is the one for new keys.
	HostKey    string   `json:"hostKey"`
	Weakened   []string `json:"weakened"`
	KnownHosts []string `json:"knownHosts"`
	SavedKeys  string   `json:"savedKeys,omitempty"`
	Notes      []string `json:"notes"`
	// Config is the generated ssh_config.
	Config string `json:"config"`
}

// Setting is a value and the layer that it comes from.
type Setting struct {
	Value  any    `json:"value"`
	Origin string `json:"origin"`
}

// Settings are settings by their documented names.
type Settings map[string]Setting

// Item is a profile, step, fact, secret or module, with the fields that it sets.
type Item struct {
	Name string
	// Part is set for a step.
	Part   steps.Part
	Fields []Field
	Origin string
}

// MarshalJSON writes one flat object.
func (i Item) MarshalJSON() ([]byte, error) {
	all := map[string]any{"name": i.Name, "origin": i.Origin}
	if i.Part != "" {
		all["part"] = i.Part
	}
	for _, f := range i.Fields {
		all[f.Name] = f.Value
	}
	return json.Marshal(all)
}

func itemOf(name string, settings any, origin string) Item {
	fields := slices.DeleteFunc(fieldsOf("", settings), func(f Field) bool { return f.Value == nil || f.Name == "name" })
	return Item{Name: name, Fields: fields, Origin: origin}
}

// commandLine is the origin of a flag's value.
const commandLine = "the command line"

// Flags are what the command line says about a deploy.
type Flags struct {
	Deploy         nodemap.Deploy
	Pace           rollout.Policy
	MaxUnavailable rollout.Budget
	// Given names the flags that the operator has written.
	Given []string
}

// Of explains a node whose settings are complete.
func Of(n nodemap.Node, m nodemap.Map, flags Flags, c Connection) Node {
	e := Node{
		Name: n.Name, Connection: c, LeftOut: n.LeftOut,
		Settings: ownSettings(n, m), Deploy: deploySettings(n, flags.Deploy), Rollout: rolloutSettings(m, flags),
		Steps: []Item{}, Facts: []Item{}, Secrets: []Item{}, Modules: []Item{},
	}
	if c.Here {
		e.Deploy["confirmTimeout"] = Setting{"0s", "a local deploy has no guard"}
	}
	for _, p := range n.Profiles {
		p.User = cmp.Or(p.User, c.User)
		e.Profiles = append(e.Profiles, itemOf(p.Name, p, ""))
	}
	if len(n.Profiles) > 0 && !n.NoSystem {
		system := itemOf(nodemap.SystemProfile, nodemap.Profile{Kind: "nixos", User: nodemap.Root}, "")
		e.Profiles = slices.Insert(e.Profiles, slices.Index(n.SelectedParts(), nodemap.SystemProfile), system)
	}
	for _, part := range []steps.Part{steps.Before, steps.DuringReboot, steps.After} {
		for i, step := range part.Of(n) {
			step.When, step.Check = withoutAnswer(step.When, n.Facts), withoutAnswer(step.Check, n.Facts)
			item := itemOf(step.Name, step, n.Origin(string(part)+schema.Index(i)))
			item.Part = part
			e.Steps = append(e.Steps, item)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(n.Facts)) {
		e.Facts = append(e.Facts, itemOf(name, n.Facts[name], n.Origin("facts."+name)))
	}
	for _, name := range slices.Sorted(maps.Keys(n.Secrets)) {
		s := n.Secrets[name]
		s.Owner, s.Group, s.Mode = cmp.Or(s.Owner, nodemap.Root), cmp.Or(s.Group, nodemap.Root), cmp.Or(s.Mode, "0400")
		s.Command = withoutArguments(s.Command)
		e.Secrets = append(e.Secrets, itemOf(name, s, n.Origin("secrets."+name)))
	}
	for _, module := range n.Modules {
		module.Config = commandInJSON.ReplaceAll(module.Config, []byte(`$1"…"]`))
		e.Modules = append(e.Modules, itemOf(module.Name, module, n.Origin("modules."+module.Name)))
	}
	for _, u := range n.Unhonoured {
		e.Refusals = append(e.Refusals, u.Reason)
	}
	return e
}

// withoutArguments shortens a command that prints a secret, because it may be `echo SECRET`.
func withoutArguments(command []string) []string {
	if len(command) == 0 {
		return nil
	}
	return []string{nodemap.Source{Command: command}.Program()}
}

// commandInJSON matches such a command in the configuration of a module.
var commandInJSON = regexp.MustCompile(`("command":\s*\[)(\s*"(\\.|[^"\\])*"\s*,?)+\]`)

// withoutAnswer hides what a check expects of a fact that is secret.
func withoutAnswer(check *nodemap.Check, facts map[string]nodemap.Fact) *nodemap.Check {
	if check == nil || !facts[check.Fact].Secret {
		return check
	}
	hidden := *check
	hidden.Is, hidden.Matches = nil, nil
	return &hidden
}

// unlayered are the settings that have no defaults, and so no record of their origin.
var unlayered = []string{
	"tags", "fallbackHosts", "local", "expect.machineId", "expect.hostName", "ignoreUnits", "profilesOrder", "optional", "manual", "dependsOn",
}

// ownSettings returns those of the node itself and of ssh.
func ownSettings(n nodemap.Node, m nodemap.Map) Settings {
	elevate := append(nodemap.Elevation{}, n.Elevate...)
	for i, stage := range elevate {
		elevate[i].Password.Command = withoutArguments(stage.Password.Command)
	}
	all := Settings{
		"host": {n.Host, n.Origin("host")}, "elevate": {elevate, n.Origin("elevate")},
		"user": {n.SSH.User, n.Origin("ssh.user")}, "key": {n.SSH.Key, n.Origin("ssh.key")},
		"hostKey": {append([]string{}, n.SSH.HostKeys()...), n.Origin("ssh.hostKey")},
		"options": {append([]string{}, n.SSH.Options...), n.Origin("ssh.options")},
	}
	entry := nodemap.Fields(*cmp.Or(n.Extension, &nodemap.Node{}))
	for i, f := range nodemap.Fields(n) {
		if !slices.Contains(unlayered, f.Name) {
			continue
		}
		value, ofEntry := shownValue(reflect.ValueOf(f.Value)), shownValue(reflect.ValueOf(entry[i].Value))
		origin, inEntry := m.RefOf(n)+" nodes."+n.Name, m.Additions+" nodes."+n.Name
		switch {
		case value == nil || n.Origins[f.Name] != "":
			origin = n.Origin(f.Name)
		case reflect.DeepEqual(value, ofEntry):
			origin = inEntry
		case ofEntry != nil: // the lists add up
			origin = inEntry + "+" + origin
		}
		all[f.Name] = Setting{value, origin}
	}
	all["dependsOn"] = Setting{shownValue(reflect.ValueOf(n.Awaits)), all["dependsOn"].Origin} // also through other nodes
	return all
}

// builtIn has the values that a deploy uses where no layer sets one.
func builtIn() nodemap.Deploy {
	var d nodemap.Deploy
	return nodemap.Deploy{
		Overwrite: new(d.Overwrites()), GoBack: new(d.GoesBack()), Reboot: new(d.RebootWhen()), TrialBoot: new(d.TrialMode()),
		Confirm: new(nodemap.Duration(d.ConfirmTime())), Settle: new(nodemap.Duration(d.SettleTime())),
		BuildOnTarget: new(d.OnTarget()), BuildHost: new(d.Builder()), RemoteEval: new(d.EvaluatesRemotely()),
		Substitute: new(d.Substitutes()), Delta: new(d.DeltaWhen()),
	}
}

// deploySettings returns a node's deploy settings under the flags.
func deploySettings(n nodemap.Node, flags nodemap.Deploy) Settings {
	d := flags.Over(n.Deploy).Over(builtIn())
	if d.OnTarget() {
		if flags.OnTarget() && *d.BuildHost != "" {
			flags.BuildHost = new("")
		}
		d.BuildHost = new("")
	}
	all, given := Settings{}, fieldsOf("", flags)
	for i, f := range fieldsOf("", d) {
		origin := n.Origin("deploy." + f.stored)
		if given[i].Value != nil {
			origin = commandLine
		}
		all[f.Name] = Setting{f.Value, origin}
	}
	if d.RestartStale == nil {
		all["restartStale"] = Setting{nil, nodemap.OriginBuiltIn + "; restarts only for a secret"}
	}
	if d.RefuseDangers == nil {
		all["refuseDangers"] = Setting{d.RefusesDangers(), nodemap.OriginBuiltIn + "; only warns if the search fails"}
	}
	return all
}

// rolloutSettings returns the map's rollout under the flags.
func rolloutSettings(m nodemap.Map, flags Flags) Settings {
	all := Settings{}
	for _, f := range fieldsOf("", m.Rollout) {
		origin := m.DefaultsRef() + " rollout"
		if f.Value == nil {
			origin = nodemap.OriginBuiltIn
		} else if f.Name == "selection" {
			origin = m.SelectionRef() + " rollout"
		}
		all[f.Name] = Setting{f.Value, origin}
	}
	p := flags.Pace
	for name, value := range map[string]any{
		"parallel": rollout.Width(p.Parallel), "maxFailures": p.MaxFailures.String(), "canary": p.Canary, "batch": p.Batch,
		"strategy": p.Strategy, "pause": p.Pause.String(), "watch": p.Watch.String(),
	} {
		if slices.Contains(flags.Given, name) || name == "maxFailures" && slices.Contains(flags.Given, "max-failures") {
			all[name] = Setting{value, commandLine}
		}
	}
	if len(flags.MaxUnavailable) > 0 {
		all["maxUnavailable"] = Setting{flags.MaxUnavailable.Over(m.Rollout.MaxUnavailable).String(), commandLine}
	}
	return all
}
