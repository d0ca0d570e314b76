package flake

import (
	"os"
	"runtime"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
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
