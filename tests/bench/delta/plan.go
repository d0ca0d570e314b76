package main

import (
	"fmt"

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

// plan says which copies a run measures.
type plan struct {
	cases, ways []string
	links       []int
	rounds      int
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
