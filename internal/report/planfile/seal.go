package planfile

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// KeySize is how many bytes the key of a [Sealer] has.
const KeySize = 32

// Sealer makes seals: digests that show whether a secret or a file has changed since a plan was made. Without the key, which stays
// on the deployer, nobody can try passwords with them.
type Sealer struct{ key []byte }

// NewSealer returns the sealer of a key.
func NewSealer(key []byte) Sealer { return Sealer{key} }

// Name is the same for the same key, and says nothing about it.
func (s Sealer) Name() string { return s.seal("name")[:16] }

func (s Sealer) seal(words ...string) string {
	mac := hmac.New(sha256.New, s.key)
	for _, word := range words {
		fmt.Fprintf(mac, "%d %s", len(word), word)
	}
	return hex.EncodeToString(mac.Sum(nil))
}

// Seals are those of the node's secrets that text knows, by the places that need them. files has the digests of the files
// that its steps put from outside the store, by place; these may be secret, too.
func (s Sealer) Seals(node nodemap.Node, text func(nodemap.Source) (redact.Secret, error), files map[string]string) map[string]string {
	all := map[string]string{}
	for place, digest := range files {
		all[place] = s.seal(node.Name, place, digest)
	}
	for place, source := range node.SecretPlaces() {
		if found, err := text(source); err == nil {
			all[place] = s.seal(node.Name, place, all[place], found.Reveal()) // a step can have several
		}
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

// Broken says why the plan doesn't hold for the secrets and files that a run has read; empty if it does. Those that only
// the plan has read don't count. Only seals of the same key show whether a text has changed.
func (n Node) Broken(now map[string]string, sameKey bool) string {
	var changed, unread []string
	for _, place := range slices.Sorted(maps.Keys(now)) {
		switch seal, known := n.Seals[place]; {
		case !known:
			unread = append(unread, place)
		case sameKey && seal != now[place]:
			changed = append(changed, place)
		}
	}
	switch {
	case changed != nil:
		return "these have changed since the plan was made: " + strings.Join(changed, ", ")
	case unread != nil:
		return "the plan has not read " + strings.Join(unread, ", ") + "; for a reboot, plan with the same --reboot"
	}
	return ""
}
