package pipeline

import (
	"os"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestRevisionWithoutGit(t *testing.T) {
	tooltest.Need(t, "git")
	for path, want := range map[string]string{t.TempDir(): "install git", os.Getenv("PATH"): "in a git repository"} {
		var r Request
		r.Env, r.Source.Ref = []string{"PATH=" + path}, t.TempDir()
		if _, _, err := r.atRevision(t.Context(), "HEAD~1"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with the PATH %s: got %v, want %q", path, err, want)
		}
	}
}
