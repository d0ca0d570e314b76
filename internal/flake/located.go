package flake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// errUnbuilt is about a content-addressed system in a run that builds nothing.
var errUnbuilt = errors.New("the system is content-addressed, so only its build shows its path; build it first, with --goal build")

// IsUnlocated reports whether all that a node lacks is the build of a content-addressed system.
func IsUnlocated(n nodemap.Node) bool { return n.EvalError == errUnbuilt.Error() }

// locate finds the paths of the systems that are content-addressed, or have such a part. Each then is a bare store path
// that is copied from here: a build elsewhere might end at another path.
func (s *systems) locate(ctx context.Context) error {
	slices.Sort(s.floating)
	for _, i := range s.floating {
		node := &s.Map.Nodes[i]
		for j, f := range unlocated(node) {
			var path storepath.Path
			var err error
			if s.Builder != nil {
				path, err = s.Builder.locate(ctx, fmt.Sprintf("located-%d-%d", i, j), f)
			} else {
				path, err = s.builtAs(ctx, f.need)
			}
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if *f.path, *f.drvPath = path, (storepath.Path{}); err != nil {
				node.EvalError = cmp.Or(node.EvalError, words(err))
			}
		}
		if node.EvalError == "" && s.each != nil {
			s.each(*node)
		}
	}
	return nil
}

// floating is a node's system or a profile's package whose path only its build shows.
type floating struct {
	name          string
	need          nodemap.Need
	path, drvPath *storepath.Path
}

func unlocated(n *nodemap.Node) []floating {
	all := []floating{{n.Name, n.SystemNeed(), &n.Toplevel, &n.DrvPath}}
	for i, p := range n.Profiles {
		all = append(all, floating{n.Name + "." + p.Name, p.Need(), &n.Profiles[i].Package, &n.Profiles[i].DrvPath})
	}
	return slices.DeleteFunc(all, func(f floating) bool { return !f.path.IsZero() || f.drvPath.IsZero() })
}

// locate builds a derivation and returns the path of the result.
func (b Builder) locate(ctx context.Context, link string, f floating) (storepath.Path, error) {
	limit := cmp.Or(b.Limit, BuildLimit)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("building took longer than %v", limit))
	defer cancel()
	if b.Stderr != nil {
		fmt.Fprintf(b.Stderr, "%s is content-addressed: building it here to learn its path\n", f.name)
	}
	links, err := b.realise(ctx, link, []string{f.need.Target()}, b.watcher(nil, nil))
	if err != nil {
		return storepath.Path{}, err
	}
	if len(links) != 1 {
		return storepath.Path{}, fmt.Errorf("building %v: nix-store printed no output path", f.need.DrvPath)
	}
	path, err := filepath.EvalSymlinks(links[0])
	if err != nil {
		return storepath.Path{}, err
	}
	return storepath.Parse(path)
}

// builtAs returns the result of a derivation that has been built.
func (s *Session) builtAs(ctx context.Context, need nodemap.Need) (storepath.Path, error) {
	derivation := need.DrvPath
	ctx, cancel := s.limited(ctx)
	defer cancel()
	// Before Nix 2.13 a derivation stands for its outputs, and later for itself.
	for _, name := range []string{derivation.String() + "^" + need.Output, derivation.String()} {
		result, err := s.Runner.Run(ctx, child.Command{
			Name: "nix", Subject: "nix path-info", Args: slices.Concat([]string{"path-info"}, evaluation.Features, s.request.options(), []string{name}),
		})
		if stopped(err) {
			return storepath.Path{}, err
		}
		if path, bad := storepath.Parse(strings.TrimSpace(string(result.Stdout))); err == nil && bad == nil && !path.IsZero() && path != derivation {
			return path, nil
		}
	}
	return storepath.Path{}, errUnbuilt
}
