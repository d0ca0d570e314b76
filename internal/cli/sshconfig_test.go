package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAnErrorInTheSSHConfigurationIsSaidOnce(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes = { web = node "web"; db = node "db"; mail = node "mail"; }; }`)
	config := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(config, []byte("Host web.invalid\n  Usr ann\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, verb := range []string{"apply", "check", "status"} {
		code, out, errs, _ := f.run(t, nil, "DEPLOY_SSH_CONFIG="+config+" "+verb)
		if code == 0 || strings.Count(out+errs, "Bad configuration option") != 1 || strings.Contains(errs, "node db") {
			t.Errorf("%s: exit code %d\n%s%s", verb, code, out, errs)
		}
	}
}
