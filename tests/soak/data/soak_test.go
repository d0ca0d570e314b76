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
	// Random histories seldom come to an apply that has nothing to change on a host whose service is too old for its files.
	stranded, err := history.Parse("auto-rollback: upgrade break apply reboot fix revert apply")
	if err != nil {
		t.Fatal(err)
	}
	s := &Soak{Seed: seed, Histories: append(history.Generate(seed, 30, false), stranded), Hosts: 6, Library: "../../../nix", Log: t.Output()}
	if err := s.Run(t.Context(), rig.Start(t, s.Rig()), t.Output()); err != nil {
		t.Fatal(err)
	}
}
