package data

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/history"
)

// With 0.15.0, these histories leave a service stopped, lose orders behind a link, and never finish a move that a timer disturbs.
func TestNoOrderIsLost(t *testing.T) {
	tooltest.Slow(t)
	const seed = 1
	s := &Soak{Seed: seed, Histories: history.Generate(seed, 30, false), Hosts: 6, Library: "../../../nix", Log: t.Output()}
	if err := s.Run(t.Context(), rig.Start(t, s.Rig()), t.Output()); err != nil {
		t.Fatal(err)
	}
}
