package local

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestChoose(t *testing.T) {
	desk := Machine{ID: "1", HostName: "desk", HostKeys: []string{"key A"}}
	// DHCP has given this Mac the host name of another node.
	mac := Machine{HostName: "desk", Mac: true, LocalName: "Anns-Mac"}
	named := func(name string) nodemap.Node { return nodemap.Node{Name: name} }
	expecting := func(name, id, hostName string) nodemap.Node {
		return nodemap.Node{Name: name, Expect: nodemap.Expect{MachineID: id, HostName: hostName}}
	}
	pinned := func(name, key string) nodemap.Node { return nodemap.Node{Name: name, SSH: nodemap.SSH{HostKey: key}} }
	type nodes = []nodemap.Node
	for _, tt := range []struct {
		name          string
		machine       Machine
		nodes         nodes
		want, problem string
	}{
		{"by name", desk, nodes{named("web"), named("desk")}, "desk", ""},
		{"by machine id", desk, nodes{named("web"), expecting("mine", "1", "")}, "mine", ""},
		{"by expected host name", desk, nodes{expecting("mine", "", "desk")}, "mine", ""},
		{"beside a colleague's machine of the same name", desk, nodes{expecting("desk", "2", ""), expecting("mine", "1", "")}, "mine", ""},
		{"no node", desk, nodes{named("web"), named("Desk"), named("desk.example"), pinned("db", "key B")}, "", ""},
		{"several", desk, nodes{named("desk"), expecting("mine", "1", "")}, "", "several nodes match this machine: desk, mine"},
		{"the name with another id", desk, nodes{expecting("desk", "2", "")}, "", "machine id differs"},
		{"the name with another key", desk, nodes{pinned("desk", "key B")}, "", "lacks the pinned host key"},
		{"the host name with another id", desk, nodes{expecting("web", "2", "desk")}, "", "not the node web"},
		{"the id with another host name", desk, nodes{expecting("web", "1", "web")}, "", "not the node web"},
		{"the key with another name", desk, nodes{pinned("web", "key A")}, "", "not the node web"},
		{"an installer's name", Machine{ID: "1", HostName: "nixos"}, nodes{named("nixos")}, "nixos", ""},
		{"an installer's name beside a proof", Machine{ID: "1", HostName: "nixos"}, nodes{named("nixos"), expecting("mine", "1", "")}, "mine", ""},
		{"an installer's name with another id", Machine{ID: "1", HostName: "nixos"}, nodes{expecting("nixos", "2", "")}, "", "machine id differs"},
		{"a Mac", mac, nodes{named("desk"), named("Anns-Mac")}, "Anns-Mac", ""},
		{"a Mac's host name", mac, nodes{named("desk")}, "", ""},
		{"a Mac that expects its host name", mac, nodes{expecting("mine", "", "desk")}, "mine", ""},
	} {
		got, err := tt.machine.Choose(tt.nodes)
		if got != tt.want || (err == nil) != (tt.problem == "") || (err != nil && !strings.Contains(err.Error(), tt.problem)) {
			t.Errorf("%s: got %q and the error %v, want %q and %q", tt.name, got, err, tt.want, tt.problem)
		}
	}
}

func TestAnotherName(t *testing.T) {
	for _, tt := range []struct {
		name, hostName string
		chosen, other  nodemap.Node
		ruledOut       bool
		rival          string
	}{
		{name: "a rename", hostName: "desk", other: nodemap.Node{Name: "web"}},
		{name: "the old name is still there", hostName: "desk", other: nodemap.Node{Name: "desk"}, rival: "desk"},
		{name: "an installer's name", hostName: "nixos", other: nodemap.Node{Name: "nixos"}},
		{name: "a colleague's machine of this name", hostName: "desk", other: nodemap.Node{Name: "desk", Expect: nodemap.Expect{MachineID: "2"}}},
		{name: "another node has the id", hostName: "nixos", other: nodemap.Node{Name: "web", Expect: nodemap.Expect{MachineID: "1", HostName: "web"}}, rival: "web"},
		{name: "another node has the key", hostName: "nixos", other: nodemap.Node{Name: "web", SSH: nodemap.SSH{HostKey: "key A"}}, rival: "web"},
		{name: "its own key", hostName: "nixos", chosen: nodemap.Node{SSH: nodemap.SSH{HostKey: "key A"}}},
		{name: "another key", hostName: "nixos", chosen: nodemap.Node{SSH: nodemap.SSH{HostKey: "key B"}}, ruledOut: true},
		{name: "another id", hostName: "nixos", chosen: nodemap.Node{Expect: nodemap.Expect{MachineID: "2"}}, ruledOut: true},
		{name: "another host name", hostName: "nixos", chosen: nodemap.Node{Expect: nodemap.Expect{HostName: "laptop"}}, ruledOut: true},
	} {
		m := Machine{ID: "1", HostName: tt.hostName, HostKeys: []string{"key A"}}
		tt.chosen.Name = "laptop"
		ruledOut, rival := m.RuledOutBy(tt.chosen), m.Rival([]nodemap.Node{tt.chosen, tt.other}, "laptop")
		if ruledOut != tt.ruledOut || rival != tt.rival {
			t.Errorf("%s: ruled out: %t, rival %q; want %t and %q", tt.name, ruledOut, rival, tt.ruledOut, tt.rival)
		}
		tt.chosen.Expect = m.Proof()
		if why := m.Differs(tt.chosen); why != "" {
			t.Errorf("%s: with the machine's proof: %s", tt.name, why)
		}
	}
}
