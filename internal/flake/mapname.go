package flake

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// mapName returns [nodemap.Node.MapName] for the map that the operator has named.
func (s *Session) mapName(ctx context.Context, ref string) string {
	if s.request.hive {
		dir, file := filepath.Split(ref)
		prefix, _ := folder{run: s.Runner}.ask(ctx, filepath.Clean(dir), "rev-parse", "--show-prefix")
		return strings.TrimSuffix(prefix, "\n") + file
	}
	flake, attribute, isFlake := strings.Cut(nodemap.WithAttribute(ref), "#")
	if !isFlake {
		return ref
	}
	if s.Map.ToolRef == "" {
		return attribute
	}
	if others, _ := s.otherOutputs(ctx, flake); attribute == nodemap.Attribute || len(others) > 0 && sameMap(attribute, others[0]) {
		return nodemap.Attribute
	}
	return attribute
}
