package settings

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestLocalInTheEnvironment(t *testing.T) {
	for _, tt := range []struct {
		inMap          bool
		nodes, overlay string
		want           bool
	}{
		{false, `{"nodes":{"desk":{"local":true}}}`, "", true},
		{false, `{"defaults":{"local":true}}`, "", true},
		{true, `{"nodes":{"desk":{"local":false}}}`, "", false},
		{true, `{"nodes":{"desk":{"local":null}}}`, "", true},
		{true, `{"defaults":{"local":false}}`, "", true},
		{false, `{"nodes":{"desk":{"local":true,"host":"desk.example"}}}`, "", true},
		{false, `{"defaults":{"local":true},"nodes":{"desk":{"host":"copy.example"}}}`, "", false},
		{false, `{"nodes":{"desk":{"local":true}}}`, `{"nodes":{"desk":{"host":"copy.example"}}}`, false},
	} {
		env, err := ParseEnvironment([]string{KeyNodes + "=" + tt.nodes, KeyOverlay + "=" + tt.overlay})
		if err != nil {
			t.Fatal(err)
		}
		m, err := Complete(nodemap.Map{Nodes: []nodemap.Node{{Name: "desk", Local: tt.inMap}}}, env)
		if err != nil || m.Nodes[0].Local != tt.want {
			t.Errorf("%+v: local is %v (%v)", tt, m.Nodes[0].Local, err)
		}
	}
}
