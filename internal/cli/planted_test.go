package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/child"
)

func TestPlantedRepositories(t *testing.T) {
	t.Parallel()
	top := t.TempDir()
	plant := exec.CommandContext(t.Context(), "sh", "-ec", `git init -q; git init -q --bare bare; git init -q bare/checkout
		mkdir plain linked bare/below; touch plain/HEAD; cp bare/HEAD linked; echo ../bare >linked/commondir; ln -s bare/below link
		git config -f bare/config branch.planted.description yes`)
	plant.Dir = top
	if out, err := plant.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for dir, planted := range map[string]bool{".": false, "plain": false, "bare/checkout": false, "bare": true, "bare/below": true, "linked": true, "link": true} {
		p := Process{Dir: filepath.Join(top, dir), Env: os.Environ()}
		trusting, err := flakeRunner(p, ".", false)
		if err != nil {
			t.Fatal(err)
		}
		_, unread := trusting.Run(t.Context(), child.Command{Name: "git", Args: []string{"-c", "safe.bareRepository=all", "config", "branch.planted.description"}})
		runner, refusal := flakeRunner(p, ".", true)
		if (unread == nil) != planted || (refusal != nil) != planted {
			t.Errorf("%s: git says %v, and we say %v", dir, unread, refusal)
		}
		if child.Getenv(runner.Env, "HGRCSKIPREPO") == "" {
			t.Errorf("%s: hg would read the branch's .hg/hgrc", dir)
		}
	}
}
