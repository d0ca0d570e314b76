package flake

import (
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nixtest"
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
	for _, wanted := range []int{0, 1, 3} {
		l := machineLimits(free, wanted)
		if l.processes < 1 || wanted > 0 && l.processes != wanted || l.memory <= 0 || l.memory > processMemory {
			t.Errorf("%d processes: %+v", wanted, l)
		}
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
	}{{"a", false, "1400M"}, {"a", true, "64M"}, {"a,b", false, "1400M"}} {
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
