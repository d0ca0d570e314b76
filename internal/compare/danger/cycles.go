package danger

import (
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// HarmlessCycle returns an ordering cycle that only the boot of the new system has, if the rule ordering-cycle finds no danger in it.
// The boot still skips one of its units.
func HarmlessCycle(before, after *system.System) []string {
	if maps.Equal(before.Units, after.Units) {
		return nil
	}
	c := &Change{Old: System{System: before}, New: System{System: after}}
	order := c.New.bootGraph().ordering()
	suspects := order.leadingToCycles()
	if len(suspects) == 0 || addsCycle(c) != nil {
		return nil
	}
	oldOrder := c.Old.bootGraph().ordering()
	for _, name := range suspects {
		if cycle := order.cycle(name); cycle != nil && oldOrder.cycle(name) == nil {
			return cycle
		}
	}
	return nil
}

// leadingToCycles returns the units that are part of a cycle or wait for one, sorted. It visits each unit once.
func (o ordering) leadingToCycles() []string {
	leads := map[string]bool{}
	var visit func(name string) bool
	visit = func(name string) bool {
		if _, isKnown := leads[name]; !isKnown {
			leads[name] = true // for as long as the search is below it
			leads[name] = slices.ContainsFunc(o[name], visit)
		}
		return leads[name]
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o)), func(name string) bool { return !visit(name) })
}
