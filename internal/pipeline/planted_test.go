package pipeline

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestPlantedRepositories(t *testing.T) {
	tooltest.NeedEvenIfShort(t, "git")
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
		d := Deployer{Dir: filepath.Join(top, dir), Env: os.Environ()}
		trusting, err := flakeRunner(d, false)
		if err != nil {
			t.Fatal(err)
		}
		_, unread := trusting.Run(t.Context(), child.Command{Name: "git", Args: []string{"-c", "safe.bareRepository=all", "config", "branch.planted.description"}})
		_, refusal := flakeRunner(d, true)
		if (unread == nil) != planted || (refusal != nil) != planted {
			t.Errorf("%s: git says %v, and we say %v", dir, unread, refusal)
		}
	}
}

// A colon separates the folders at which git's search ends.
func TestPublicFolderWithAColon(t *testing.T) {
	t.Parallel()
	top := t.TempDir()
	lay := exec.CommandContext(t.Context(), "sh", "-ec", `mkdir -m 1777 plain 10:30; mkdir -p plain/10:30 10:30/job 10:30/checkout/.git`)
	lay.Dir = top
	if out, err := lay.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for dir, refused := range map[string]bool{"plain/10:30": false, "10:30/job": true, "10:30/checkout": false} {
		if _, err := flakeRunner(Deployer{Dir: filepath.Join(top, dir)}, false); (err != nil) != refused {
			t.Errorf("%s: %v", dir, err)
		}
	}
}

// A branch of Mercurial can commit a folder .git.
func TestRepositoryInMercurial(t *testing.T) {
	t.Parallel()
	d := Deployer{Dir: filepath.Join(t.TempDir(), "fleet")}
	for _, tt := range []struct {
		add     string
		refused bool
	}{{".git", false}, {"../.hg", true}} {
		if err := os.MkdirAll(d.Path(tt.add), 0o755); err != nil {
			t.Fatal(err)
		}
		if _, err := flakeRunner(d, true); (err != nil) != tt.refused {
			t.Errorf("with %s: %v", tt.add, err)
		}
	}
}

func TestNoSearchInPublicFolders(t *testing.T) {
	t.Parallel()
	top := real(t.TempDir())
	lay := exec.CommandContext(t.Context(), "sh", "-ec", `chmod 1777 .; mkdir -p mine/sub 'my flake' repo/.git; touch mine/flake.nix 'my flake/flake.nix' repo/flake.nix`)
	lay.Dir = top
	if out, err := lay.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for ref, want := range map[string]string{
		"./mine/sub#nodes": "path:" + top + "/mine", "./my flake": "", "./mine?submodules=1": "", "./repo": "", "github:a/b": "",
	} {
		if got, err := refuseForeign(Deployer{Dir: top}, ref); got != want || err != nil {
			t.Errorf("%s: %q, %v; want %q", ref, got, err, want)
		}
	}
}

// Nix climbs from a link to the folder that has the link, not to the one that has its target.
func TestNoSearchAboveALink(t *testing.T) {
	t.Parallel()
	top := real(t.TempDir())
	lay := exec.CommandContext(t.Context(), "sh", "-ec", `mkdir -p .git home/fleet/sub/in public; chmod 1777 public; touch home/fleet/flake.nix
ln -s ../home/fleet/sub public/sub; ln -s ../home public/home`)
	lay.Dir = top
	if out, err := lay.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if _, err := refuseForeign(Deployer{Dir: top}, "./public/sub/in"); err == nil {
		t.Error("Nix may look for a flake in the public folder")
	}
	if got, err := refuseForeign(Deployer{Dir: top}, "./public/home/fleet"); got != top+"/home/fleet" || err != nil {
		t.Errorf("Nix may look for a repository in the public folder: %q, %v", got, err)
	}
}
