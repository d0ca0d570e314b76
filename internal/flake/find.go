package flake

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/child"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/shell"
)

// ErrNoNodes says that a flake has nothing to deploy.
var ErrNoNodes = fmt.Errorf("the flake has neither `%s` nor `%s`", nodemap.Attribute, nodemap.Configurations)

// absent is the question under which the cache remembers that a flake lacks an attribute.
const absent = "is the attribute absent?"

// findMap reads the map that a reference leads to. If that names only a flake, and the flake has no
// map, the session continues with its configurations. A map that fails to evaluate is an error: its
// names may lead to other hosts than the same names do without it.
func (s *Session) findMap(ctx context.Context, ref string) (document, error) {
	if !nodemap.IsFlake(ref) {
		return s.readMap(ctx)
	}
	if !s.knownAbsent() {
		if doc, err := s.readMap(ctx); !lacks(err, nodemap.Attribute) {
			return doc, err
		}
		if err := s.refuseOtherMaps(ctx, ref); err != nil {
			return document{}, err
		}
		if s.answers != nil {
			s.answers.Add(absent, child.Result{Stdout: []byte("true")})
		}
	}
	s.request.Ref, s.Map.Implied = ref+"#"+nodemap.Configurations, true
	if s.answers != nil {
		s.answers.About(nodemap.Configurations)
	}
	doc, err := s.readMap(ctx)
	if lacks(err, nodemap.Configurations) {
		err = &MapError{Ref: nodemap.WithAttribute(ref), Cause: ErrNoNodes}
	}
	return doc, err
}

// refuseOtherMaps keeps us from taking names as hosts if the flake gives them addresses for another tool.
func (s *Session) refuseOtherMaps(ctx context.Context, ref string) error {
	for _, other := range peers.Outputs {
		asking := Session{Evaluator: s.Evaluator, request: s.request}
		asking.request.Ref, asking.request.Stderr = ref+"#"+other.Attribute, nil
		// Nix also finds a package of that name.
		answer, err := asking.eval(ctx, child.Command{}, "--apply", "found: found ? drvPath")
		switch {
		case stopped(err):
			return &MapError{Ref: asking.request.Ref, Cause: err}
		case lacks(err, other.Attribute), strings.TrimSpace(string(answer.Stdout)) == "true":
			continue
		}
		return fmt.Errorf("the flake has no node map, and deploy-ssh can't read the addresses and users in %s's `%s`\n"+
			"To write a map, see deploy-ssh's manual:\n  %s\nIf each configuration's name is its host, choose them yourself:\n  %s",
			other.Tool, other.Attribute, other.Tool.Guide(), shell.Line("deploy-ssh", "plan", ref+"#"+nodemap.Configurations, "--on", "NAME"))
	}
	return nil
}

// Misplaced describes fields of a map that the flake has as outputs, where nothing reads them. Each question costs a
// run of Nix, so a deploy doesn't ask.
func (s *Session) Misplaced(ctx context.Context) (notes []string) {
	ctx, cancel := s.limited(ctx)
	defer cancel()
	flake, attribute, isFlake := strings.Cut(s.request.Ref, "#")
	if !isFlake || attribute != nodemap.Attribute {
		return nil
	}
	for _, field := range []string{"defaults", "rollout"} {
		asking := Session{Evaluator: s.Evaluator, request: s.request}
		asking.request.Ref, asking.request.Stderr = flake+"#"+field, nil
		if answer, _ := asking.eval(ctx, child.Command{}, "--apply", "found: found ? drvPath"); strings.TrimSpace(string(answer.Stdout)) == "false" {
			notes = append(notes, fmt.Sprintf("deploy-ssh doesn't read the flake's output `%s`; in the map it is nodes = { %[1]s = …; nodes = …; }", field))
		}
	}
	return notes
}

func (s *Session) knownAbsent() bool {
	if s.answers == nil {
		return false
	}
	answer, err := s.answers.Saved(absent)
	return err == nil && answer != nil
}

// notProvided is how Nix's error begins when a flake has no output of a name.
var notProvided = regexp.MustCompile(`^error: flake '.*' does not provide attribute 'packages\..*' or '([\w.]+)'`)

// lacks reports whether Nix failed because the flake has no such attribute.
func lacks(err error, attribute string) bool {
	var failed *child.Error
	if !errors.As(err, &failed) || failed.Cause != nil {
		return false
	}
	found := notProvided.FindStringSubmatch(fromError(failed.Stderr))
	return found != nil && found[1] == attribute
}
