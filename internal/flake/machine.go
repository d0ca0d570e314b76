package flake

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// A real NixOS system needs about 0.8 GB as the first of a process, and up to 0.6 GB as a later one.
const (
	// processMemory is what we reckon with for each run of Nix. A single system may use more.
	processMemory = 3 << 29 // 1.5 GiB
	// mostMemory is what a run may use if the machine has it to spare. Beyond that, a new process costs little in comparison.
	mostMemory = 4 << 30
	// outsideHeap is left for what Nix's collector doesn't manage, such as the parsed files.
	outsideHeap = 136 << 20
)

// HeapVariable sets the size at which Nix's collector first runs; without it that is 384 MiB at most (eval-gc.cc).
const HeapVariable = "GC_INITIAL_HEAP_SIZE"

// heapFor is the environment of a process for some systems. With a large heap, Nix evaluates them with few collections or
// none, which saves up to a fifth of its time. A heap size that the operator has set stays.
func (s *Session) heapFor(l limits, systems int) []string {
	if l.memory < processMemory || s.OwnHeap || s.short {
		return nil
	}
	size := min(l.memory, int64(systems)*processMemory) - outsideHeap
	return []string{fmt.Sprintf("%s=%dM", HeapVariable, size>>20)}
}

// ranOutOfMemory gives up the large heap for the rest of the session.
func (s *Session) ranOutOfMemory() {
	if !s.short {
		s.warn("a run of nix eval ran out of memory; trying again with less, which takes longer")
	}
	s.short = true
}

// limits are what evaluations may use of this machine.
type limits struct {
	processes int
	// memory is that of each process, in bytes.
	memory int64
}

// nodesPerProcess is for how many nodes of a hive a process probably has room, with their systems.
func (l limits) nodesPerProcess() int {
	return int(max(1, min(shareSize, l.memory/(512<<20))))
}

func (e Evaluator) limits(ctx context.Context) limits {
	return machineLimits(freeMemory(ctx, child.Local{}, runtime.GOOS), e.Processes)
}

// machineLimits returns the limits for some free memory and a number of processes; 0 means as many as
// there are processors and memory for.
func machineLimits(free int64, processes int) limits {
	if processes == 0 {
		processes = int(max(1, min(int64(runtime.GOMAXPROCS(0)), free/processMemory)))
	}
	each := free / int64(processes)
	spare := each * 2 / 3 // builds begin during the evaluation, and need memory too
	return limits{processes, max(min(processMemory, each), min(mostMemory, spare))}
}

// freeMemory is how much memory new processes can have. It is that of the machine or, in a container
// with a limit of its own, what is left of that.
func freeMemory(ctx context.Context, run child.Runner, system string) int64 {
	free := int64(2 * processMemory) // where the system doesn't say
	if system == "darwin" {
		return cmp.Or(freeOnMac(ctx, run), free)
	}
	text, _ := os.ReadFile("/proc/meminfo")
	_, available, _ := strings.Cut(string(text), "MemAvailable:")
	var kib int64
	if _, err := fmt.Sscan(available, &kib); err == nil {
		free = kib << 10
	}
	return min(free, freeInCgroups(os.DirFS("/")))
}

// freeOnMac is the share of the memory that macOS can give without pressure, which memory_pressure(1) calls free; 0 if
// that isn't known. Not the free pages, because macOS keeps nearly none.
func freeOnMac(ctx context.Context, run child.Runner) int64 {
	result, _ := run.Run(ctx, child.Command{Name: "/usr/sbin/sysctl", Args: []string{"-n", "hw.memsize", "kern.memorystatus_level"}})
	var total, percent int64
	if _, err := fmt.Sscan(string(result.Stdout), &total, &percent); err != nil {
		return 0
	}
	return total * max(1, percent) / 100
}

// residentMemory is how much memory a process uses; 0 when that isn't known.
func residentMemory(ctx context.Context, run child.Runner, pid int) int64 {
	if pid == 0 {
		return 0
	}
	if text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/statm"); err == nil {
		if fields := strings.Fields(string(text)); len(fields) > 1 {
			return number(fields[1]) * int64(os.Getpagesize())
		}
	}
	if runtime.GOOS == "linux" {
		return 0 // it has just ended
	}
	result, _ := run.Run(ctx, child.Command{Name: "ps", Args: []string{"-o", "rss=", "-p", strconv.Itoa(pid)}})
	return number(string(result.Stdout)) << 10
}
