package bulk

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// BuildPackages makes a closure with one store path for each package, as [Build] does.
// Closures of different generations share no store hash, even if their packages are the same.
func BuildPackages(ctx context.Context, deployer *rig.Host, generation int, packages []Package) (string, error) {
	if err := deployer.CopyTree(ctx, sources, dir); err != nil {
		return "", err
	}
	type entry struct {
		Name, StoreName, File string
		Needs                 []string
	}
	var entries []entry
	needs := references(packages)
	for _, p := range packages {
		deb, err := os.ReadFile(p.File)
		if err != nil {
			return "", err
		}
		file := dir + "/" + filepath.Base(p.File)
		if err := deployer.WriteFile(ctx, file, deb, 0o644); err != nil {
			return "", err
		}
		entries = append(entries, entry{p.Name, p.storeName(), file, needs[p.Name]})
	}
	list, err := json.Marshal(entries)
	if err != nil {
		return "", err
	}
	if err := deployer.WriteFile(ctx, dir+"/packages.json", list, 0o644); err != nil {
		return "", err
	}
	out, err := deployer.Sh(ctx, fmt.Sprintf("cd %s && nix-build --quiet --max-jobs auto packages.nix -o result-packages-%d --arg list ./packages.json --argstr seed %[2]d", dir, generation))
	return strings.TrimSpace(out), err
}

var (
	dashDigit = regexp.MustCompile(`-(\d)`)
	epoch     = regexp.MustCompile(`^\d+:`)
)

// storeName is NAME-VERSION in the manner of nixpkgs. Nix takes the first dash before a digit as
// the start of the version (builtins.parseDrvName), and a later dash may start an output's name.
func (p Package) storeName() string {
	version := strings.NewReplacer("-", ".", "~", ".").Replace(epoch.ReplaceAllString(p.Version, ""))
	return dashDigit.ReplaceAllString(p.Name, "_$1") + "-" + version
}

// references are each package's dependencies among the packages. Debian allows cycles and
// Nix doesn't, so a dependency that would close one is left out.
func references(packages []Package) map[string][]string {
	byName := map[string]Package{}
	for _, p := range packages {
		byName[p.Name] = p
	}
	needs, done := map[string][]string{}, map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		p, ok := byName[name]
		if !ok || needs[name] != nil {
			return
		}
		needs[name] = []string{}
		for _, other := range p.Depends {
			if visit(other); done[other] {
				needs[name] = append(needs[name], other)
			}
		}
		done[name] = true
	}
	for _, p := range packages {
		visit(p.Name)
	}
	return needs
}
