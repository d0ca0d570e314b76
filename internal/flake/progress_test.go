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

	begin := (&Machine{Progress: progress}).follow(0, 2)
	endX, endY := begin("x"), begin("y")
	endX()
	endY()
	if want := "1/5 [b e] 0/2 [x] 0/2 [x y] 1/2 [y] "; got.String() != want {
		t.Errorf("got %q, want %q", &got, want)
	}
}
