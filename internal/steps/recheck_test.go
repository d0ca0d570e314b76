package steps

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestMayBeTemporary(t *testing.T) {
	deployer := nodemap.Place{On: "deployer"}
	hostBefore, hostAfter := []Acted{{Part: Before}}, []Acted{{Part: After}}
	deployerBefore, deployerAfter := []Acted{{nodemap.Step{Place: deployer}, Before}}, []Acted{{nodemap.Step{Place: deployer}, After}}
	plain := nodemap.Step{Check: &nodemap.Check{}}
	health := nodemap.Step{Check: &nodemap.Check{}, GoBack: true}
	fromHere := nodemap.Step{Check: &nodemap.Check{Place: deployer}}
	for _, tt := range []struct {
		name           string
		requirement    nodemap.Step
		earlier, later []Acted
		want           bool
	}{
		{"the last step", plain, hostAfter, nil, false},
		{"maintenance on and off", plain, hostAfter, hostAfter, true},
		{"the same with a rollback", health, hostAfter, hostAfter, true},
		{"the same from the deployer", health, deployerAfter, deployerAfter, true},
		{"maintenance on before the activation", health, hostBefore, hostAfter, true},
		{"the precondition of a migration", plain, nil, hostAfter, true},
		{"a lock on the deployer", fromHere, deployerBefore, deployerAfter, true},
		{"a health check in a rolling update", health, deployerBefore, deployerAfter, false},
		{"the same without a rollback", plain, deployerBefore, deployerAfter, false},
		{"a health check ahead of a step on the host", health, nil, hostAfter, false},
	} {
		if got := MayBeTemporary(tt.requirement, tt.earlier, tt.later); got != tt.want {
			t.Errorf("%s: %t", tt.name, got)
		}
	}
}
