// Package building describes Nix's builds as values: what will be built, and how far that is. Package nixlog reads them.
package building

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

// Status says how far the builds of one machine are.
type Status struct {
	// Machine names the build host. It is empty for the deployer, and for a host that builds in its node's turn.
	Machine string
	// Compiles names the packages that Nix is about to compile. Such a status has no counts, activities or nodes.
	Compiles []string
	// Failure is a build that has just failed. Such a status has none of those either.
	Failure *Failure
	Counts
	// Running has the longest activity first.
	Running []Activity
	Nodes   map[string]Node
	// Ended says that Nix has exited. It may be started again for other nodes.
	Ended bool
}

// Counts are the numbers of finished and expected builds, fetched paths and downloaded bytes.
type Counts struct {
	Built, Failed, ToBuild int64
	Fetched, ToFetch       int64
	Downloaded, ToDownload int64
}

// Activity is a running build, a large download, or something else that Nix waits for.
type Activity struct {
	Name, Phase string
	// Where names the remote builder that Nix has passed the build to, as in "on big".
	Where string
	// Detail is a build's last log line, or how far a download is.
	Detail string
	Since  time.Time
}

// Node says how far a node's system is.
type Node struct {
	State State
	// Build is the failed build that the node needs, or else the longest running one. It is empty if neither is known.
	Build string
}

// State is that of a [Node].
type State string

// A node also waits while Nix works on those that were evaluated before it.
const (
	Waiting State = "waiting"
	Ready   State = "ready"
	Failed  State = "failed"
)

// Plus adds up the counts of two runs of Nix.
func (c Counts) Plus(d Counts) Counts {
	return Counts{
		Built: c.Built + d.Built, Failed: c.Failed + d.Failed, ToBuild: c.ToBuild + d.ToBuild,
		Fetched: c.Fetched + d.Fetched, ToFetch: c.ToFetch + d.ToFetch,
		Downloaded: c.Downloaded + d.Downloaded, ToDownload: c.ToDownload + d.ToDownload,
	}
}

// Summary has the counts in one line.
func (s Status) Summary() string {
	var parts []string
	if s.ToBuild > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d built", s.Built, s.ToBuild))
	}
	if s.Failed > 0 {
		parts = append(parts, fmt.Sprintf("%d failed", s.Failed))
	}
	if s.ToFetch > 0 {
		text := fmt.Sprintf("%d of %d fetched", s.Fetched, s.ToFetch)
		if s.Downloaded > 0 && s.Fetched < s.ToFetch {
			text += " (" + Share(s.Downloaded, s.ToDownload) + ")"
		}
		parts = append(parts, text)
	}
	return Join(": ", s.Machine, strings.Join(parts, ", "))
}

// Line has the counts and one activity, for a log.
func (s Status) Line(a Activity, now time.Time) string {
	facts := Join(", ", a.Name, a.Phase, now.Sub(a.Since).Truncate(time.Second).String(), a.Where)
	return Join(" | ", Join("; ", s.Summary(), facts), a.Detail)
}

// Share says how many of the expected bytes have arrived.
func Share(done, expected int64) string {
	return bytesize.Text(done) + " of " + bytesize.Text(max(done, expected))
}

// Join joins the parts that are not empty.
func Join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return part == "" }), separator)
}
