package flake

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sourcegraph/conc/iter"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// ErrNoNodes says that a flake has nothing to deploy.
var ErrNoNodes = fmt.Errorf("the flake has neither `%s` nor `%s`, and no map of colmena or deploy-rs", nodemap.Attribute, nodemap.Configurations)

// otherMaps are the outputs from which other tools read their hosts, in the order in which we take them. Each has the
// attribute that shows that it is one.
var otherMaps = []otherMap{{evaluatedHive, evaluatedHive}, {rawHive, rawHive}, {"deploy", "deploy.nodes"}}

type otherMap struct{ output, sign string }

// colmena's outputs for a hive that it has evaluated, and for one that it hasn't.
const (
	evaluatedHive = "colmenaHive"
	rawHive       = "colmena"
)

// findMap reads the map that a reference leads to. If that names only a flake, and the flake has no map of ours, the
// session continues with another tool's, or else with the flake's configurations. A map that fails to evaluate is an
// error: its names may lead to other hosts than the same names do without it.
func (s *Session) findMap(ctx context.Context, ref string) (document, error) {
	flake, attribute, _ := strings.Cut(ref, "#")
	switch {
	case s.request.hive:
		return s.readMap(ctx)
	case attribute == "deploy.nodes":
		doc, err := s.readMap(ctx)
		if err != nil { // for deploy-rs, the settings beside `nodes` count, too
			if whole, err := s.readOutput(ctx, flake, "deploy"); whole.Theirs.Tool != "" {
				return whole, err
			}
		}
		return doc, err
	case attribute == nodemap.Configurations:
		if others, _ := s.otherOutputs(ctx, flake); len(others) > 0 {
			s.remark("%s ignores the addresses and users in %s#%s; to use them, leave out #%s", ref, flake, others[0], attribute)
		}
		return s.readMap(ctx)
	case !nodemap.IsFlake(ref):
		return s.readOutput(ctx, flake, attribute)
	}

	var unrelated error
	var bare *document // a map of nothing but names, which could also be somebody's data
	if s.recalled(absent) == nil {
		doc, err := s.readMap(ctx)
		if doc.Theirs.Unrelated != "" && err == nil {
			bare = &doc
		} else if doc.Theirs.Unrelated != "" {
			unrelated = err
		} else if !lacks(err, nodemap.Attribute) {
			s.warnOfConfigurations(doc)
			return doc, err
		} else {
			s.remember(absent, true)
		}
	}
	s.outline = new(outline) // the flake has no map of ours
	others, err := s.otherOutputs(ctx, flake)
	switch {
	case err != nil:
		return document{}, err
	case len(others) > 0:
		if unrelated != nil || bare != nil {
			s.remark("the flake's `%s` is not a node map", nodemap.Attribute)
		}
		return s.readOtherMap(ctx, flake, others)
	case bare != nil:
		return *bare, nil
	case unrelated != nil:
		return document{}, unrelated
	}
	return s.readImplied(ctx, flake)
}

// readOtherMap reads the first of the flake's maps for other tools, and says so if there is a choice. A raw hive beside an
// evaluated one is the same map.
func (s *Session) readOtherMap(ctx context.Context, flake string, others []string) (document, error) {
	if last := others[len(others)-1]; last != others[0] && last != rawHive {
		s.remark("using %s#%s; the flake also has %[1]s#%[3]s", flake, others[0], last)
	}
	return s.readOutput(ctx, flake, others[0])
}

func (s *Session) remark(format string, args ...any) {
	s.Map.Remarks = append(s.Map.Remarks, fmt.Sprintf(format, args...))
}

// readOutput reads the map in an attribute of a flake. Nix prefers a package of that name, and flakes often have the
// packages `deploy`, `colmena` and `clan`. Since Nix 2.19 a dot in front means the output itself.
func (s *Session) readOutput(ctx context.Context, flake, attribute string) (document, error) {
	if attribute == "" { // the reference is an attribute of a file or an expression
		return s.readFile(ctx)
	}
	read := func(attribute string) (document, error) {
		s.about(flake, attribute)
		return s.readMap(ctx)
	}
	doc, err := read(attribute)
	if doc.Theirs.Unrelated == "package" && (attribute == "deploy" || attribute == rawHive || attribute == clanOutput) {
		if exact, other := read("." + attribute); !lacks(other, "") {
			return exact, other
		}
		s.request.Ref = flake + "#" + attribute
	}
	if attribute == clanOutput && (lacks(err, clanOutput) || doc.Theirs.Unrelated == "package") {
		err = s.explainOldClan(ctx, err)
	}
	return doc, err
}

