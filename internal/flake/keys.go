package flake

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/nix"
)

// KeyTexts returns the texts of keys of a hive; one that is null is no secret. The answer of Nix goes to no cache. Its
// other words go nowhere, because an error or a trace can quote a text.
func (s *Session) KeyTexts(ctx context.Context, keys []nodemap.KeyText) (map[nodemap.KeyText]redact.Secret, error) {
	ctx, cancel := s.limited(ctx)
	defer cancel()
	nodes := lists.Map(keys, func(k nodemap.KeyText) string { return k.Node })
	shares, err := inShares(ctx, s.limits(ctx), lists.Distinct(nodes), func(ctx context.Context, nodes []string) (keyTexts, error) {
		return s.keyTexts(ctx, slices.DeleteFunc(slices.Clone(keys), func(k nodemap.KeyText) bool { return !slices.Contains(nodes, k.Node) }))
	})
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	all := keyTexts{}
	for _, texts := range shares {
		maps.Copy(all, texts)
	}
	return all, nil
}

type keyTexts = map[nodemap.KeyText]redact.Secret

func (s *Session) keyTexts(ctx context.Context, keys []nodemap.KeyText) (keyTexts, error) {
	var list strings.Builder
	for _, k := range keys {
		fmt.Fprintf(&list, "(keyText %s %s) ", nixString(k.Node), nixString(k.Key))
	}
	quiet := Session{Evaluator: s.Evaluator, request: s.request}
	quiet.request.Stderr = nil
	result, err := quiet.eval(ctx, child.Command{}, "--json", "--apply",
		fmt.Sprintf("value: let read = %s; inherit (read (if (read value).isEvaluated then value else (%s) value)) keyText; in [ %s]", nix.Colmena, nix.Hive, &list))
	var texts []string
	if err != nil || json.Unmarshal(result.Stdout, &texts) != nil || len(texts) != len(keys) {
		return nil, errors.New("evaluating the keys' `text` failed; Nix's error may contain secrets, so it is hidden. Evaluate the option yourself to see it")
	}
	all := keyTexts{}
	for i, k := range keys {
		all[k] = redact.New(texts[i])
	}
	return all, nil
}
