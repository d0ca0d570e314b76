package bug

import (
	"testing"

	"github.com/sourcegraph/conc/panics"
)

func TestOnlyPlantedPanicsAreCaughtInTests(t *testing.T) {
	if Catch(func() {}) != nil || Catch(func() { panic(Planted) }) == nil {
		t.Error("expected nil without a panic, and a planted one to be caught")
	}
	if panics.Try(func() { Catch(func() { panic("another") }) }) == nil {
		t.Error("a panic that no test has planted was hidden")
	}
}
