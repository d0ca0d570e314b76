package flake

import (
	"os"
	"path/filepath"
	"testing"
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
		var s Session
		s.Revision.Repository = t.TempDir()
		if tt.lock != "" {
			if err := os.WriteFile(filepath.Join(s.Revision.Repository, "flake.lock"), []byte(tt.lock), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := s.HasInput("deploy-ssh"); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
