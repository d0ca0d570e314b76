package danger

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
)

// An acceptance with the node's name, which is the default, would let every other loss on that node through.
func TestEveryDangerHasASubject(t *testing.T) {
	for _, tt := range allCases {
		c := changed(tt.edits...)
		dangers, _ := c.Find()
		for _, d := range dangers {
			if d.Subject == "" || (d.Kind == Data && d.Subject == c.Node) || !schema.Matches("acceptance", d.Acceptance()) {
				t.Errorf("%s: got the acceptance %q", tt.name, d.Acceptance())
			}
		}
	}
}

func TestTheMapAcceptsEveryName(t *testing.T) {
	names, _, _ := strings.Cut(strings.TrimPrefix(schema.Pattern("acceptance"), "^("), ")")
	if !sameWords(Names(), strings.ReplaceAll(names, "|", " ")) {
		t.Errorf("expected %q in nix/schema.json, got %s", Names(), names)
	}
}

func TestASubjectNeedsNoQuotes(t *testing.T) {
	if got, want := escapeSubject("/srv/a b,\"${c}\"+ü\n"), "/srv/a%20b%2C%22%24{c}%22+ü%0A"; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}
