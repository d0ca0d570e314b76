package report

import (
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Profiles has the generations on a node's host.
type Profiles struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	// Verdict says why the host did not answer; empty if it did.
	Verdict  verdict.Verdict `json:"verdict,omitempty"`
	Reason   string          `json:"reason,omitempty"`
	Profiles []Profile       `json:"profiles"`
	// Notes are remarks about the connection, and about what the host runs or boots.
	Notes   []string `json:"notes,omitempty"`
	Seconds float64  `json:"seconds"`
}

// Profile is a Nix profile on a host.
type Profile struct {
	// Name is "system" for that of NixOS.
	Name string `json:"name"`
	// Generations has the oldest first.
	Generations []Generation `json:"generations"`
}

// Generation is a generation of a profile.
type Generation struct {
	Number int `json:"number"`
	// Time is when it was made, by the host's clock.
	Time time.Time `json:"time"`
	// Path is its store path.
	Path string `json:"path"`
	// Version is its nixos-version, and Kernel the version of its kernel; empty without one.
	Version string `json:"version,omitempty"`
	Kernel  string `json:"kernel,omitempty"`
	// Revision is the commit that it was deployed from, or else its system.configurationRevision. It ends with "-dirty" if
	// files differed from the commit.
	Revision string `json:"revision,omitempty"`
	// Deployed is the last deploy of its path; nil if deploy-ssh has made none. Foreign is set if another tool has
	// installed it since the host's first deploy.
	Deployed *host.Stamp `json:"deployed,omitempty"`
	Foreign  bool        `json:"foreign,omitempty"`
	// Current is set if the profile leads to it, Runs if the host runs it or its specialisation, and Boots if the next boot starts it.
	Current bool `json:"current"`
	Runs    bool `json:"runs"`
	Boots   bool `json:"boots"`
	// Rollback is set if a plain rollback would go to it.
	Rollback bool `json:"rollback,omitempty"`
	// Fate is why a rollback passes it over: "rolled-back" from, "never-ran", "not-booted" although it was the default,
	// "failed-trial", or "failed" when it was deployed. It is empty if nothing is known against it.
	Fate verdict.Fate `json:"fate,omitempty"`
}

func (p Profiles) outcome() (string, verdict.Verdict, int) {
	return Status{Node: p.Node, Verdict: p.Verdict}.outcome()
}
