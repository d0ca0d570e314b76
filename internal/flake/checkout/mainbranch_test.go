package checkout

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestFindingTheMainBranch(t *testing.T) {
	tooltest.Need(t, "git")
	local := child.Local{Dir: t.TempDir(), Env: []string{"PATH=" + os.Getenv("PATH"), "EMAIL=x@example.org"}}
	// The main branch is called live. Each commit is tagged with its date, and fix branches off at the second one.
	result, err := local.Run(t.Context(), child.Command{Name: "sh", Args: []string{"-ec", `
		git init -q -b live remote; cd remote
		commit() { GIT_COMMITTER_DATE="@$1 +0000" git -c user.name=Ann commit -q --allow-empty -m $1; git tag t$1; }
		commit 100; commit 200; git checkout -qb fix; commit 400; git checkout -q live; commit 300; cd ..
		url=file://$PWD/remote
		fetch() { git init -q $1; git -C $1 remote add origin $url; dir=$1; shift; git -C $dir -c remote.origin.followRemoteHEAD=never fetch -q origin "$@"; }
		git clone -q $url clone; git clone -q --bare $url bare
		git clone -q --depth 1 $url shallow
		git clone -q --single-branch -b fix $url single
		fetch fetched; fetch configured; git -C configured config init.defaultBranch live
		fetch sole live; fetch shallow-fix --depth 1 fix; fetch commit --depth 1 refs/tags/t300
		echo '{"repository": {"default_branch": "live"}}' >event
		git -C remote rev-parse live fix`}})
	if err != nil {
		t.Fatal(err)
	}
	live, fix, _ := strings.Cut(strings.TrimSpace(string(result.Stdout)), "\n")
	github := "GITHUB_EVENT_PATH=" + filepath.Join(local.Dir, "event")
	for name, c := range map[string]struct {
		dir, env, ref, commit string
		branch                string
		reached               int64
	}{
		"origin/HEAD":              {"clone", "", "", live, host.MainBranch, 300},
		"a branch of it":           {"clone", "", "", fix, "fix", 200},
		"a shallow clone":          {"shallow", "", "", live, host.MainBranch, 300},
		"a bare repository":        {"bare", "", "", fix, "", 200},
		"no remote":                {"remote", "", "", live, "", 0},
		"no origin/HEAD":           {"fetched", "", "", live, "live", 0},
		"init.defaultBranch":       {"configured", "", "", fix, "fix", 200},
		"the only branch":          {"sole", "", "", live, host.MainBranch, 300},
		"the only cloned one":      {"single", "", "", fix, "fix", 0},
		"the only fetched one":     {"shallow-fix", "", "", fix, "fix", 0},
		"GitHub":                   {"fetched", github, "", live, host.MainBranch, 300},
		"GitLab":                   {"fetched", "CI_DEFAULT_BRANCH=live", "", fix, "fix", 200},
		"only a commit":            {"commit", "", "", live, host.NoBranch, 0},
		"which Woodpecker names":   {"commit", "CI_REPO_DEFAULT_BRANCH=live CI_COMMIT_REF=refs/heads/live CI_COMMIT_SHA=" + live, "", live, host.MainBranch, 300},
		"in a pull request":        {"commit", "CI_REPO_DEFAULT_BRANCH=live CI_COMMIT_REF=refs/pull/1/head CI_COMMIT_SHA=" + live, "", live, host.NoBranch, 0},
		"a remote flake":           {"", "", "", live, host.MainBranch, 0},
		"at its main branch":       {"", "", "refs/heads/main", live, host.MainBranch, 0},
		"at another branch":        {"", "", "fix", fix, "fix", 0},
		"at a commit":              {"", "", fix, fix, host.NoBranch, 0},
		"at the commit of the job": {"", github + " GITHUB_REF=refs/heads/live GITHUB_SHA=" + live, live, live, host.MainBranch, 0},
	} {
		git := &Checkout{Local: child.Local{Dir: local.Dir, Env: append(strings.Fields(c.env), local.Env...)}, Dir: c.dir}
		ours := &host.Revision{Commit: c.commit}
		branch, reached := git.Branch(t.Context(), ours, c.ref), max(0, git.ReachedMain(t.Context(), ours).Unix())
		if branch != c.branch || reached != c.reached {
			t.Errorf("%s: got the branch %q and the date %d, want %q and %d", name, branch, reached, c.branch, c.reached)
		}
	}
}
