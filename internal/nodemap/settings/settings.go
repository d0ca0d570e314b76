// Package settings combines the layers of a node's settings and remembers where each value
// came from. It is pure: it reads no file and asks nobody.
//
// Each layer overrides the one before, field by field: built-in values, DEPLOY_SSH_USER and
// DEPLOY_SSH_KEY, the defaults, and the node's own entry. The last two come from the flake; the
// maps in DEPLOY_SSH_NODES and then DEPLOY_SSH_OVERLAY override them.
package settings

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
)

// Entry is what one layer says of a node, or of all nodes: their SSH settings, and how
// the login user becomes root. An empty field inherits the layer below.
type Entry struct {
	nodemap.SSH
	Elevate nodemap.Elevation `json:"elevate"`
	// Local and Deploy are only set in the layers of the environment and of flags.
	Local  *bool          `json:"local"`
	Deploy nodemap.Deploy `json:"deploy"`
}

// Problem is one thing wrong with the settings: where, and what.
type Problem struct {
	// Source is the layer's name: an environment variable, or the flake attribute.
	Source string
	// Path is the place in it, such as nodes.web.options[1]; may be empty.
	Path string
	// Text says what is wrong and what is wanted.
	Text string
}

// String is the problem on one line.
func (p Problem) String() string {
	if place := strings.Join(lists.Without([]string{p.Source, p.Path}, []string{""}), " "); place != "" {
		return place + ": " + p.Text
	}
	return p.Text
}

// Error is all that is wrong with the settings; no host was contacted.
type Error struct {
	Problems []Problem
}

// Error lists the problems, one a line.
func (e *Error) Error() string {
	return strings.Join(lists.Map(e.Problems, Problem.String), "\n")
}

// Err is nil when there is no problem.
func Err(problems []Problem) error {
	if len(problems) == 0 {
		return nil
	}
	return &Error{Problems: problems}
}

// Complete returns the map with complete settings for all nodes, and with their Origins. It also
// checks the nodes that are not selected. The error is an [*Error] with all problems at once.
func Complete(m nodemap.Map, env Environment) (nodemap.Map, error) {
	problems := unknownNodes(m, env)
	shared := sharedLayers(m, env)
	for _, l := range shared {
		problems = append(problems, l.check()...)
	}
	if err := m.Rollout.Policy().Check(); err != nil {
		problems = append(problems, Problem{Source: m.DefaultsRef(), Path: "rollout", Text: "these settings conflict. In terms of flags: " + err.Error()})
	}
	for _, text := range m.UnknownTags(m.Rollout.MaxUnavailable) {
		problems = append(problems, Problem{Source: m.DefaultsRef(), Path: "rollout.maxUnavailable", Text: text})
	}
	steps := newStepChecks(m.Ref, m.DefaultsRef())
	nodes := make([]nodemap.Node, len(m.Nodes))
	for i, node := range m.Nodes {
		var found []Problem
		nodes[i], found = complete(m, node, env, shared)
		problems = append(problems, found...)
		steps.source = m.RefOf(node)
		steps.combine(m.Steps, &nodes[i])
		if !node.Unread { // its steps and secrets may refer to the other tool's keys
			steps.resolve(&nodes[i])
			steps.node(nodes[i])
		}
	}
	nodes, unordered := ordered(m.Ref, nodes)
	m.Nodes, problems = nodes, slices.Concat(problems, steps.problems, unordered)
	return m, Err(problems)
}

// sharedLayers are the layers of all nodes.
func sharedLayers(m nodemap.Map, env Environment) []layer {
	shared := []layer{
		{source: KeyUser, Entry: Entry{SSH: nodemap.SSH{User: env.User}}},
		{source: KeyKey, Entry: Entry{SSH: nodemap.SSH{Key: env.Key}}},
		{source: m.DefaultsRef(), path: "defaults.ssh", above: "defaults", Entry: Entry{SSH: m.Defaults, Elevate: m.Elevate}, deploy: m.Deploy},
	}
	for _, e := range env.Maps {
		shared = append(shared, layer{source: e.Source, path: "defaults", above: "defaults", Entry: e.Defaults, deploy: e.Defaults.Deploy})
	}
	return shared
}

// layer is one set of settings and its place.
type layer struct {
	// source is the flake attribute or the environment variable.
	source string
	// path is the place of the SSH settings in it, above that of elevate and deploy.
	path, above string
	Entry
	deploy nodemap.Deploy
	// port is the one that the layer's host names; empty for none.
	port string
	// adds puts its options in front of those below, not in their place: a lost port may lead to another machine.
	adds bool
	// joins also adds their origin to its own.
	joins bool
	// origins, if not nil, name the origin of each setting.
	origins map[string]string
}

