package report

import (
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
)

// DryRun says what a build would do, going by the deployer's store and binary caches.
type DryRun struct {
	// Packages would be compiled.
	Packages []Compiled `json:"packages"`
	// Sources counts the derivations that would download something, such as a package's source.
	Sources int `json:"sources,omitempty"`
	// OtherBuilds counts the other derivations that would be built, such as configuration files.
	OtherBuilds int `json:"otherBuilds"`
	// Downloads counts the paths that would come from binary caches. DownloadBytes is their compressed size, as Nix rounds it.
	Downloads     int   `json:"downloads"`
	DownloadBytes int64 `json:"downloadBytes"`
	// BuiltElsewhere are the nodes that another machine builds in a deploy. Its store and caches may differ.
	BuiltElsewhere []string `json:"builtElsewhere,omitempty"`
	// ContentAddressed are the nodes that this answer leaves out, because only a build shows what their systems need.
	ContentAddressed []string `json:"contentAddressed,omitempty"`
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

// PlanProgress is the record that counts the hosts that a plan has read and compared, and names the others.
func PlanProgress(left []string, total int, now time.Time) Progress {
	p := Progress{Time: now, Phase: Probe, Meter: true, Transient: true, Done: total - len(left), Total: total}
	p.Text = building.Join("; working on ", fmt.Sprintf("%d of %d read and compared", p.Done, total), Some(left))
	return p
}

// BuildProgress is the record for the status of a machine's builds.
func BuildProgress(s building.Status, now time.Time) Progress {
	p := Progress{Time: now, Phase: Build, Builds: &s, Meter: len(s.Compiles) == 0}
	switch {
	case s.Failure != nil:
		p.Text, p.Meter, p.Warning = s.Failure.Error, false, true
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
