package pipeline

import (
	"context"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
)

// useNixArgs gives the builds those arguments after -- that concern them, and names the others.
func (p *Pipeline) useNixArgs(ctx context.Context) error {
	args, err := flake.ReadBuildArgs(ctx, p.caller().nix(p.Source.Untrusted), p.Source.NixArgs)
	if err != nil {
		return err
	}
	p.nixOptions = slices.Concat(p.nixOptions, args.Options)
	p.buildLogs = p.buildLogs || args.Logs
	if len(args.Dropped) > 0 && p.buildsSystems() {
		p.notes = append(p.notes, "only the evaluation gets these flags, not the build: "+strings.Join(args.Dropped, ", "))
	}
	return nil
}

// noteLocalOptions says that the user's settings for Nix don't reach the other machines that build in this run.
func (p *Pipeline) noteLocalOptions() {
	var options []string
	for _, option := range p.nixOptions {
		if option[0] != building.KeepGoing {
			options = append(options, option[0])
		}
	}
	if len(options) == 0 || !p.buildsSystems() {
		return
	}
	for _, n := range p.Nodes {
		if d := p.Overrides.Over(n.Deploy); d.OnTarget() || d.Builder() != "" {
			p.notes = append(p.notes, "other machines build with their own nix.conf, and don't get these settings: "+strings.Join(options, ", "))
			return
		}
	}
}

func (p *Pipeline) buildsSystems() bool {
	return !p.settingsOnly() && !p.Build.Skip && p.Verb.Has(compiles)
}
