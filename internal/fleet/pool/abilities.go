package pool

import (
	_ "embed"
	"errors"
	"slices"
	"strconv"
	"strings"
)

// AbilitiesScript prints what [ParseAbilities] reads.
//
//go:embed abilities.sh
var AbilitiesScript string

// jobMemory is the memory that keeps one processor busy with evaluations or builds, in KiB.
const jobMemory = 1 << 20

// Abilities say what a machine can build, and how much of it.
type Abilities struct {
	Platform string
	// ExtraPlatforms are usually emulated, and therefore slow.
	ExtraPlatforms []string
	// Capacity is the number of processors that it can keep busy. It doesn't depend on the present load, so that a node
	// stays with the machine that has its earlier builds.
	Capacity int
}

// Builds reports whether the machine can build for a platform by itself.
func (a Abilities) Builds(platform string) bool {
	return a.Platform == platform || slices.Contains(a.ExtraPlatforms, platform)
}

// ParseAbilities reads the output of [AbilitiesScript].
func ParseAbilities(output string) (Abilities, error) {
	values := map[string]string{}
	for line := range strings.Lines(output) {
		name, value, _ := strings.Cut(line, " = ")
		values[name] = strings.TrimSpace(value)
	}
	if values["system"] == "" {
		return Abilities{}, errors.New("its Nix doesn't name a platform")
	}
	number := func(name string) (int, bool) {
		n, err := strconv.ParseUint(values[name], 10, 40)
		return int(min(n, 1<<31-1)), err == nil
	}
	capacity, _ := number("processors")
	if memory, known := number("memory"); known {
		// The kernel keeps a part, so a machine with 4 GiB reports less.
		capacity = min(capacity, (memory+jobMemory/2)/jobMemory)
	}
	jobs, known := number("max-jobs")
	cores, _ := number("cores")
	if known && cores > 0 { // 0 lets each build use all processors
		capacity = min(capacity, jobs*cores)
	}
	return Abilities{
		Platform: values["system"], ExtraPlatforms: strings.Fields(values["extra-platforms"]), Capacity: max(1, capacity),
	}, nil
}
