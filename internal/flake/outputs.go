package flake

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/layer"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// This file asks small questions about a flake's outputs. Each run of Nix reads the whole source, so the usual ones share a run.

// question applies a function to one of the flake's outputs.
type question struct{ output, function string }

const (
	attrNames    = "builtins.attrNames"
	isNotPackage = "found: !(found ? drvPath)"
)

// usualQuestions are those that [Session.askUsual] asks.
var usualQuestions = []question{
	{nodemap.Attribute, "_: true"}, {layer.EvaluatedHive, isNotPackage}, {layer.RawHive, isNotPackage}, {layer.DeployRSNodes, isNotPackage},
	{nodemap.Configurations, attrNames}, {clanInternals, attrNames}, {"defaults", isNotPackage}, {"rollout", isNotPackage},
}

// allOutputs are the spellings of an empty attribute path, each with the arguments that it needs. Nix takes the first in every
// version, but would prefer the packages of its own platform. Lix takes only the second.
var allOutputs = [][]string{{`""`, "--option", "system", "none", "--option", "eval-system", "none"}, {"."}}

// askUsual returns the answers to [usualQuestions], with null for a missing output. It is only a shortcut, and returns none
// if anything goes wrong: one output that fails must not be in the way of a run that doesn't need it.
func (s *Session) askUsual(ctx context.Context) (answers []json.RawMessage) {
	if s.request.Impure || slices.Contains(s.request.Args, "--impure") { // such a flake could see the platform
		return nil
	}
	function := "flake: ["
	for _, q := range usualQuestions {
		function += fmt.Sprintf(" (if flake ? %s then (%s) flake.%[1]s else null)", q.output, q.function)
	}
	function += " ]"
	if s.recall(function, &answers) {
		return answers
	}
	for _, spelling := range allOutputs {
		result, err := s.apply(ctx, spelling[0], function, spelling[1:]...)
		if err == nil && json.Unmarshal(result, &answers) == nil && slices.ContainsFunc(answers, func(a json.RawMessage) bool { return string(a) != "null" }) {
			break // any other answer may be about something else than the outputs
		}
		answers = nil
	}
	s.remember(function, answers)
	return answers
}

// apply silently applies a function to an attribute of the flake, and returns the result as JSON.
func (s *Session) apply(ctx context.Context, attribute, function string, args ...string) ([]byte, error) {
	flake, _, _ := strings.Cut(s.request.Ref, "#")
	asking := Session{Evaluator: s.Evaluator, request: s.request}
	asking.request.Ref, asking.request.Stderr = flake+"#"+attribute, nil
	asking.request.Args = slices.Concat(s.request.Args, args)
	result, err := asking.eval(ctx, child.Command{}, "--json", "--apply", function)
	return result.Stdout, err
}

// query decodes the answer to a question. It leaves answer alone if there is no such output. The error is a [*MapError].
func (s *Session) query(ctx context.Context, q question, answer any) error {
	if i := slices.Index(usualQuestions, q); i >= 0 {
		if usual := s.askUsual(ctx); len(usual) == len(usualQuestions) {
			return json.Unmarshal(usual[i], answer)
		}
	}
	key := q.output + ": " + q.function
	if s.recall(key, answer) {
		return nil
	}
	result, err := s.apply(ctx, q.output, q.function)
	if err == nil {
		err = json.Unmarshal(result, answer)
	}
	if err != nil && !lacks(err, "") {
		flake, _, _ := strings.Cut(s.request.Ref, "#")
		return &MapError{Ref: flake + "#" + q.output, Cause: err}
	}
	s.remember(key, answer)
	return nil
}

// recall decodes what this run or an earlier one has remembered about the flake, and reports whether there is anything.
func (s *Session) recall(key string, answer any) bool {
	text := s.known[key]
	if text == nil && s.answers != nil {
		if saved, err := s.answers.Of("").Saved(key); err == nil && saved != nil {
			text = saved.Stdout
		}
	}
	return json.Unmarshal(text, answer) == nil
}

func (s *Session) remember(key string, answer any) {
	s.known[key], _ = json.Marshal(answer) // it came as JSON
	if s.answers != nil {
		s.answers.Of("").Add(key, child.Result{Stdout: s.known[key]})
	}
}

// NamesIn returns the attribute names of one of the flake's outputs; none if there is no such output, or no flake.
func (s *Session) NamesIn(ctx context.Context, output string) (names []string, err error) {
	if !strings.Contains(s.request.Ref, "#") {
		return nil, nil
	}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	err = s.query(ctx, question{output, attrNames}, &names)
	return names, err
}

// otherOutputs returns the flake's outputs for colmena and deploy-rs, the preferred one first. One that fails to evaluate counts.
func (s *Session) otherOutputs(ctx context.Context) (found []string, _ error) {
	for _, output := range []string{layer.EvaluatedHive, layer.RawHive, layer.DeployRSNodes} {
		var has *bool
		err := s.query(ctx, question{output, isNotPackage}, &has)
		if err == nil && has != nil && !*has { // see [Session.readOutput] for the dot
			err = s.query(ctx, question{"." + output, isNotPackage}, &has)
		}
		if stopped(err) {
			return nil, err
		}
		if err != nil || has != nil && *has {
			found = append(found, strings.TrimSuffix(output, ".nodes"))
		}
	}
	return found, nil
}
