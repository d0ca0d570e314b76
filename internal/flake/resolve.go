package flake

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Resolutions say which commit each flake reference stands for during one command.
type Resolutions map[string]evaluation.Resolution

// AnyStale reports whether the command uses a commit from Nix's cache, although the flake's server may have a newer one.
func (r Resolutions) AnyStale() bool {
	for _, found := range r {
		if found.Stale {
			return true
		}
	}
	return false
}

// resolve makes all of the session's calls of Nix use one commit of a remote flake: the one that the command found first.
func (s *Session) resolve(ctx context.Context, ref string) error {
	r := s.request
	if s.Resolved == nil || r.hive || r.inFile() {
		return nil
	}
	flake, _, _ := strings.Cut(s.ForNix(r.Ref), "#")
	attribute := ref[strings.Index(ref+"#", "#"):]
	key := strings.TrimPrefix(flake, "flake:")
	found, known := s.Resolved[key]
	if !known {
		lookup := evaluation.Lookup{
			Runner: s.Runner, Flake: flake, Flags: r.flags(), Args: r.Args, Untrusted: r.Untrusted,
			Wait: evaluation.ShortWait, Stderr: r.stderr, NeedsNewest: r.NeedsNewest,
		}
		if r.NeedsNewest || r.WaitsForNewest || slices.Contains(r.Args, "--refresh") {
			lookup.Wait = evaluation.DeployWait
		}
		found = lookup.Resolve(ctx)
		s.Resolved[key] = found
	}
	if found.Unreachable && r.NeedsNewest {
		text := "could not fetch the flake, and the commit in Nix's cache may be outdated\n  to use that commit anyway, pass --offline"
		if found.Locked != "" && (redact.Redactor{}).Text(found.Locked) == found.Locked {
			text += ", or name it:\n  " + shell.Line(found.Locked+attribute)
		}
		return errors.New(text)
	}
	s.Exact = cmp.Or(found.Locked, s.Exact)
	s.GitRef = found.GitRef
	if found.Stale {
		// Nix would ask the server again for a tarball or a submodule, even with a locked reference.
		s.request.Options = append(slices.Clip(r.Options), evaluation.KeepCached)
		s.warn("could not check the flake for a newer revision, so using the one in Nix's cache")
	}
	return nil
}
