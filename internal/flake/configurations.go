package flake

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
)

// configurationNames are the names in a flake's nixosConfigurations. A node with neither `toplevel` nor `profiles` gets
// the configuration of its own name. The expression that reads a map can't see the flake's other outputs, so we ask
// for them separately. Nil means that the map isn't in a flake, or that nobody has asked.
type configurationNames struct{ names []string }

func (c *configurationNames) has(name string) bool {
	return c != nil && name != "" && slices.Contains(c.names, name)
}

// explain adds to the problem of a node without a system that there is no default for it.
func (c *configurationNames) explain(f finding) problem {
	if c == nil || f.Configuration == "" {
		return f.problem
	}
	hint := nearest.Hint(f.Configuration, c.names)
	if hint == "" {
		hint = nearest.Hint(f.Configuration, []string{"defaults", "rollout", "recipients"})
	}
	if hint == "" {
		hint = "; add that configuration, or set `toplevel` to a NixOS configuration, a derivation or a store path"
	}
	return problem{f.Path, fmt.Sprintf("the node has no `toplevel`, and the flake has no %s.%s%s", nodemap.Configurations, f.Configuration, hint)}
}

// decode reads Nix's answer about the map, and looks up the flake's configurations if a node needs one.
func (s *Session) decode(ctx context.Context, answer []byte) (document, error) {
	if gjson.GetBytes(answer, "theirs.tool").Exists() {
		if err := s.readAdditions(ctx, answer); err != nil {
			return document{}, err
		}
		return decode(s.request, answer)
	}
	if err := s.checkPartial(ctx, answer); err != nil {
		return document{}, err
	}
	r := s.request
	if needsConfigurations(answer) && r.configurations == nil {
		var err error
		if r.configurations, err = s.configurations(ctx); err != nil {
			return document{}, err
		}
	}
	return decode(r, answer)
}

// needsConfigurations reports whether a node in Nix's answer has no system of its own.
func needsConfigurations(answer []byte) bool {
	return gjson.GetBytes(answer, `problems.#(configuration!="")`).Exists()
}

// configurations asks for the names of the flake's NixOS configurations. The error is a [*MapError].
func (s *Session) configurations(ctx context.Context) (*configurationNames, error) {
	if !strings.Contains(s.request.Ref, "#") {
		return nil, nil
	}
	names, err := s.namesIn(ctx, nodemap.Configurations)
	return &configurationNames{names}, err
}

// namesIn returns the attribute names of one of the flake's outputs; none if there is no such output.
func (s *Session) namesIn(ctx context.Context, output string) (names []string, err error) {
	err = s.query(ctx, output, "builtins.attrNames", &names)
	return names, err
}

// nodesOf returns the names in one of the flake's outputs if that is another tool's map; see [Session.readOutput] for the dot.
func (s *Session) nodesOf(ctx context.Context, output string) (names []string, err error) {
	err = s.query(ctx, output, readingOf(output)+".names", &names)
	if err == nil && names == nil {
		err = s.query(ctx, "."+output, readingOf(output)+".names", &names)
	}
	return names, err
}

// query silently applies a function to one of the flake's outputs, and decodes the result into answer. It leaves answer alone
// if there is no such output. The error is a [*MapError].
func (s *Session) query(ctx context.Context, output, function string, answer any) error {
	question := output + ": " + function
	if text := s.recalled(question); text != nil && json.Unmarshal(text, answer) == nil {
		return nil
	}
	flake, _, _ := strings.Cut(s.request.Ref, "#")
	asking := Session{Evaluator: s.Evaluator, request: s.request}
	asking.request.Ref, asking.request.Stderr = flake+"#"+output, nil
	result, err := asking.eval(ctx, child.Command{}, "--json", "--apply", function)
	switch {
	case err == nil:
		err = json.Unmarshal(result.Stdout, answer)
	case lacks(err, output), strings.HasPrefix(output, ".") && lacks(err, ""):
		err = nil
	}
	if err != nil {
		return &MapError{Ref: asking.request.Ref, Cause: err}
	}
	s.remember(question, answer)
	return nil
}

// HostNamesIn returns networking.hostName of some configurations in one of the flake's outputs; "" where there is none.
func (s *Session) HostNamesIn(ctx context.Context, output string, names []string) (hostNames map[string]string, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	flake, _, _ := strings.Cut(s.request.Ref, "#")
	asking := Session{Evaluator: s.Evaluator, request: s.request}
	asking.request.Ref, asking.request.Stderr = flake+"#"+output, nil
	const question = `all: builtins.listToAttrs (map (name: { inherit name; value = all.${name}.config.networking.hostName or null; }) %s)`
	answer, err := asking.eval(ctx, child.Command{}, "--json", "--apply", fmt.Sprintf(question, nixList(names)))
	if err == nil {
		err = json.Unmarshal(answer.Stdout, &hostNames)
	}
	return hostNames, err
}

// withoutSystem names the nodes of a usable map that take their systems from the flake's configurations.
func (doc document) withoutSystem() (names []string) {
	for _, f := range doc.Problems {
		names = append(names, f.Configuration)
	}
	return names
}

// askConfigurations evaluates the default systems of the nodes that have none in the map.
func (s *systems) askConfigurations(ctx context.Context) error {
	if len(s.withoutSystem) == 0 {
		return nil
	}
	limited, cancel := s.limited(ctx)
	known, err := s.configurations(limited)
	cancel()
	if err != nil {
		return err
	}
	var names []string
	for _, f := range s.withoutSystem {
		if known.has(f.Configuration) {
			names = append(names, f.Configuration)
			continue
		}
		s.wrong(s.places[f.Configuration], known.explain(f).of(s.request.Ref))
		s.progress(f.Configuration)
	}
	s.withoutSystem = nil
	if len(names) == 0 {
		return nil
	}
	flake, attribute, _ := strings.Cut(s.request.Ref, "#")
	s.about(flake, nodemap.Configurations)
	s.request.byConfiguration = true
	defer func() {
		s.about(flake, attribute)
		s.request.byConfiguration = false
	}()
	return s.ask(ctx, names)
}