// otherOutputs returns those of [otherMaps] that the flake has. One that fails to evaluate counts.
func (s *Session) otherOutputs(ctx context.Context, flake string) (found []string, err error) {
	const question = "which maps of other tools are there?"
	if s.others != nil {
		return *s.others, nil
	}
	if text := s.recalled(question); text != nil && json.Unmarshal(text, &found) == nil {
		return found, nil
	}
	has, err := iter.Mapper[otherMap, bool]{MaxGoroutines: len(otherMaps)}.MapErr(otherMaps, func(other *otherMap) (bool, error) {
		isPackage, err := s.isPackage(ctx, flake, other.sign)
		if isPackage {
			isPackage, err = s.isPackage(ctx, flake, "."+other.sign)
		}
		if stopped(err) {
			return false, &MapError{Ref: flake + "#" + other.sign, Cause: err}
		}
		return !isPackage && !lacks(err, ""), nil
	})
	if err != nil {
		return nil, err
	}
	for i, other := range otherMaps {
		if has[i] {
			found = append(found, other.output)
		}
	}
	s.others = &found
	s.remember(question, found)
	return found, nil
}

// isPackage asks Nix silently whether an attribute of the flake leads to a package.
func (s *Session) isPackage(ctx context.Context, flake, attribute string) (bool, error) {
	asking := Session{Evaluator: s.Evaluator, request: s.request}
	asking.request.Ref, asking.request.Stderr = flake+"#"+attribute, nil
	answer, err := asking.eval(ctx, child.Command{}, "--apply", "found: found ? drvPath")
	return strings.TrimSpace(string(answer.Stdout)) == "true", err
}

// Misplaced describes fields of a map that the flake has as outputs, where nothing reads them. Each question costs a
// run of Nix, so a deploy doesn't ask.
func (s *Session) Misplaced(ctx context.Context) (notes []string) {
	ctx, cancel := s.limited(ctx)
	defer cancel()
	flake, _, isFlake := strings.Cut(s.request.Ref, "#")
	if !isFlake {
		return nil
	}
	for _, field := range []string{"defaults", "rollout"} {
		if isPackage, err := s.isPackage(ctx, flake, field); !isPackage && err == nil {
			notes = append(notes, fmt.Sprintf("deploy-ssh doesn't read the flake's output `%s`; move it into the map: nodes.%[1]s = …", field))
		}
	}
	return notes
}

// Unlisted names the NixOS configurations for which the flake's own map has no node; empty if there are none. Without a map
// each of them is a node, so people who add a first node lose the others. A deploy doesn't ask, because that costs a run of Nix.
func (s *Session) Unlisted(ctx context.Context) string {
	_, attribute, _ := strings.Cut(s.request.Ref, "#")
	if attribute != nodemap.Attribute || s.request.Include != nil {
		return ""
	}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	names, _ := s.namesIn(ctx, nodemap.Configurations) // the map may not need them, so they needn't evaluate
	names = slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(s.Map.Nodes, func(n nodemap.Node) bool { return n.Name == name })
	})
	if len(names) == 0 {
		return ""
	}
	return nodemap.Configurations + " without a node of the same name: " + strings.Join(names, ", ")
}

// absent is the question under which the cache remembers that a flake lacks an attribute.
const absent = "is the attribute absent?"

// recalled is the saved answer to a question about the flake; nil without one.
func (s *Session) recalled(question string) []byte {
	if s.answers != nil {
		if answer, err := s.answers.Saved(question); err == nil && answer != nil {
			return answer.Stdout
		}
	}
	return nil
}

func (s *Session) remember(question string, answer any) {
	if text, err := json.Marshal(answer); err == nil && s.answers != nil {
		s.answers.Add(question, child.Result{Stdout: text})
	}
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
