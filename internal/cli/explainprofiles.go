package cli

import (
	"io"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// explainedProfile is a profile of a node, or its NixOS system among them.
type explainedProfile struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
	// User is empty for the login user, and Link for the usual one.
	User     string `json:"user"`
	Link     string `json:"link"`
	Activate string `json:"activate"`
}

// explainProfiles returns what the run takes, in its order; nil for a node with nothing but a system.
func explainProfiles(n nodemap.Node) (all []explainedProfile) {
	for _, p := range n.Profiles {
		all = append(all, explainedProfile{p.Name, string(p.Kind), p.User, p.Link, p.Activate})
	}
	if len(all) > 0 && !n.NoSystem {
		system := explainedProfile{Name: nodemap.SystemProfile, Kind: "nixos", User: nodemap.Root}
		all = slices.Insert(all, slices.Index(n.SelectedParts(), nodemap.SystemProfile), system)
	}
	return all
}

func (e explanation) printProfiles(w io.Writer) {
	for _, p := range e.Profiles {
		printLine(w, "  profile %s", p.Name)
		explainedLines(w, []explainedLine{{"is", p.Kind}, {"as", or(p.User, e.User)}, {"link", p.Link}, {"run", strings.TrimSpace(p.Activate)}})
	}
}
