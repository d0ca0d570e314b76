package flake

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/layer"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// ErrNoNodes says that a flake has nothing to deploy.
var ErrNoNodes = fmt.Errorf("the flake has neither `%s` nor `%s`, and no map of colmena or deploy-rs", nodemap.Attribute, nodemap.Configurations)

// findMap reads the map that a reference leads to, and selects the nodes of the request.
func (s *Session) findMap(ctx context.Context, ref string) (doc document, err error) {
	flake, attribute, _ := strings.Cut(ref, "#")
	switch {
	case s.request.hive:
		s.choice.Name = s.pathInRepository(ctx, ref)
		doc, err = s.readAnswer(ctx, s.request)
	case s.request.inFile():
		s.choice.Name = ref
		args := s.request.Args
		if i := slices.IndexFunc(args, func(arg string) bool { return arg == "-f" || arg == "--file" }); i >= 0 && i+1 < len(args) {
			s.choice.Name = s.pathInRepository(ctx, args[i+1]) + "#" + ref
		}
		doc, err = s.readFile(ctx)
	case attribute == "" && nodemap.IsFlake(ref), attribute == nodemap.Attribute, layer.IsTheirs(attribute):
		return s.readFleet(ctx, flake, attribute)
	default:
		s.choice.Name = attribute
		doc, err = s.readOutput(ctx, flake, attribute)
	}
	if err != nil {
		return document{}, err
	}
	if attribute == nodemap.Configurations {
		if others, _ := s.otherOutputs(ctx); len(others) > 0 {
			s.remark("%s ignores the addresses and users in %s#%s; to use them, leave out #%s", ref, flake, others[0], attribute)
		}
	}
	return s.complete(ctx, doc, s.request)
}

// pathInRepository names a file in the same way in every checkout. Without git it is the whole path, so that two files never share a name.
func (s *Session) pathInRepository(ctx context.Context, path string) string {
	if !filepath.IsAbs(path) {
		path, _ = filepath.Abs(filepath.Join(s.Dir, path))
	}
	dir, file := filepath.Split(path)
	prefix, ok := folder{run: s.Runner}.ask(ctx, filepath.Clean(dir), "rev-parse", "--show-prefix")
	if !ok {
		return path
	}
	return strings.TrimSuffix(prefix, "\n") + file
}

func (s *Session) remark(format string, args ...any) {
	s.Map.Remarks = append(s.Map.Remarks, fmt.Sprintf(format, args...))
}

// readOutput turns the session to an attribute of a flake, and reads the map there. Nix prefers a package of that name,
// and flakes often have the packages `deploy`, `colmena` and `clan`. Since Nix 2.19 a dot in front means the output itself.
func (s *Session) readOutput(ctx context.Context, flake, attribute string) (document, error) {
	read := func(attribute string) (document, error) {
		s.about(flake, attribute)
		return s.readAnswer(ctx, s.request)
	}
	if attribute == layer.DeployRSNodes { // for deploy-rs, the settings beside `nodes` count, too
		if whole, err := s.readOutput(ctx, flake, layer.DeployRS); err != nil || whole.Theirs.Tool != "" {
			return whole, err
		}
	}
	doc, err := read(attribute)
	if doc.Theirs.Unrelated == "package" && layer.IsTheirs(attribute) {
		if exact, other := read("." + attribute); !lacks(other, "") {
			return exact, other
		}
		s.about(flake, attribute)
	}
	if attribute == layer.Clan && (lacks(err, layer.Clan) || doc.Theirs.Unrelated == "package") {
		err = s.explainOldClan(ctx, err)
	}
	return doc, err
}

// Misplaced describes fields of a map that the flake has as outputs, where nothing reads them.
func (s *Session) Misplaced(ctx context.Context) (notes []string) {
	ctx, cancel := s.limited(ctx)
	defer cancel()
	for _, field := range []string{"defaults", "rollout"} {
		var has bool
		if strings.Contains(s.request.Ref, "#") && s.query(ctx, question{field, isNotPackage}, &has) == nil && has {
			notes = append(notes, fmt.Sprintf("deploy-ssh doesn't read the flake's output `%s`; move it into the map: nodes.%[1]s = …", field))
		}
	}
	return notes
}

// Unlisted names the NixOS configurations for which the flake's own map has no node; empty if there are none. Without a map
// each of them is a node, so people who add a first node lose the others.
func (s *Session) Unlisted(ctx context.Context) string {
	_, attribute, _ := strings.Cut(s.request.Ref, "#")
	if attribute != nodemap.Attribute || s.request.Include != nil {
		return ""
	}
	names, _ := s.NamesIn(ctx, nodemap.Configurations) // the map may not need them, so they needn't evaluate
	names = lists.Without(names, nodemap.Names(s.Map.Nodes))
	if len(names) == 0 {
		return ""
	}
	return nodemap.Configurations + " without a node of the same name: " + strings.Join(names, ", ")
}

// notProvided is how Nix's error begins when a flake has no output of a name.
var notProvided = regexp.MustCompile(`^error: flake '.*' does not provide attribute (?:'packages\..*' or )?'([\w.]+)'`)

// lacks reports whether Nix failed because the flake has no such attribute; an empty one stands for any.
func lacks(err error, attribute string) bool {
	var failed *child.Error
	if !errors.As(err, &failed) || failed.Cause != nil {
		return false
	}
	found := notProvided.FindStringSubmatch(fromError(failed.Stderr))
	return found != nil && (attribute == "" || found[1] == attribute)
}
