package report

import (
	"fmt"
	"slices"
	"strings"
)

// Reach says what the map can do on the deployer. It comes before any of that happens, and only if there is something to say.
type Reach struct {
	// Uses are sorted with the riskiest first. Not every command uses all of them.
	Uses []Use `json:"uses"`
	// LeftOut names what --untrusted leaves out. If it is set, none of the uses happens.
	LeftOut []string `json:"leftOut,omitempty"`
}

// Use is a part of the map that uses the deployer. It lacks the command, which may contain a secret.
type Use struct {
	// Kind is "runs", "writes", "reads", or "sets" for an ssh option that is not known to be harmless.
	Kind string `json:"kind"`
	// Place names the part, such as "ssh option ProxyCommand".
	Place string   `json:"place"`
	Nodes []string `json:"nodes"`
	// Known says that an earlier run of this map has named it, so that a person needs to read it only with --verbose.
	Known bool `json:"-"`
}

// fewUses is how many places a run names.
const fewUses = 3

func (t *Text) reach(r Reach) error {
	if len(r.LeftOut) > 0 {
		return t.say("", "--untrusted leaves out: %s", strings.Join(r.LeftOut, ", "))
	}
	does := "use"
	var places []string
	for _, use := range r.Uses {
		if use.Known && !t.Verbose {
			continue
		}
		if use.Kind == "runs" {
			does = "run commands on"
		}
		if !slices.Contains(places, use.Place) {
			places = append(places, use.Place)
		}
	}
	if len(places) == 0 {
		return nil
	}
	if more := len(places) - fewUses; more > 0 {
		places = append(places[:fewUses], fmt.Sprintf("%d more", more))
	}
	return t.say("", "the map can %s this machine: %s\ndeploy-ssh check shows the details; --untrusted forbids it", does, strings.Join(places, ", "))
}

// sameSystem takes the place of "up to date" where only the system was compared.
const sameSystem = "same system"

// matching describes nodes without a difference, to follow their number.
func matching(leftOut []string) string {
	if len(leftOut) > 0 {
		return "with the " + sameSystem
	}
	return "up to date"
}
