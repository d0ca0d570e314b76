package settings

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// A node that the environment leads to another host must not end up on the map's machine.
func TestOtherWaysBelongToTheMapsHost(t *testing.T) {
	for entry, want := range map[string]string{`{"user":"u"}`: "vpn ::1", `{"host":"staging"}`: ""} {
		env, err := ParseEnvironment([]string{KeyNodes + `={"nodes":{"a":` + entry + "}}"})
		if err != nil {
			t.Fatal(err)
		}
		m, err := Complete(nodemap.Map{Nodes: []nodemap.Node{{Name: "a", Local: true, FallbackHosts: []string{"vpn", "a", "", "[::1]", "vpn"}}}}, env)
		if n := m.Nodes[0]; err != nil || strings.Join(n.FallbackHosts, " ") != want || n.Local != (want != "") {
			t.Errorf("%s: %q, local %v, %v", entry, n.FallbackHosts, n.Local, err)
		}
	}
}
