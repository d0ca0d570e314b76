package lists

import (
	"slices"
	"testing"
)

func TestFilter(t *testing.T) {
	numbers := []int{3, 2, 1}
	if got := Filter(numbers, func(n int) bool { return n != 2 }); !slices.Equal(got, []int{3, 1}) {
		t.Errorf("kept %v", got)
	}
	if got := Filter(numbers, func(int) bool { return false }); got != nil {
		t.Errorf("kept %#v, want nil", got)
	}
	if !slices.Equal(numbers, []int{3, 2, 1}) {
		t.Errorf("the list has become %v", numbers)
	}
}
