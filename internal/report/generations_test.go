package report

import "testing"

func TestGenerationSpans(t *testing.T) {
	for want, numbers := range map[string][]int{"generation 3": {3}, "generations 1-3, 5, 7-8": {1, 2, 3, 5, 7, 8}} {
		if got := Generations(numbers); got != want {
			t.Errorf("%v: %q, want %q", numbers, got, want)
		}
	}
}
