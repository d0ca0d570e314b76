package main

import "github.com/deploy-ssh/deploy-ssh/tests/bench/trial"

// waysOf returns the ways to compare in a case. other says that there is a second build of deploy-ssh.
func waysOf(c copyCase, levels []string, other bool) []trial.Way {
	var all []trial.Way
	for _, level := range levels {
		all = append(all, trial.Ours("deploy-ssh "+level, "--compress "+level))
	}
	if other {
		all = append(all, trial.Other("other build"))
	}
	switch {
	case c.dropsEvery > 0:
		return append(all, trial.NixCopyLoop("nix copy in a loop"))
	case c.cached:
		return append(all, trial.NixCopy("nix copy -s", "ssh-ng", true).With("--substitute-on-destination"))
	case c.shrink != "":
		return append(all, trial.NixCopy("nix copy ssh-ng", "ssh-ng", false))
	}
	return append(all,
		trial.NixCopy("nix copy ssh-ng", "ssh-ng", false),
		trial.NixCopy("nix copy ssh-ng compressed", "ssh-ng", true),
		trial.NixCopy("nix copy ssh", "ssh", false),
		trial.NixCopy("nix copy ssh compressed", "ssh", true),
		trial.CopyClosure("nix-copy-closure", false),
		trial.CopyClosure("nix-copy-closure compressed", true),
	)
}
