package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// tally counts the verdicts of each fault.
type tally struct {
	findings atomic.Int64

	mu                 sync.Mutex
	runs, deploys, hit int
	verdicts           map[string]map[string]int
}

const (
	noFault      = "none"
	retryNoFault = "none, same command again"
)

// add counts a run.
func (t *tally) add(deploys []*deploy) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.verdicts == nil {
		t.verdicts = map[string]map[string]int{}
	}
	t.runs++
	for _, d := range deploys {
		t.deploys++
		row, ending := noFault, "no result"
		if d.hit() {
			t.hit++
			row = d.fault.name
		} else if d.retry {
			row = retryNoFault
		}
		if d.result != nil {
			ending = string(d.result.Verdict)
		}
		if t.verdicts[row] == nil {
			t.verdicts[row] = map[string]int{}
		}
		t.verdicts[row][ending]++
	}
}

func (t *tally) print(out io.Writer) {
	fmt.Fprintf(out, "%d deploys in %d runs, %d of them met a fault.\n\n| fault | verdicts |\n|---|---|\n", t.deploys, t.runs, t.hit)
	rows := []string{noFault, retryNoFault}
	for _, f := range faults {
		rows = append(rows, f.name)
	}
	for _, row := range rows {
		count := t.verdicts[row]
		cells := slices.SortedFunc(maps.Keys(count), func(a, b string) int { return cmp.Or(count[b]-count[a], strings.Compare(a, b)) })
		for i, name := range cells {
			cells[i] = fmt.Sprintf("%d %s", count[name], name)
		}
		if len(cells) > 0 {
			fmt.Fprintf(out, "| %s | %s |\n", row, strings.Join(cells, ", "))
		}
	}
}
