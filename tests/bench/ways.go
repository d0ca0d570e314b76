package main

import "github.com/deploy-ssh/deploy-ssh/tests/bench/trial"

func waysOf(levels []string) []trial.Way {
	var all []trial.Way
	for _, level := range levels {
		all = append(all, trial.Ours("deploy-ssh "+level, "--compress "+level))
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
