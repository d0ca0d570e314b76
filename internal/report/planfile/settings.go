package planfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Now is the map at the time when a plan is applied.
type Now struct {
	// Nodes are the planned nodes that the map still has, in its order.
	Nodes []nodemap.Node
	// Others are the names of all other nodes of the map.
	Others []string
	// ClientConfig is as in [Plan].
	ClientConfig string
}

// Changes returns a line for each change of the map and its settings since the plan was made.
func (p Plan) Changes(now Now) []string {
	var changes []string
	is := map[string]nodemap.Node{}
	var order, wanted []string
	for _, n := range now.Nodes {
		is[n.Name] = n
		order = append(order, n.Name)
	}
	for _, n := range p.Nodes {
		node, ok := is[n.Name]
		if !ok {
			changes = append(changes, "node "+n.Name+" is gone")
			continue
		}
		wanted = append(wanted, n.Name)
		for _, c := range differences(n.Node, node) {
			changes = append(changes, "node "+n.Name+": "+c)
		}
	}
	if p.Source.Whole && len(now.Others) > 0 {
		changes = append(changes, "new: "+strings.Join(now.Others, ", "))
	}
	if !slices.Equal(order, wanted) {
		changes = append(changes, fmt.Sprintf("the nodes' order is %s, and was %s", strings.Join(order, ", "), strings.Join(wanted, ", ")))
	}
	if p.ClientConfig != now.ClientConfig {
		changes = append(changes, "the ssh client configuration has changed")
	}
	return changes
}

// differences returns a line for each setting that has changed.
func differences(was, is nodemap.Node) []string {
	var all []string
	before := nodemap.Fields(settingsOf(was))
	for i, now := range nodemap.Fields(settingsOf(is)) {
		name, old := strings.TrimPrefix(now.Name, "ssh."), before[i].Value
		var hideValues bool // they are too long, or read alike
		switch value := now.Value.(type) {
		case nodemap.Elevation:
			hideValues = value.String() == was.Elevate.String()
		case []nodemap.Step, map[string]nodemap.Fact, map[string]nodemap.Secret, []nodemap.Module:
			hideValues = true
		}
		switch {
		case same(old, now.Value):
		case !hideValues:
			all = append(all, fmt.Sprintf("%s is %s, and was %s", name, shown(now.Value), shown(old)))
		case !alike(old, now.Value):
			all = append(all, name+" has changed")
		}
	}
	return all
}

// same reports whether two values are equal. An empty list is as good as none.
func same(a, b any) bool {
	x, y := reflect.ValueOf(a), reflect.ValueOf(b)
	list := x.Kind() == reflect.Slice || x.Kind() == reflect.Map
	return list && x.Len() == 0 && y.Len() == 0 || reflect.DeepEqual(a, b)
}

// alike reports whether two values are the same JSON. A file may have other escapes in what a step
// compares a fact with.
func alike(a, b any) bool {
	x, errX := json.Marshal(a)
	y, errY := json.Marshal(b)
	return errX == nil && errY == nil && bytes.Equal(x, y)
}

// settingsOf removes the node's system and profiles, which are not evaluated again, its tags, which only select it, and
// its needs, whose paths are in its steps.
func settingsOf(n nodemap.Node) nodemap.Node {
	n.Toplevel, n.DrvPath, n.System, n.Selected, n.Tags, n.Needs = storepath.Path{}, storepath.Path{}, "", false, nil, nil
	n.SetParts(nodemap.Node{})
	return n
}

func shown(value any) string {
	if v := reflect.ValueOf(value); v.Kind() == reflect.Pointer {
		if v.IsNil() {
			return shown("")
		}
		value = v.Elem().Interface()
	}
	text := fmt.Sprint(value)
	if list, ok := value.([]string); ok {
		text = strings.Join(list, ", ")
	}
	if text == "" {
		return "not set"
	}
	return fmt.Sprintf("%q", strings.ReplaceAll(text, "\n", ", "))
}
