package question

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestShownFactsAreMasked(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("token=hunter2hunter2\npin=47114711\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const digits = `{"properties":{"a":{"pattern":"2$"}}}`
	for _, sh := range tooltest.Shells(t) {
		a, _ := asker(t, sh)
		a.Shows, a.Node.Secrets = true, map[string]nodemap.Secret{"key": {Path: key}}
		for _, tt := range []struct {
			fact       nodemap.Fact
			value, err string
		}{
			{own("printf 'is hunter2hunter2'"), `"is xxxxxxxxxxxxxx"`, ""},
			{own(`printf 'no\0secret'`), `"no\u0000secret"`, ""},
			{own(`echo '{"a":"hunter2hunter2"}'`, schema(digits)), `{"a":"xxxxxxxxxxxxxx"}`, ""},
			{own(`echo '{"a":47114711}'`, schema(digits)), `"{\"a\":xxxxxxxx}"`, ""},
			{own(`echo '{"a":"xxxxxxxx"}'`, schema(digits)), "", "doesn't match its schema"},
			{own("echo is hunter2hunter2 >&2"), "", "is xxxxxxxxxxxxxx"},
			{own("echo is hunter2hunter2 >&2; exit 3"), "", "is xxxxxxxxxxxxxx"},
		} {
			a.Node.Facts = map[string]nodemap.Fact{"own": tt.fact}
			values, err := a.Facts(t.Context(), []facts.Wanted{{Name: "own"}})
			if err != nil {
				t.Fatal(err)
			}
			got := values[0]
			if string(got.Value) != tt.value || (got.Err == nil) != (tt.err == "") || got.Err != nil && !strings.Contains(got.Err.Error(), tt.err) {
				t.Errorf("%s: %s gives %s, %v; want %s, %s", sh, tt.fact.Run.Script, got.Value, got.Err, tt.value, tt.err)
			}
		}

		// A check compares the real value.
		a.Shows, a.Node.Facts = false, map[string]nodemap.Fact{"own": own("echo hunter2hunter2")}
		if values, err := a.Facts(t.Context(), []facts.Wanted{{Name: "own"}}); err != nil || string(values[0].Value) != `"hunter2hunter2"` {
			t.Errorf("%s: got %+v, %v", sh, values, err)
		}
	}
}
