package flake

import (
	"fmt"
	"strings"
	"testing"
)

func TestEvaluationNamesItsNodes(t *testing.T) {
	var got strings.Builder
	progress := func(done, total int, current []string) { fmt.Fprint(&got, done, "/", total, current, " ") }

	// a has its answer, and d has thrown, so it waits for a process of its own.
	s := &systems{Session: &Session{}, total: 5, places: map[string]int{"b": 1, "c": 2, "d": 3, "e": 4}, queue: queue{alone: []string{"d"}}}
	s.Progress = progress
	s.showProgress([][]string{{"a", "b", "c"}, {"d", "e"}})

	finish := Countdown([]string{"x", "y", "z"}, 2, progress)
	finish("y")
	finish("x")
	finish("z")
	if want := "1/5 [b e] 0/3 [x y] 1/3 [x z] 2/3 [z] "; got.String() != want {
		t.Errorf("got %q, want %q", &got, want)
	}
}
