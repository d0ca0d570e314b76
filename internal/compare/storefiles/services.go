package storefiles

import (
	"context"
	"errors"
	"path"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// ServicesHere is the deployer's store for package upgrade.
type ServicesHere struct {
	Here
	Nix child.Runner
}

// ServicesThere is a host's store for package upgrade.
type ServicesThere struct{ There }

// Read computes no digests, because the files that services name include large programs.
func (f ServicesHere) Read(ctx context.Context, paths []string, mostText int64) ([]files.Content, error) {
	return f.read(ctx, paths, mostText, 0)
}

// Read is like [ServicesHere.Read].
func (f ServicesThere) Read(ctx context.Context, paths []string, mostText int64) ([]files.Content, error) {
	return f.read(ctx, paths, mostText, 0)
}

// References returns what each path of a closure refers to.
func (f ServicesHere) References(ctx context.Context, toplevel string) (map[string][]string, error) {
	result, err := f.Nix.Run(ctx, child.Command{Name: "nix-store", Args: []string{"--query", "--graph", toplevel}, Subject: "listing the closure of " + toplevel})
	if err != nil {
		return nil, err
	}
	return parseGraph(toplevel, string(result.Stdout))
}

// References returns what each path of a closure refers to.
func (f ServicesThere) References(ctx context.Context, toplevel string) (map[string][]string, error) {
	answer, err := f.ask(ctx, "nix-store --query --graph "+shell.Quote(toplevel))
	if err != nil {
		return nil, err
	}
	return parseGraph(toplevel, answer)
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
