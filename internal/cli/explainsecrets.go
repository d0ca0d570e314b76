package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// explainedSecret is a file with a secret on a node's host, and where the map has it.
type explainedSecret struct {
	Name string `json:"name"`
	// Source says where the secret comes from.
	Source  string   `json:"source"`
	Owner   string   `json:"owner"`
	Group   string   `json:"group"`
	Mode    string   `json:"mode"`
	Restart []string `json:"restart"`
	Origin  string   `json:"origin"`
	// Path and AfterActivation are those of a key of colmena.
	Path            string `json:"path,omitempty"`
	AfterActivation bool   `json:"afterActivation,omitempty"`
}

// explainedModule is a module of a node, and where the map has it.
type explainedModule struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"`
	// Config has the sources of secrets, not the secrets.
	Config json.RawMessage `json:"config"`
	Origin string          `json:"origin"`
}

func explainSecrets(n nodemap.Node) []explainedSecret {
	all := []explainedSecret{}
	for _, name := range slices.Sorted(maps.Keys(n.Secrets)) {
		s := n.Secrets[name]
		all = append(all, explainedSecret{
			name, s.String(), or(s.Owner, "root"), or(s.Group, "root"), or(s.Mode, "0400"), orEmpty(s.Restart), n.Origin("secrets." + name),
			s.Path, s.AfterActivation,
		})
	}
	return all
}

func explainModules(n nodemap.Node) []explainedModule {
	all := []explainedModule{}
	for _, m := range n.Modules {
		all = append(all, explainedModule{m.Name, m.Version, m.Config, n.Origin("modules." + m.Name)})
	}
	return all
}

// printSecrets shows the secrets and modules of a node, each with its origin.
func (e explanation) printSecrets(w io.Writer) {
	for _, s := range e.Secrets {
		restart := ""
		if len(s.Restart) > 0 {
			restart = "restart " + strings.Join(s.Restart, ", ")
		}
		if s.AfterActivation {
			s.Path += ", after the activation"
		}
		printLine(w, "  secret %s", s.Name)
		explainedLines(w, []explainedLine{
			{"is", s.Source}, {"at", s.Path}, {"access", fmt.Sprintf("%s:%s %s", s.Owner, s.Group, s.Mode)}, {"then", restart}, {"from", s.Origin},
		})
	}
	for _, m := range e.Modules {
		printLine(w, "  module %s", strings.TrimSpace(m.Name+" "+m.Version))
		explainedLines(w, []explainedLine{{"from", m.Origin}})
	}
}
