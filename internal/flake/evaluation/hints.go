package evaluation

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evalcache"
)

// Hint returns what an earlier run has noted about a topic; nil if nothing. Unlike an answer, a hint survives edits of
// the flake, so it may be wrong, and one that can't be read is no error.
func (a *Answers) Hint(topic string) json.RawMessage {
	var hint Answer
	body, _ := a.get(a.hintKey(topic))
	_ = json.Unmarshal(body, &hint)
	return hint.Stdout
}

// SetHint takes a new [Answers.Hint] about a topic, for [Answers.Save]. Nil withdraws the old one.
func (a *Answers) SetHint(topic string, hint json.RawMessage) {
	a.fresh[a.hintKey(topic)] = Answer{Stdout: hint}
}

// hintKey includes the flake's folders, because most references are relative.
func (a *Answers) hintKey(topic string) evalcache.Key {
	return evalcache.KeyOf([]byte("hint"), []byte(strings.Join(a.source.trees, "\x00")), []byte(topic))
}

// Unsaved returns those of the names that [Answers.SavedSystems] lacks.
func (a *Answers) Unsaved(expression string, names []string) []string {
	parts, _ := a.SavedSystems(expression)
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(parts, func(p Part) bool { return p.Systems[name] != nil })
	})
}
