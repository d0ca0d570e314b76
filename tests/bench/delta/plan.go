package main

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/trial"
)

// The cases.
const (
	release = "release"
	rebuilt = "rebuilt"
	mixed   = "mixed"
)

// The ways.
const (
	auto    = "auto"
	always  = "always"
	never   = "never"
	nixCopy = "nix-copy"
	cache   = "cache"
)

var ways = map[string]trial.Way{
	auto:    trial.Ours("deploy-ssh --delta auto", "--delta auto"),
	always:  trial.Ours("deploy-ssh --delta always", "--delta always"),
	never:   trial.Ours("deploy-ssh --delta never", "--delta never"),
	nixCopy: trial.NixCopy("nix copy, ssh-ng, compressed", "ssh-ng", true),
	cache:   trial.Download("download from a cache, zstd"),
}

// Links in Mbit/s.
const (
	slow = 10
	fast = 200
)

// The goals, as ratios to never: of the bytes in two cases, and of auto's time on a fast link.
var bytesGoal = map[string]float64{release: 0.2, rebuilt: 0.02}

const timeGoal = 1.05

// plan says which copies a run measures.
type plan struct {
	cases, ways []string
	links       []int
	rounds      int
	all         bool
}

func (p plan) check() error {
	for _, name := range p.cases {
		if _, ok := titles[name]; !ok {
			return fmt.Errorf("no case is called %q", name)
		}
	}
	for _, name := range p.ways {
		if _, ok := ways[name]; !ok {
			return fmt.Errorf("no way is called %q", name)
		}
	}
	if p.rounds < 1 {
		return fmt.Errorf("%d rounds: want at least one", p.rounds)
	}
	return nil
}

// runs is how often a way is measured in a case and on a link.
func (p plan) runs(name string, mbit int, way string) int {
	switch {
	case !slices.Contains(p.ways, way):
		return 0
	// Whole copies take about as long as in the first case.
	case name != release && !p.all && (way == nixCopy || way == cache || way == never && mbit <= slow):
		return 0
	// The goal for these two is closer than the noise of one run.
	case mbit >= fast && (way == auto || way == never):
		return p.rounds
	}
	return 1
}
