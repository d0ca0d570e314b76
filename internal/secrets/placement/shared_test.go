package placement

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// ofMap returns the set of a map with secrets of these names.
func (h *scriptHost) ofMap(name string, secrets ...string) *Set {
	s, err := New(nodemap.Node{MapName: name}, nil)
	h.must(err)
	for _, secret := range secrets {
		s.files = append(s.files, h.secret(secret, "text"))
	}
	return s
}

func (h *scriptHost) compare(s *Set) host.Host {
	var out bytes.Buffer
	h.must(h.Run(h.t.Context(), remote.Script{Text: s.Ask() + probe.Scripts.Program("asksecrets.sh", nil).String(), Output: &out}))
	seen, err := host.Parse(append(out.Bytes(), h.Output(probe.Identify)...))
	h.must(err)
	return seen
}

// deploy does what a deploy does with the secrets.
func (h *scriptHost) deploy(s *Set, succeeds bool) {
	seen := h.compare(s)
	if due := s.Due(seen.Secrets, false); len(due) > 0 {
		h.must(s.Place(h.t.Context(), h, due, ""))
	}
	if len(seen.SecretFacts.OutdatedClaims) > 0 {
		h.must(s.Claim(h.t.Context(), h, succeeds))
	}
	if succeeds {
		h.must(s.Tidy(h.t.Context(), h, false))
	}
}

func TestASecretGoesWithItsLastMap(t *testing.T) {
	// A deploy is "MAP:SECRET,...", and fails if ! follows. The host begins with the secret "old" of an earlier release.
	for name, tt := range map[string]struct{ deploys, left, outdated string }{
		"its only map drops it":            {"nodes:a,ab nodes:ab", "ab old", "[]"},
		"another map has placed it":        {"staging:a nodes:b nodes:", "a old", "[]"},
		"a map with a similar name":        {"prod/hive.nix:a prod:b prod: hive.nix:", "a old", "[]"},
		"one of two maps drops it":         {"staging:a nodes:a staging:", "a old", "[]"},
		"both drop it":                     {"staging:a nodes:a staging: nodes:", "old", "[]"},
		"the first declares it again":      {"staging:a nodes:a staging: staging:a nodes:", "a old", "[]"},
		"it was removed, and comes again":  {"staging:a staging: nodes:a nodes:", "old", "[]"},
		"a failed deploy has placed it":    {"nodes:a! nodes:", "old", "[]"},
		"a failed deploy gives up nothing": {"staging:a nodes:a nodes:! staging:", "a old", "[]"},
		"nor has it ever dropped it":       {"staging:a nodes:a nodes:!", "a old", "[a]"},
		"the first map takes an old one":   {"nodes:old staging:", "old", "[]"},
		"and removes it":                   {"nodes:old,a nodes:a", "a", "[]"},
	} {
		onHosts(t, name, func(t *testing.T, h *scriptHost) {
			h.put(tree{"old": "text"})
			var last *Set
			for deploy := range strings.FieldsSeq(tt.deploys) {
				deploy, fails := strings.CutSuffix(deploy, "!")
				word := strings.FieldsFunc(deploy, func(r rune) bool { return r == ':' || r == ',' })
				last = h.ofMap(word[0], word[1:]...)
				h.deploy(last, !fails)
			}
			if left := strings.Join(strings.Fields(h.Output("ls "+Folder)), " "); left != tt.left {
				t.Errorf("expected the secrets %q, got %q", tt.left, left)
			}
			if got := fmt.Sprint(h.compare(last).SecretFacts.OutdatedClaims); got != tt.outdated {
				t.Errorf("expected the next deploy to record %s, got %s", tt.outdated, got)
			}
		})
	}
}

func TestAGoodDeployLeavesTheDoubtsAboutAnotherMap(t *testing.T) {
	onHosts(t, "unproven", func(t *testing.T, h *scriptHost) {
		h.put(tree{})
		theirs := h.ofMap("staging", "a")
		h.deploy(theirs, false)
		h.must(theirs.Tidy(t.Context(), h, true))
		h.deploy(h.ofMap("nodes", "b"), true)
		if got := fmt.Sprint(h.compare(theirs).Secrets); got != "[{a unproven}]" {
			t.Errorf("expected a to stay unproven, got %s", got)
		}
	})
}
