package flake

import (
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

func TestMachineLimits(t *testing.T) {
	own := residentMemory(t.Context(), child.Local{Env: os.Environ()}, os.Getpid())
	if own < 1<<20 || own > 1<<34 {
		t.Errorf("this test uses %d bytes", own)
	}
	free := freeMemory(t.Context(), child.Local{}, runtime.GOOS)
	if free < 1<<26 {
		t.Errorf("the machine has %d bytes left", free)
	}
}

func TestLimitsByFreeMemory(t *testing.T) {
	for _, tt := range []struct {
		freeMiB           int64
		processes         int
		memoryMiB         int64
		nodes             int
		heapOfOne, ofMany string
	}{
		{400, 1, 400, 1, "", ""},
		{1900, 1, 1536, 3, "1400M", "1400M"},
		{1900, 2, 950, 1, "", ""},
		{4500, 2, 1536, 3, "1400M", "1400M"},
		{6600, 2, 2200, 4, "1400M", "2064M"},
		{64000, 2, 4096, 8, "1400M", "3960M"},
	} {
		l := machineLimits(tt.freeMiB<<20, tt.processes)
		heap := func(systems int) string {
			return strings.TrimPrefix(strings.Join(new(Session).heapFor(l, systems), ""), HeapVariable+"=")
		}
		if l.memory>>20 != tt.memoryMiB || l.nodesPerProcess() != tt.nodes || heap(1) != tt.heapOfOne || heap(10) != tt.ofMany {
			t.Errorf("%+v: got %d MiB for %d nodes, and the heaps %q and %q", tt, l.memory>>20, l.nodesPerProcess(), heap(1), heap(10))
		}
	}
	if l := machineLimits(2<<30, 0); l.processes != 1 {
		t.Errorf("%d processes in 2 GiB", l.processes)
	}
}

func TestFreeMemoryOfAMac(t *testing.T) {
	for answer, want := range map[string]int64{
		"8589934592\n25\n":  2 << 30,
		"68719476736\n75\n": 48 << 30,
		"8589934592\n":      2 * processMemory,
	} {
		if got := freeMemory(t.Context(), &scripted{t: t, steps: []step{{stdout: answer}}}, "darwin"); got != want {
			t.Errorf("%q: got %d, want %d", answer, got, want)
		}
	}
}

func TestSystemsGetALargeHeap(t *testing.T) {
	if freeMemory(t.Context(), child.Local{}, runtime.GOOS) < 2*processMemory {
		t.Skip("too little memory is free for such a heap")
	}
	store := nixtest.New(t)
	store.Runner.Env = append(store.Runner.Env, HeapVariable+"=64M")
	ref := store.Flake(t, `{ nodes = builtins.mapAttrs (_: _: { toplevel = system "heap-${builtins.getEnv "`+HeapVariable+`"}" { }; }) { a = 0; b = 0; }; }`)
	for _, tt := range []struct {
		on   string
		own  bool
		want string
	}{{"a", false, "1400M"}, {"a", true, "64M"}} {
		r := Request{Ref: ref, Impure: true}
		selecting(t, tt.on, "")(&r)
		m, err := Evaluator{Runner: store.Runner, Processes: 1, OwnHeap: tt.own}.Evaluate(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Nodes[0].Toplevel.String(); !strings.HasSuffix(got, "-heap-"+tt.want) {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}
