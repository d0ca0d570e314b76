package tooltest

import (
	"flag"
	"fmt"
	"os"
	"testing"
)

// A tier is a set of tests. Each tier includes the ones before it.
type tier int

const (
	tierQuick tier = iota // make test, and a plain go test
	tierCI                // .ci/run
	tierAll               // make test-all
)

// Slow leaves a test or subtest out of `make test`. CI runs it.
func Slow(t testing.TB) {
	t.Helper()
	if currentTier(t) < tierCI {
		t.Skip("a slow test: select it with -run, or set TEST_TIER=ci")
	}
}

// Weekly leaves a test or subtest out of both `make test` and CI. It is for costly variations of a case that CI has.
func Weekly(t testing.TB) {
	t.Helper()
	if !IsWeekly(t) {
		t.Skip("a weekly test: select it with -run, or set TEST_TIER=all")
	}
}

// IsWeekly reports whether the weekly tests run. A long scenario asks after its main case, and otherwise ends there.
func IsWeekly(t testing.TB) bool {
	t.Helper()
	return currentTier(t) == tierAll
}

// Quick reports whether a test should try fewer cases, as it does in `make test` and with -short.
func Quick(t testing.TB) bool {
	t.Helper()
	return currentTier(t) == tierQuick || testing.Short()
}

func currentTier(t testing.TB) tier {
	t.Helper()
	current, err := requestedTier()
	if err != nil {
		t.Fatal(err)
	}
	return current
}

func requestedTier() (tier, error) {
	isSet := func(name string) bool { return flag.Lookup(name).Value.String() != "" }
	return chooseTier(os.Getenv("TEST_TIER"), isSet("test.run") || isSet("test.bench") || isSet("test.fuzz"))
}

// chooseTier interprets the value of TEST_TIER. Without one, tests that are selected by name run whatever their tier is.
func chooseTier(value string, selectedByName bool) (tier, error) {
	switch {
	case value == "all", value == "" && selectedByName:
		return tierAll, nil
	case value == "ci":
		return tierCI, nil
	case value == "quick", value == "":
		return tierQuick, nil
	}
	return 0, fmt.Errorf("TEST_TIER=%s: expected quick, ci or all", value)
}
