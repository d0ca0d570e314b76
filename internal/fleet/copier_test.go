package fleet

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestSubstitutePerNode(t *testing.T) {
	yes, no := new(true), new(false)
	for i, tt := range []struct {
		node, flag *bool
		want       bool
	}{{nil, nil, true}, {no, nil, false}, {no, yes, true}, {yes, no, false}} {
		d := &deployment{}
		d.fleet, d.node.Deploy.Substitute = &Fleet{Deploy: nodemap.Deploy{Substitute: tt.flag}}, tt.node
		if got := !d.copier().NoSubstitute; got != tt.want {
			t.Errorf("row %d: substitutes is %v", i, got)
		}
	}
}
