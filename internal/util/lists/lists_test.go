package lists

import (
	"slices"
	"testing"
)

func TestLists(t *testing.T) {
	names := []string{"c", "a", "b", "a"}
	if got := Without(names, []string{"b", "x"}); !slices.Equal(got, []string{"c", "a", "a"}) {
		t.Errorf("Without: %q", got)
	}
	if got := Without(names, names); got != nil {
		t.Errorf("Without all: %#v", got)
	}
	if got := Union(names, []string{"d", "b"}); !slices.Equal(got, []string{"a", "b", "c", "d"}) {
		t.Errorf("Union: %q", got)
	}
	for most, want := range map[int]string{4: "c, a, b, a", 3: "c, a and 2 more"} {
		if got := Some(names, most, 2); got != want {
			t.Errorf("Some, at most %d: got %q, want %q", most, got, want)
		}
	}
}

func TestIntersect(t *testing.T) {
	names := []string{"c", "a", "b", "a"}
	if got := Intersect(names, []string{"a", "x", "c"}); !slices.Equal(got, []string{"c", "a", "a"}) {
		t.Errorf("got %q", got)
	}
	if got := Intersect(names, []string{"x"}); got != nil {
		t.Errorf("got %#v, want nil", got)
	}
}

func TestDistinct(t *testing.T) {
	if got := Distinct([]string{"b", "a", "b"}, nil, []string{"c", "a"}); !slices.Equal(got, []string{"b", "a", "c"}) {
		t.Errorf("got %q", got)
	}
	if got := Distinct([]string{}); got != nil {
		t.Errorf("got %#v, want nil", got)
	}
}