// complete combines all layers of one node. The shared ones are already checked.
func complete(m nodemap.Map, node nodemap.Node, env Environment, shared []layer) (nodemap.Node, []Problem) {
	source, place := m.RefOf(node), schema.Location([]string{"nodes", node.Name})
	own := []layer{{source: source, path: place + ".ssh", above: place, Entry: Entry{SSH: node.SSH, Elevate: node.Elevate}, deploy: node.Deploy}}
	if node.Theirs != nil {
		own[0].source, own[0].path, own[0].above, own[0].adds = "", node.Theirs.Place+".ssh", node.Theirs.Place, true
		shared = append(slices.Clip(shared), theirLayer(node))
	}
	if e := node.Extension; e != nil {
		own = append(own, entryLayer(m.Additions, place, *e))
		node.FallbackHosts = slices.Concat(e.FallbackHosts, node.FallbackHosts)
	}
	for _, m := range env.Maps {
		own = append(own, layer{source: m.Source, path: place, above: place, Entry: m.Nodes[node.Name], deploy: m.Nodes[node.Name].Deploy, adds: m.Adds})
	}
	problems := check(source, node)
	for i, l := range own {
		problems = append(problems, l.check()...)
		host := l.Host
		if i == 0 {
			host = cmp.Or(host, node.Host)
		}
		if d, err := parseDestination(host); err == nil {
			if err := d.contradicts(l.SSH); err != nil {
				problems = append(problems, Problem{Source: l.source, Path: l.path, Text: err.Error()})
			}
			own[i].User, own[i].port = cmp.Or(d.user, l.User), d.port
		}
	}

	node.SSH, node.Elevate = nodemap.SSH{User: "root"}, nil
	node.Origins = map[string]string{"host": nodemap.OriginHost}
	if node.Host == "" {
		node.Host, node.Origins["host"] = node.Name, nodemap.OriginNodeName
	}
	// A port from `port` or a URL applies until a layer names another one, even if a layer replaces the options.
	var ported layer
	for _, l := range slices.Concat(shared, own) {
		if l.Port != 0 {
			l.port, l.Port = strconv.Itoa(l.Port), 0
		}
		below := node.Origins["ssh.options"]
		l.over(&node)
		if l.joins && below != "" && (l.port != "" || len(l.Options) > 0) {
			node.Origins["ssh.options"] = cmp.Or(l.origins["ssh.options"], l.origin(l.path)) + "+" + below
		}
		if l.port != "" || slices.ContainsFunc(l.Options, isPort) {
			ported = l
		}
	}
	if ported.port != "" {
		node.SSH.Options = withPort(node.SSH.Options, ported.port)
		node.Origins["ssh.options"] = cmp.Or(node.Origins["ssh.options"], ported.origin(ported.path))
	}
	if node.SSH.Host != "" {
		node.Host, node.Origins["host"] = node.SSH.Host, node.Origins["ssh.host"]
		node.SSH.Host = ""
	}
	if d, err := parseDestination(node.Host); err == nil {
		node.Host = unbracket(d.host)
	}
	if node.SSH.User == nodemap.UserOfSSH {
		node.SSH.User = ""
	}
	if t := node.Theirs; t != nil {
		node.Unhonoured = unhonoured(node, own, env)
		node.Local = node.Local || t.LocalOnly && node.Origin("host") == nodemap.OriginNodeName
	}
	node.FallbackHosts = fallbacks(node)
	// A host from the environment may be another machine, such as a copy for tests.
	if slices.ContainsFunc(env.Maps, func(m Map) bool { return strings.HasPrefix(node.Origins["host"], m.Source) }) {
		node.FallbackHosts = nil
	}
	if local := isLocal(node, env); local != node.Local {
		node.Local, node.Origins["local"] = local, "the environment"
	}
	return node, problems
}

// isLocal applies the environment to a node's `local`. An entry with a host turns it off, unless that entry sets it too.
func isLocal(node nodemap.Node, env Environment) bool {
	local := node.Local
	for _, m := range env.Maps {
		if m.Defaults.Local != nil {
			local = node.Local || *m.Defaults.Local
		}
	}
	for _, m := range env.Maps {
		if entry := m.Nodes[node.Name]; entry.Local != nil {
			local = *entry.Local
		} else if entry.Host != "" {
			local = false
		}
	}
	return local
}

