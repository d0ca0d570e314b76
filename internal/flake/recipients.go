package flake

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// Recipients returns the map's recipients without evaluating anything else of it: it may name secrets that don't exist
// yet. The error is a [*MapError].
func (e Evaluator) Recipients(ctx context.Context, r Request) (keys, warnings []string, err error) {
	s := &Session{Evaluator: e, request: r}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	// Nix's cache may still list a recipient who has been removed.
	if err := s.resolve(ctx, r.Ref); err != nil {
		return nil, nil, err
	}
	result, err := s.eval(ctx, child.Command{}, "--json", "--apply", "map: map.recipients or [ ]")
	if lacks(err, nodemap.Attribute) {
		return nil, nil, &MapError{Ref: r.Ref, Cause: errors.New("the flake has no node map to take recipients from; add this output: nodes.recipients = [ \"ssh-ed25519 AAAA… alice\" ];")}
	}
	if err != nil {
		return nil, nil, &MapError{Ref: r.Ref, Cause: err}
	}
	if err := json.Unmarshal(result.Stdout, &keys); err != nil {
		return nil, nil, &MapError{Ref: r.Ref, Cause: errors.New("`recipients` is not a list of public keys")}
	}
	if len(keys) == 0 {
		return nil, nil, &MapError{Ref: r.Ref, Cause: errors.New("the map has no `recipients`; write the public keys of those who may read its secrets beside the nodes: recipients = [ \"ssh-ed25519 AAAA… alice\" ];")}
	}
	return keys, s.Map.Evaluation.Warnings, nil
}
