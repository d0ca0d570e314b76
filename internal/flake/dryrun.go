package flake

import (
	"context"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/nixlog"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// DryRun asks Nix what it would build and fetch for these results.
func (b Builder) DryRun(ctx context.Context, results []nodemap.Need) (*building.Work, error) {
	work := building.NewWork(nixlog.ReadDerivation)
	if len(results) == 0 {
		return work, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, EvaluationLimit, fmt.Errorf("asking the binary caches took longer than %v", EvaluationLimit))
	defer cancel()
	// With print-missing off, Nix would list nothing, which looks as if all were built.
	args := append(b.withOptions("--realise", "--dry-run"), "--option", "print-missing", "true")
	args = append(args, lists.Map(results, nodemap.Need.Target)...)
	var said strings.Builder
	if _, err := b.Runner.Run(ctx, child.Command{Name: "nix-store", Args: args, Stderr: &said, Subject: "nix-store --realise --dry-run"}); err != nil {
		return nil, err
	}
	for line := range strings.Lines(said.String()) {
		if line = redact.Plain(strings.TrimRight(line, "\n")); !work.Add(line) && b.Stderr != nil {
			fmt.Fprintln(b.Stderr, line) // such as a cache that doesn't answer
		}
	}
	return work, nil
}
