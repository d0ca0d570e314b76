package flake

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/layer"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// NodeInRef reads a reference such as .#web as nixos-rebuild and deploy-rs do: as a flake and one of its nodes. The node
// is empty if the attribute can't be the name of one, or is a usual place for a node map.
func NodeInRef(ref string) (flake, node string) {
	flake, attribute, _ := strings.Cut(ref, "#")
	node = strings.ReplaceAll(attribute, `"`, "")
	usual := slices.Contains([]string{nodemap.Attribute, nodemap.Configurations, nodemap.Macs}, node) || layer.IsTheirs(node) && node != layer.Clan
	selectors, err := nodemap.ParseSelectors(node)
	if usual || err != nil || len(selectors) != 1 || !selectors[0].IsName() || node == "-" {
		return "", ""
	}
	flake = cmp.Or(flake, nodemap.DefaultFlake)
	if !nodemap.IsFlake(flake) {
		flake = "flake:" + flake // a name in the registry
	}
	return flake, node
}

// LacksOutput reports whether an error says that the flake of ref doesn't have the attribute of ref.
func LacksOutput(err error, ref string) bool {
	bad, isMap := errors.AsType[*MapError](err)
	failed, isNix := errors.AsType[*child.Error](err)
	if !isMap || !isNix || bad.Ref != ref || failed.Cause != nil {
		return false
	}
	first, _, _ := strings.Cut(fromError(failed.Stderr), "\n")
	return SaysNotProvided(first)
}

// SaysNotProvided reports whether a line is Nix's error about an output that a flake doesn't have.
func SaysNotProvided(line string) bool {
	return strings.HasPrefix(line, "error: flake '") && strings.Contains(line, "' does not provide attribute '")
}

// glanceLimit bounds the look at a map that the run doesn't use.
const glanceLimit = time.Minute

// AlsoNode returns the attribute of the session's map if the flake's default map has a node of the same name, so that the
// reference is ambiguous. Otherwise, and if the default map can't be read, it returns "".
func (s *Session) AlsoNode(ctx context.Context) string {
	r := s.request
	flake, node := NodeInRef(r.Ref)
	named := func(n nodemap.Node) bool { return n.Name == node }
	if node == "" || len(s.Map.Nodes) == 1 && named(s.Map.Nodes[0]) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, min(s.limit(), glanceLimit))
	defer cancel()
	other := Session{Evaluator: s.Evaluator, answers: s.answers, known: s.known, request: Request{
		SettingsOnly: true, NamesOnly: true, Args: r.Args, Options: r.Options, Impure: r.Impure, Operator: r.Operator,
	}}
	other.about(flake, nodemap.Attribute)
	doc, err := other.findMap(ctx, flake)
	own, attribute, _ := strings.Cut(r.Ref, "#")
	s.about(own, attribute)
	if err != nil || !slices.ContainsFunc(doc.Nodes, named) {
		return ""
	}
	return node
}
