package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// expect runs a command line, checks its exit code and that it says something, and returns its output.
func (f fleetOnPaper) expect(t *testing.T, line string, want int, says string) string {
	t.Helper()
	code, out, errs, _ := f.run(t, nil, line)
	said := strings.Join(strings.Fields(out+errs), " ")
	if code != want || !strings.Contains(said+" ", says) {
		t.Errorf("%s: exit code %d, want %d and %q\n%s%s", line, code, want, says, out, errs)
	}
	return said
}

func TestNixArgumentsReachTheBuild(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; }`)
	for _, args := range []string{"--max-jobs 0", "--option max-jobs 0", "--no-fallback --keep-going -j0"} {
		f.expect(t, "build -- "+args, 1, "build-failed")
	}
	f.expect(t, "build -- --impure --log-format raw --cores 1", 0, "not the build: --log-format ")
	f.expect(t, "apply --build-on-target -- --cores 1", 1, "don't get these settings: cores")
}

func TestCacheThatIsDown(t *testing.T) {
	t.Parallel()
	cache := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/nix-cache-info" {
			w.WriteHeader(http.StatusBadGateway)
		}
		fmt.Fprintln(w, "Priority: 10")
	}))
	defer cache.Close()
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; }`)
	build := "no_proxy=127.0.0.1 build --option substitute true --option download-attempts 1 --option substituters " + cache.URL
	code, out, _, _ := f.run(t, nil, build)
	if code == 0 {
		t.Skip("this Nix goes on without the cache by itself")
	}
	said := strings.Join(strings.Fields(out), " ")
	if !strings.Contains(said, "binary cache "+cache.URL) || !strings.Contains(said, "--option fallback true") {
		t.Errorf("the cache or the flag is missing:\n%s", out)
	}
	f.expect(t, build+" -- --substituters file://"+t.TempDir(), 0, "") // Nix 2.8 can crash with fallback
}

func TestUntrackedModulesAreNamed(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; }`)
	f.shell(t, `git init -qb main; git add .; git -c user.name=a -c user.email=a@example.org commit -qm a
		mkdir modules other; echo private.nix >.gitignore; touch modules/backup.nix private.nix notes.txt`)
	below := f
	below.dir = filepath.Join(f.dir, "other")
	for _, from := range []fleetOnPaper{f, below} {
		from.expect(t, "build", 0, "git add them: modules/backup.nix ")
	}
	silent := func(line string) {
		if said := f.expect(t, line, 0, ""); strings.Contains(said, "backup.nix") {
			t.Errorf("%s: %s", line, said)
		}
	}
	silent("build path:" + f.dir)
	silent("build git+file://" + f.dir + "?ref=main")
	f.shell(t, "git add modules")
	silent("build")
}

func TestUntrackedFilesBesideTrackedOnes(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	f := newFleetOnPaper(t, `{
	  nodes.web = node "web";
	  nodes.db = node "db" // {
	    secrets.a.file = "keys/token.txt";
	    secrets.b.command = [ "sh" "-c" "decrypt 'keys/vault.txt' | cut -c1-9" ];
	    ssh.key = "./keys/../keys/login";
	  };
	}`)
	f.shell(t, `mkdir keys; touch keys/ann.pub keys/ann.txt keys/ann; echo ignored.pub >.gitignore
		git init -q; git add .; git -c user.name=a -c user.email=a@example.org commit -qm a
		cd keys; touch bob.pub ignored.pub token.txt vault.txt login login.pub ci`)
	f.expect(t, "DEPLOY_SSH_KEY=keys/ci build web", 0, "git add them: keys/bob.pub ")
	f.expect(t, "check web", 0, "git add them: keys/bob.pub, keys/ci ")
}

// shell runs a script in the flake's folder.
func (f fleetOnPaper) shell(t *testing.T, script string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = f.dir
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
