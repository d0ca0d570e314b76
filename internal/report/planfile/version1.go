package planfile

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// plan1 is a plan of version 1. Its nodes have their settings in a form of their own; all else is a part of [Plan].
type plan1 struct {
	Plan
	Nodes []struct {
		Name     string         `json:"name"`
		Toplevel storepath.Path `json:"toplevel"`
		Settings struct {
			Host        string            `json:"host"`
			User        string            `json:"user"`
			Key         string            `json:"key"`
			HostKeys    []string          `json:"hostKeys"`
			Options     []string          `json:"options"`
			Elevate     nodemap.Elevation `json:"elevate"`
			Expect      nodemap.Expect    `json:"expect"`
			IgnoreUnits []string          `json:"ignoreUnits"`
		} `json:"settings"`
		Planned report.Planned `json:"planned"`
	} `json:"nodes"`
}

// fromVersion1 reads the body of a plan of version 1.
func fromVersion1(body []byte) (Plan, error) {
	var old plan1
	if err := one(body, &old, true); err != nil {
		return Plan{}, err
	}
	p := old.Plan
	for _, n := range old.Nodes {
		s := n.Settings
		node := nodemap.Node{
			Name: n.Name, Host: s.Host, Toplevel: n.Toplevel, Elevate: s.Elevate, Expect: s.Expect, IgnoreUnits: s.IgnoreUnits, Selected: true,
			SSH: nodemap.SSH{User: s.User, Key: s.Key, HostKey: strings.Join(s.HostKeys, "\n"), Options: s.Options},
		}
		p.Nodes = append(p.Nodes, Node{Node: node, Planned: n.Planned})
	}
	return p, nil
}
