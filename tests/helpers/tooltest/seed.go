package tooltest

import (
	"cmp"
	"os"
	"strconv"
	"testing"
)

// Seed is what a property test adds to its seeds. It is 0 unless TEST_SEED is set, as by `make properties`, so the usual
// runs always test the same cases.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("TEST_SEED"), "0"), 10, 64)
	if err != nil {
		t.Fatal("TEST_SEED: ", err)
	}
	if seed != 0 {
		t.Logf("to repeat this, set TEST_SEED=%d", seed)
	}
	return seed
}

// Cases is how many random cases a property test tries: all in the weekly tier, half in CI, and a fifth in a [Quick] run.
func Cases(all uint64) uint64 {
	current, err := requestedTier()
	switch {
	case err == nil && current == tierQuick, testing.Short():
		return max(all/5, 1)
	case current == tierCI:
		return max(all/2, 1)
	}
	return all
}