// fallbacks are the node's further addresses, each once. Empty ones are left out, like every empty setting.
func fallbacks(node nodemap.Node) []string {
	return lists.Without(lists.Distinct(lists.Map(node.FallbackHosts, unbracket)), []string{"", node.Host})
}

// over applies a layer to the settings of a node: each field that is not empty replaces the node's.
func (l layer) over(node *nodemap.Node) {
	if keys, err := ParseHostKeys(l.HostKey); err == nil {
		l.HostKey = strings.Join(keys, "\n")
	}
	if l.adds && len(l.Options) > 0 {
		l.Options = slices.Concat(l.Options, node.SSH.Options)
	}
	override(&node.SSH, l.SSH, func(field string) { node.Origins["ssh."+field] = l.origin(l.path) })
	if l.deploy.GoBack != nil {
		node.Deploy.UnlessUpgraded = nil
	}
	override(&node.Deploy, l.deploy.Explicit(), func(field string) { node.Origins["deploy."+field] = l.origin(l.above + ".deploy") })
	if l.deploy.Confirm != nil {
		node.HasTheirConfirm = l.origins["deploy.confirm"] != ""
	}
	if l.Elevate != nil {
		node.Elevate = l.Elevate
		if l.Elevate.IsOff() {
			node.Elevate = nil
		}
		node.Origins["elevate"] = l.origin(l.above + ".elevate")
	}
	for setting, origin := range l.origins {
		if setting != "ssh.host" || l.Host != "" {
			node.Origins[setting] = origin
		}
	}
}

// override copies the fields of a struct that are not empty, and calls copied with the name of each.
func override[T any](below *T, above T, copied func(field string)) {
	from, to := reflect.ValueOf(above), reflect.ValueOf(below).Elem()
	for i := range to.NumField() {
		value := from.Field(i)
		if value.IsZero() || value.Kind() == reflect.Slice && value.Len() == 0 {
			continue
		}
		to.Field(i).Set(value)
		copied(nodemap.FieldName(to.Type().Field(i)))
	}
}

// origin names a place in the layer. A variable that holds a single value has no places.
func (l layer) origin(place string) string {
	if place == "" {
		return l.source
	}
	return strings.TrimSpace(l.source + " " + place)
}

// check reports what is wrong with a node apart from its SSH settings.
func check(source string, n nodemap.Node) []Problem {
	var problems []Problem
	add := func(err error, path ...string) {
		if err != nil {
			path = append([]string{"nodes", n.Name}, path...)
			problems = append(problems, Problem{Source: source, Path: schema.Location(path), Text: err.Error()})
		}
	}
	add(CheckDestination(n.Host), "host")
	for i, host := range n.FallbackHosts {
		add(CheckHost(host), "fallbackHosts", schema.Index(i))
	}
	for i, glob := range n.IgnoreUnits {
		add(CheckUnit(glob), "ignoreUnits", schema.Index(i))
	}
	return problems
}

// check reports what is wrong in a layer that the schema can't find.
func (l layer) check() []Problem {
	var problems []Problem
	add := func(path string, err error) {
		if err != nil {
			problems = append(problems, Problem{Source: l.source, Path: path, Text: err.Error()})
		}
	}
	add(l.path+".host", CheckDestination(l.Host))
	add(l.path+".user", CheckUser(l.User))
	add(l.path+".port", checkOnePort(l.SSH))
	add(l.path+".key", CheckKey(l.Key))
	_, err := ParseHostKeys(l.HostKey)
	add(l.path+".hostKey", err)
	for i, item := range l.Options {
		add(l.path+".options"+schema.Index(i), CheckOption(item))
	}
	if name := l.deploy.BuildHost; name != nil {
		for _, one := range nodemap.SplitBuildHosts(*name) {
			_, _, err := ParseBuildHost(one)
			add(l.above+".deploy.buildHost", err)
		}
	}
	add(l.above+".elevate", checkElevation(l.Elevate))
	return problems
}

// unknownNodes reports entries of the environment for nodes that the flake doesn't have.
func unknownNodes(m nodemap.Map, env Environment) []Problem {
	names := nodemap.Names(m.Nodes)
	var problems []Problem
	for _, e := range env.Maps {
		for _, name := range lists.Without(slices.Sorted(maps.Keys(e.Nodes)), names) {
			p := Problem{Source: e.Source, Path: schema.Location([]string{"nodes", name}), Text: "the flake has no such node"}
			if len(problems) < 20 { // only as many hints as people read: each compares a word with all others
				p.Text += nearest.Hint(name, names)
			}
			problems = append(problems, p)
		}
	}
	return problems
}
