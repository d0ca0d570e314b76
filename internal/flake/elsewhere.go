package flake

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file explains errors by what the flake has outside the map.

const (
	homes = "homeConfigurations"
	// MorphFile is the usual name of morph's list of hosts.
	MorphFile = "network.nix"
)

// ErrMorph says that the hosts are in a file for morph.
var ErrMorph = errors.New("morph's " + MorphFile + ` is not supported
Make each host one of a flake's nixosConfigurations, and replace its
deployment.targetHost with a node map: nodes.NAME.host = "…";`)

// explainSelection says where the flake has a name that was selected but is not in the map.
func (s *Session) explainSelection(ctx context.Context, err error) {
	bad, ok := errors.AsType[*MapError](err)
	flake, attribute, isFlake := strings.Cut(s.request.Ref, "#")
	if !ok || !isFlake || len(bad.Problems) > len(bad.unmatched) { // mistakes in the map come first
		return
	}
	for _, output := range []string{nodemap.Configurations, nodemap.Macs, homes} {
		if output == attribute || len(bad.unmatched) == 0 {
			continue
		}
		names, _ := s.NamesIn(ctx, output) // without them there is no hint
		for selector, i := range bad.unmatched {
			if !slices.Contains(names, selector) {
				continue
			}
			remedy := fmt.Sprintf("add it to the map, or pass %s#%s to use its name as its address", flake, output)
			if output == homes {
				remedy = "add it to a node: " + homeExample(selector)
			}
			bad.Problems[i].Text = fmt.Sprintf("%q selects no node: it is in %s, but not in this map\n  %s", selector, output, remedy)
			bad.OutsideToolsMap = output == nodemap.Configurations && bad.Tool != ""
			delete(bad.unmatched, selector)
		}
	}
}

// homeExample is a map that deploys a home-manager configuration, which is often called USER@HOST.
func homeExample(name string) string {
	host := "HOST"
	if _, after, found := strings.Cut(name, "@"); found {
		host = nixAttribute(after)
	}
	return fmt.Sprintf("nodes.%s.profiles.home = self.%s.%s;", host, homes, nixAttribute(name))
}

// nixAttribute quotes a name unless it consists of plain letters.
func nixAttribute(name string) string {
	if name != "" && strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz") == "" {
		return name
	}
	return nixString(name)
}

// explainNoMap names what there is instead, when a reference leads to nothing that we can deploy.
func (s *Session) explainNoMap(ctx context.Context, err error) {
	bad, ok := errors.AsType[*MapError](err)
	if !ok || bad.Cause == nil || ctx.Err() != nil {
		return
	}
	flake, _, _ := strings.Cut(s.request.Ref, "#")
	if filepath.Base(flake) == MorphFile {
		bad.Ref, bad.Cause = flake, ErrMorph
		return
	}
	if errors.Is(err, ErrNoNodes) {
		if names, _ := s.NamesIn(ctx, homes); len(names) > 0 {
			bad.Cause = fmt.Errorf("%w\nIt has %s, which don't say where to deploy them. Add this output:\n  %s", ErrNoNodes, homes, homeExample(names[0]))
			return
		}
	}
	if !strings.Contains(err.Error(), "flake.nix") && !errors.Is(err, ErrNoNodes) {
		return
	}
	f, local := s.folder(ctx)
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(f.top, f.prefix, name))
		return err == nil
	}
	switch {
	case !local || !has(MorphFile):
	case errors.Is(err, ErrNoNodes):
		bad.Cause = fmt.Errorf("%w\n%w", ErrNoNodes, ErrMorph)
	case !has("flake.nix"):
		bad.Cause = fmt.Errorf("there is no flake.nix, and %w", ErrMorph)
	}
}

// warnOfConfigurations warns before a run takes everything in an output `nodes` that may not be meant as a node map.
func (s *Session) warnOfConfigurations(doc document) {
	s.Map.Unvetted = doc.OnlyConfigurations && len(doc.Nodes) > 1
	r := s.request
	if s.Map.Unvetted && r.Include == nil && !r.Combined && (r.ForChange || r.Listing) {
		s.warn("%s is only a set of configurations, so it may include guests and test machines; "+
			"each name is used as an address. Name the hosts to deploy, or pass %[1]s if you mean all of them", r.Ref)
	}
}
