package data

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
)

// tally adds up the outcomes of the histories.
type tally struct {
	mu                                 sync.Mutex
	histories, deploys, struck, faulty int
	acknowledged, leftBehind           int
	verdicts                           map[string]int
}

func (t *tally) add(o *outcome) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.verdicts == nil {
		t.verdicts = map[string]int{}
	}
	t.histories++
	t.deploys += len(o.runs)
	t.acknowledged += o.acknowledged
	t.leftBehind += o.leftBehind
	if len(o.findings) > 0 {
		t.faulty++
	}
	for _, r := range o.runs {
		t.verdicts[cmp.Or(r.Verdict, "without a result")]++
		if r.Struck {
			t.struck++
		}
	}
}

// print returns an error if a history had a finding.
func (t *tally) print(out io.Writer) error {
	verdicts := slices.SortedFunc(maps.Keys(t.verdicts), func(a, b string) int { return cmp.Or(t.verdicts[b]-t.verdicts[a], strings.Compare(a, b)) })
	for i, name := range verdicts {
		verdicts[i] = fmt.Sprintf("%d %s", t.verdicts[name], name)
	}
	fmt.Fprintf(out, "%d deploys in %d histories, %d of them met a fault.\n", t.deploys, t.histories, t.struck)
	fmt.Fprintf(out, "Verdicts: %s.\n", strings.Join(verdicts, ", "))
	fmt.Fprintf(out, "%d orders were acknowledged. Automatic rollbacks and early reboots left %d of them behind.\n", t.acknowledged, t.leftBehind)
	if t.faulty > 0 {
		return fmt.Errorf("%d of %d histories have findings; see above", t.faulty, t.histories)
	}
	return nil
}
