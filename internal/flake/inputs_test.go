package flake

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

func TestOnlyTheFlakesOwnInputsCount(t *testing.T) {
	for name, tt := range map[string]struct {
		lock string
		want bool
	}{
		"its own":          {`{"root":"root","nodes":{"root":{"inputs":{"deploy-ssh":"deploy-ssh_2"}}}}`, true},
		"that of an input": {`{"root":"root","nodes":{"root":{"inputs":{"a":"a"}},"a":{"inputs":{"deploy-ssh":"deploy-ssh"}},"deploy-ssh":{}}}`, false},
		"no lock file":     {"", false},
	} {
		dir := t.TempDir()
		s := Session{Evaluator: Evaluator{Runner: &child.Local{Env: os.Environ()}}, request: Request{Ref: dir + "#nodes"}}
		if tt.lock != "" {
			if err := os.WriteFile(filepath.Join(dir, "flake.lock"), []byte(tt.lock), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := s.HasInput(t.Context(), "deploy-ssh"); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
