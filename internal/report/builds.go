package report

import (
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/building"
)

// DryRun says what a build would do, going by the deployer's store and binary caches.
type DryRun struct {
	// Packages would be compiled.
	Packages []Compiled `json:"packages"`
	// OtherBuilds counts the other derivations that would be built, such as configuration files.
	OtherBuilds int `json:"otherBuilds"`
	// Downloads counts the paths that would come from binary caches. DownloadBytes is their compressed size, as Nix rounds it.
	Downloads     int   `json:"downloads"`
	DownloadBytes int64 `json:"downloadBytes"`
	// BuiltElsewhere are the nodes that another machine builds in a deploy. Its store and caches may differ.
	BuiltElsewhere []string `json:"builtElsewhere,omitempty"`
}

// Compiled is a package that would be compiled, with the nodes that need it.
type Compiled struct {
	Name       string   `json:"name"`
	Derivation string   `json:"derivation"`
	Nodes      []string `json:"nodes"`
}

// EvalProgress is the record that counts the evaluated systems, and names those that Nix is working on.
func EvalProgress(done, total int, current []string, now time.Time) Progress {
	text := fmt.Sprintf("%d of %d evaluated; working on %s", done, total, Some(current))
	return Progress{Time: now, Phase: Evaluate, Meter: true, Done: done, Total: total, Text: text}
}

// BuildProgress is the record for the status of a machine's builds.
func BuildProgress(s building.Status, now time.Time) Progress {
	p := Progress{Time: now, Phase: Build, Builds: &s, Meter: len(s.Compiles) == 0}
	switch {
	case len(s.Compiles) > 0:
		p.Text = building.Join(": ", s.Machine, "compiling "+Counted(len(s.Compiles), "package"), Some(s.Compiles))
	case len(s.Running) > 0:
		p.Text = s.Line(s.Running[0], now)
	default:
		p.Text = s.Summary()
	}
	return p
}

// AwaitingBuild names the nodes whose plan is incomplete until their host has built their system or profiles.
func AwaitingBuild(plan []Planned) (nodes []string) {
	for _, n := range plan {
		if n.AwaitsBuild && n.Verdict == "" {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}
