package pipeline

import (
	"path/filepath"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// warnOfRootsFolders says how to repair a home in which root has made our folders or Nix's.
func (p *Pipeline) warnOfRootsFolders() {
	reports, _ := ReportDir(p.Deployer, "") // without a home there is nothing to repair
	cache := cacheDir(p.Deployer)
	var taken []string
	for _, path := range []string{reports, filepath.Join(cache, "deploy-ssh"), filepath.Join(cache, "nix")} {
		if dir := local.LeftByRoot(p.Getenv("HOME"), path); dir != "" && !slices.Contains(taken, dir) {
			taken = append(taken, dir)
		}
	}
	if len(taken) > 0 && p.Say != nil {
		repair := shell.Line(append([]string{"sudo", "chown", "-R", local.User() + ":"}, taken...)...)
		p.Say("warning: root owns folders in your home that deploy-ssh and Nix need, probably after sudo -E; to take them back, run\n  %s", repair)
	}
}
