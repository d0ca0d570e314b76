package storefiles

import (
	"context"
	"errors"
	"path"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// References returns what each path of some closures refers to.
func (f Here) References(ctx context.Context, toplevels []string) (map[string][]string, error) {
	result, err := f.Nix.Run(ctx, child.Command{Name: "nix-store", Args: append([]string{"--query", "--graph"}, toplevels...), Subject: "listing the closures of systems"})
	if err != nil {
		return nil, err
	}
	return parseGraph(toplevels[0], string(result.Stdout))
}

// References returns what each path of some closures refers to.
func (f There) References(ctx context.Context, toplevels []string) (map[string][]string, error) {
	answer, err := f.ask(ctx, "graph "+shell.Words(toplevels...))
	if err != nil {
		return nil, err
	}
	return parseGraph(toplevels[0], answer)
}

// parseGraph reads the lines `"PATH" [label…` and `"REFERENCE" -> "PATH" […` of nix-store --graph.
func parseGraph(toplevel, graph string) (map[string][]string, error) {
	inStore := func(name string) string { return path.Dir(toplevel) + "/" + path.Base(name) }
	references := map[string][]string{}
	for line := range strings.Lines(graph) {
		switch parts := strings.Split(line, `"`); {
		case len(parts) < 4:
		case parts[2] == " -> ":
			references[inStore(parts[3])] = append(references[inStore(parts[3])], inStore(parts[1]))
		case references[inStore(parts[1])] == nil:
			references[inStore(parts[1])] = []string{}
		}
	}
	if references[toplevel] == nil || !strings.HasSuffix(graph, "}\n") {
		return nil, errors.New("nix-store did not list the closure of " + toplevel)
	}
	return references, nil
}
