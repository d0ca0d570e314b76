package flake

import (
	"fmt"
	"testing"
)

// The readers are part of an argument of Nix, which Linux limits to 128 KiB.
func TestExpressionLeavesRoomForNames(t *testing.T) {
	q := queue{most: 1}
	for i := range 10000 {
		q.waiting = append(q.waiting, fmt.Sprintf("%063d/%063[1]d", i))
	}
	for _, r := range []Request{{Ref: ".#nodes"}, {Ref: ".#nodes", byConfiguration: true}} {
		q.running = 0
		if size := len(r.systemsExpression(newTraces(nil).mark, q.next().names)); size > 128<<10 {
			t.Errorf("the expression has %d bytes", size)
		}
	}
}
