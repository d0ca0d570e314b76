package danger

import (
	"maps"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

func TestUnitsThatAHostNeeds(t *testing.T) {
	const plain = "[Service]\nExecStart=/bin/true\n"
	for name, c := range map[string]struct {
		unit         string
		units, links map[string]string
		needed       bool
	}{
		"an application":                {unit: "app.service"},
		"one that waits for a network":  {unit: "app.service", units: map[string]string{"app.service": "After=network-online.target\nWants=network-online.target\n" + plain}},
		"one before the default target": {unit: "app.service", units: map[string]string{"app.service": "Before=multi-user.target\n" + plain}},
		"an instance of a template":     {unit: "app@1.service", units: map[string]string{"app@.service": plain}},
		"a tunnel that starts last":     {unit: "app.service", units: map[string]string{"autossh-home.service": "After=multi-user.target\n" + plain}},
		"an application's target":       {unit: "app.target", units: map[string]string{"app.target": "Requires=app.service\n"}},
		"a target that sshd waits for":  {unit: "app.target", units: map[string]string{"app.target": "Requires=app.service\nBefore=sshd.service\n"}, needed: true},
		"the boot's own target":         {unit: "multi-user.target", needed: true},
		"sshd":                          {unit: "sshd.service", needed: true},
		"a VPN":                         {unit: "tailscaled.service", units: map[string]string{"tailscaled.service": plain}, needed: true},
		"a mount":                       {unit: "data.mount", units: map[string]string{"data.mount": "Where=/data\n"}, needed: true},
		"a unit that the system lacks":  {unit: "other.service", needed: true},
		"an early service":              {unit: "app.service", units: map[string]string{"app.service": "DefaultDependencies=no\n" + plain}, needed: true},
		"a resolver":                    {unit: "app.service", units: map[string]string{"app.service": "Before=nss-lookup.target\n" + plain}, needed: true},
		"one that sshd requires":        {unit: "app.service", units: map[string]string{"sshd.service": "Requires=app.service\n" + plain}, needed: true},
		"one that the boot requires":    {unit: "app.service", links: map[string]string{"multi-user.target.requires/app.service": "app.service"}, needed: true},
		"one that prepares the network": {
			unit: "app.service", needed: true,
			units: map[string]string{"app.service": "Before=bridge.service\n" + plain, "bridge.service": "Before=network.target\n" + plain},
		},
	} {
		texts := map[string]string{"app.service": plain, "sshd.service": plain, "network.target": "", "nss-lookup.target": "", "multi-user.target": ""}
		links := map[string]string{"multi-user.target.wants/app.service": "app.service", "multi-user.target.wants/sshd.service": "sshd.service"}
		maps.Copy(texts, c.units)
		maps.Copy(links, c.links)
		s := Of(&system.System{Units: folderOf(texts, links)})
		if got := s.Needed([]string{c.unit}); (len(got) > 0) != c.needed {
			t.Errorf("%s: got %v, want needed = %t", name, got, c.needed)
		}
	}
}
