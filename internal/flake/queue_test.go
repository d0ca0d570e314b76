package flake

import (
	"fmt"
	"strings"
	"testing"
)

// fleet names systems that fail or are large.
type fleet struct {
	total int
	// fits is how many systems a process has memory for; 0 means any number.
	fits int
	// aborts and huge report whether a system ends its process.
	aborts, huge func(i int) bool
}

// play evaluates a fleet with processes that take turns, and returns the shares in their order, and
// the systems without an answer.
func play(t *testing.T, f fleet, most int) (shares []string, hopeless []string) {
	t.Helper()
	q := &queue{most: most}
	for i := range f.total {
		q.waiting = append(q.waiting, fmt.Sprint(i))
	}
	answered := map[string]bool{}
	var running []share
	for {
		for share := q.next(); len(share.names) > 0; share = q.next() {
			running = append(running, share)
			shares = append(shares, strings.Join(share.names, " "))
		}
		if len(running) != q.running || q.running > most {
			t.Fatalf("%d processes run, the queue says %d of %d", len(running), q.running, most)
		}
		if len(running) == 0 {
			break
		}
		share := running[0]
		running = running[1:]
		how, left := finished, share.names
		for n, name := range share.names {
			var i int
			fmt.Sscan(name, &i)
			if f.aborts != nil && f.aborts(i) {
				how = failed
				break
			}
			if f.huge != nil && f.huge(i) {
				how = killed
				break
			}
			if answered[name] {
				t.Errorf("%s is evaluated again", name)
			}
			answered[name], left = true, share.names[n+1:]
			if n+1 == f.fits && len(left) > 0 {
				how = full
				break
			}
		}
		if q.ended(how, share, left) {
			hopeless = append(hopeless, left[0])
		}
	}
	if len(answered)+len(hopeless) != f.total {
		t.Errorf("%d answers and %d failures for %d systems", len(answered), len(hopeless), f.total)
	}
	return shares, hopeless
}

func TestQueue(t *testing.T) {
	is := func(bad ...int) func(int) bool {
		return func(i int) bool {
			for _, b := range bad {
				if i == b {
					return true
				}
			}
			return false
		}
	}
	all := func(int) bool { return true }
	for _, test := range []struct {
		name     string
		fleet    fleet
		most     int
		shares   string // or, for many, their number
		hopeless string
	}{
		{"one", fleet{total: 1}, 2, "0", ""},
		{"two", fleet{total: 2}, 2, "0, 1", ""},
		{"small systems share a process", fleet{total: 7}, 2, "0 1 2 3, 4 5 6", ""},
		{"a thousand small systems", fleet{total: 1000}, 2, "2", ""},
		{"more processors than systems", fleet{total: 3}, 16, "0, 1, 2", ""},
		{"two large systems fit into a process", fleet{total: 8, fits: 2}, 2, "0 1 2 3, 4 5 6 7, 2 3, 6 7", ""},
		{"one large system fits", fleet{total: 5, fits: 1}, 2, "0 1 2, 3 4, 1 2, 4, 2", ""},
		{"one of eight aborts", fleet{total: 8, aborts: is(1)}, 1, "0 1 2 3 4 5 6 7, 1, 2, 3 4, 5 6 7", "1"},
		{"one of a thousand aborts", fleet{total: 1000, aborts: is(500)}, 2, "13", "500"},
		{"all abort", fleet{total: 4, aborts: all}, 2, "0 1, 2 3, 0, 2, 3, 1", "0 2 3 1"},
		{"a system needs the whole machine, and more", fleet{total: 4, huge: is(1)}, 4, "0, 1, 2, 3, 1, 1", "1"},
		{"nothing fits", fleet{total: 3, huge: all}, 2, "0 1, 2, 2, 0, 1", "2 0 1"},
	} {
		t.Run(test.name, func(t *testing.T) {
			shares, hopeless := play(t, test.fleet, test.most)
			got := strings.Join(shares, ", ")
			if len(shares) > 8 || test.fleet.total > 100 {
				got = fmt.Sprint(len(shares))
			}
			if got != test.shares || strings.Join(hopeless, " ") != test.hopeless {
				t.Errorf("got %s; without an answer %q\nwant %s; %q", got, hopeless, test.shares, test.hopeless)
			}
		})
	}
}

// The processes of a head start count against the limit, but leave no processor idle once they have ended.
func TestQueueAfterAHeadStart(t *testing.T) {
	for early, want := range map[string]string{
		"":            "[a b c] [d e f]",
		"c":           "[a b d] [e f]",
		"a b c d":     "[e] [f]",
		"a b c d e f": "",
	} {
		q := &queue{most: 2, waiting: strings.Fields("a b c d e f")}
		var adopted []share
		for name := range strings.FieldsSeq(early) {
			adopted = append(adopted, q.adopt(name))
		}
		var got []string
		for i := 0; i <= len(adopted); i++ {
			for share := q.next(); len(share.names) > 0; share = q.next() {
				got = append(got, fmt.Sprint(share.names))
				if q.running > q.most {
					t.Errorf("%q: %d processes run", early, q.running)
				}
			}
			if i < len(adopted) {
				q.ended(finished, adopted[i], nil)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q: got %s, want %s", early, got, want)
		}
	}
}
