package checkout

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestAncestry(t *testing.T) {
	tooltest.Need(t, "git")
	local := child.Local{Dir: t.TempDir(), Env: []string{"PATH=" + os.Getenv("PATH"), "EMAIL=x@example.org"}}
	sh := func(script string) string {
		result, err := local.Run(t.Context(), child.Command{Name: "sh", Args: []string{"-ec", script}})
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(result.Stdout))
	}
	sh(`git init -q -b feature full; cd full
		commit() { echo $2 >$2; git add .; git -c user.name=$1 commit -qm $2; git tag ${3:-$2}; }
		commit Ann a; commit Bob b; git checkout -qb side a; commit Ann c; commit Ann b rebased
		git clone -q --depth 1 "file://$PWD" ../shallow
		commit Bob d; git clone -q . ../clone; git clone -q . ../behind; git -C ../behind reset -q --hard c --
		git clone -q . ../detached; git -C ../detached checkout -q c --; git checkout -q rebased`)
	revision := func(name string) *host.Revision {
		if len(name) < 10 {
			name = sh("git -C full rev-parse " + name)
		}
		return &host.Revision{Commit: name}
	}
	unknown := strings.Repeat("1", 40)
	for _, c := range []struct {
		dir, ours, theirs string
		deployed          time.Duration
		want              verdict.Ancestry
	}{
		{"full", "a", "a", 0, verdict.Contains},
		{"full", "c", "a", -time.Hour, verdict.Contains},
		{"full", "b", "a", -time.Hour, verdict.Continues},
		{"full", "b", "a", time.Hour, verdict.Contains},
		{"full", "a", "b", 0, verdict.Lacks},
		{"full", "c", "b", 0, verdict.Lacks},
		{"full", "rebased", "b", 0, verdict.Contains},
		{"full", "c", unknown, 0, verdict.Lacks},
		{"full", unknown, "c", 0, verdict.Untold},
		{"full", "c", "--output=file", 0, verdict.Untold},
		{"shallow", "rebased", "a", 0, verdict.Untold},
		{"clone", "d", unknown, -time.Hour, verdict.Merged},
		{"clone", "d", unknown, time.Hour, verdict.Lacks},
		{"clone", "c", unknown, -time.Hour, verdict.Lacks},
		{"clone", "b", unknown, -time.Hour, verdict.Lacks},
		{"full", "d", unknown, -time.Hour, verdict.Lacks},
		{"clone", "c", "d", -time.Hour, verdict.Behind},
		{"", "c", "b", 0, verdict.Untold},
	} {
		theirs := &host.Stamp{Deployer: host.Deployer{Author: "Bob"}, Time: time.Now().Add(c.deployed), Revision: revision(c.theirs)}
		theirs.Revision.Dirty = true
		if got := (&Checkout{Local: local, Dir: c.dir}).Ancestry(t.Context(), revision(c.ours), theirs); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
	for name, c := range map[string]struct {
		dir, ours, theirs string
		deployed          time.Duration
		want              bool
	}{
		"fetched, but not merged":       {"behind", "c", "d", -time.Hour, true},
		"deployed since the last fetch": {"clone", "d", unknown, time.Hour, true},
		"a later fetch didn't bring it": {"clone", "d", unknown, -time.Hour, false},
		"main has moved, and main wins": {"behind", "c", unknown, -time.Hour, true},
		"but not for secrets":           {"behind", "c", unknown, -time.Hour, false},
		"an old job":                    {"detached", "c", "d", -time.Hour, false},
		"no remote":                     {"full", "rebased", unknown, time.Hour, false},
	} {
		theirs := &host.Stamp{Time: time.Now().Add(c.deployed), Revision: revision(c.theirs)}
		if got := (&Checkout{Local: local, Dir: c.dir}).CanPull(t.Context(), revision(c.ours), theirs, strings.HasSuffix(name, "main wins")); got != c.want {
			t.Errorf("%s: can pull is %t", name, got)
		}
	}
	for name, c := range map[string]struct {
		dir, theirs string
		want        bool
	}{
		"an ancestor":             {"full", "a", false},
		"a rebased commit":        {"full", "b", false},
		"not fetched":             {"full", unknown, true},
		"fetched, but not merged": {"behind", "d", true},
		"a shallow clone":         {"shallow", "a", false},
		"no repository":           {"", "d", false},
	} {
		if got := (&Checkout{Local: local, Dir: c.dir}).Lacks(t.Context(), &host.Stamp{Time: time.Now(), Revision: revision(c.theirs)}); got != c.want {
			t.Errorf("%s: lacks is %t", name, got)
		}
	}
	if got := (&Checkout{Local: local, Dir: "full"}).Complete(t.Context(), host.Revision{}); got == nil || *got != *revision("rebased") {
		t.Errorf("the commit below a dirty tree: %v", got)
	}
}

func TestRunnersThatShareAName(t *testing.T) {
	commit := func(name string, day int) *host.Revision {
		return &host.Revision{Commit: name, Committed: time.Date(2026, 1, day, 0, 0, 0, 0, time.UTC)}
	}
	older, deployed, amended := commit("a", 1), commit("b", 2), commit("c", 3)
	for variable, disposable := range map[string]bool{
		"RUNNER_ENVIRONMENT=github-hosted": true, "CI_DISPOSABLE_ENVIRONMENT=true": true, "RUNNER_ENVIRONMENT=self-hosted": false, "CI=true": false,
	} {
		runner := (&Checkout{Local: child.Local{Env: []string{variable}}}).Deployer(t.Context())
		deploy := host.Origin{Deployed: &host.Stamp{Deployer: runner, Revision: deployed}}
		rollback := host.Origin{RolledBack: &host.Stamp{Deployer: runner, Left: []string{"wanted"}}}
		for _, c := range []struct {
			name    string
			theirs  host.Origin
			ours    *host.Revision
			refused bool
		}{
			{"an old job", deploy, older, disposable},
			{"a nightly job after a rollback", rollback, deployed, disposable},
			{"an amended branch", deploy, amended, false},
			{"a store path", deploy, nil, false},
		} {
			refused, why := verdict.Undoes(verdict.Replacement{Theirs: c.theirs, We: runner, Wanted: "wanted", Revision: c.ours, Ancestry: verdict.Lacks})
			if refused != c.refused {
				t.Errorf("%s, %s: refused is %t (%s)", variable, c.name, refused, why)
			}
		}
	}
}

func TestThePersonWhoStartedAJob(t *testing.T) {
	plain := (&Checkout{}).Deployer(t.Context())
	for variables, want := range map[string]string{
		"GITHUB_ACTOR=ann": "ann", "GITHUB_ACTOR=ann GITHUB_TRIGGERING_ACTOR=bob": "bob", "GITLAB_USER_LOGIN=cy": "cy", "CI=true": plain.User,
	} {
		d := (&Checkout{Local: child.Local{Env: strings.Fields(variables)}}).Deployer(t.Context())
		if d.Person() != want || !strings.HasPrefix(d.String(), want) {
			t.Errorf("%s: expected %s, got %s", variables, want, d)
		}
		if d.Actor = ""; d.WithoutJob() != plain.WithoutJob() {
			t.Errorf("%s changes what decisions go by: %+v", variables, d)
		}
	}
}
