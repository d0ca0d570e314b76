package nodemap

import "testing"

func TestTaken(t *testing.T) {
	nodes := []Node{{Name: "db", SSH: SSH{HostKey: "k A\nk B"}}, {Name: "vault", Expect: Expect{MachineID: "1"}}}
	for name, tt := range map[string]struct {
		node              Node
		id, key           string
		combined, refused bool
	}{
		"its own machine":     {id: "2", key: "k C"},
		"a pinned machine":    {key: "k B", refused: true},
		"an expected machine": {id: "1", refused: true},
		"a pinned copy":       {node: Node{SSH: SSH{HostKey: "k A"}}, id: "1", key: "k A"},
		"an expected copy":    {node: Node{Expect: Expect{MachineID: "2"}}, id: "2", key: "k A"},
		"combined":            {key: "k A", combined: true},
	} {
		if why := (Map{Nodes: nodes, Combined: tt.combined}).Taken().From(tt.node).Refusal(tt.id, tt.key); (why != "") != tt.refused {
			t.Errorf("%s: refusal %q", name, why)
		}
	}
}
