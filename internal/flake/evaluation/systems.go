package evaluation

import (
	"encoding/json"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evalcache"
)

// Part is what one run of Nix answered about some systems.
type Part struct {
	// Systems are the answers by the names of the nodes.
	Systems map[string]json.RawMessage `json:"systems"`
	// Stderr is what Nix printed meanwhile, without progress.
	Stderr string `json:"stderr"`
}

// SavedSystems returns the saved answers to an expression, which doesn't contain the names. Each
// system is in one part only. The error says why there are some that can't be used.
func (a *Answers) SavedSystems(expression string) ([]Part, error) {
	body, err := a.get(a.key(expression))
	if err != nil || body == nil {
		return nil, err
	}
	var parts []Part
	return parts, json.Unmarshal(body, &parts)
}

// AddSystems takes the answers of one run, for [Answers.Save].
func (a *Answers) AddSystems(expression string, systems map[string]json.RawMessage, stderr []byte) {
	if len(systems) > 0 {
		key := a.key(expression)
		a.freshSystems[key] = append(a.freshSystems[key], Part{systems, WithoutProgress(stderr)})
	}
}

// withSaved adds the answers of this run to the saved ones, which they replace. If another run saves at the same time,
// the answers of one of them are lost, and evaluated again.
func (a *Answers) withSaved(key evalcache.Key, fresh []Part) (merged []Part) {
	var all []Part
	if body, err := a.cache.Get(key); err != nil || json.Unmarshal(body, &all) != nil {
		return fresh // a damaged entry is replaced
	}
	for _, old := range all {
		for _, part := range fresh {
			for name := range part.Systems {
				delete(old.Systems, name)
			}
		}
		if len(old.Systems) > 0 {
			merged = append(merged, old)
		}
	}
	return append(merged, fresh...)
}
