package checkout

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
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
	sh(`git init -q full; cd full
		commit() { echo $2 >$2; git add .; git -c user.name=$1 commit -qm $2; git tag ${3:-$2}; }
		commit Ann a; commit Bob b; git checkout -qb side a; commit Ann c; commit Ann b rebased
		git clone -q --depth 1 "file://$PWD" ../shallow
		commit Bob d; git clone -q . ../clone; git clone -q . ../behind; git -C ../behind reset -q --hard c
		git clone -q . ../detached; git -C ../detached checkout -q c; git checkout -q rebased`)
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
		"an old job":                    {"detached", "c", "d", -time.Hour, false},
		"no remote":                     {"full", "rebased", unknown, time.Hour, false},
	} {
		theirs := &host.Stamp{Time: time.Now().Add(c.deployed), Revision: revision(c.theirs)}
		if got := (&Checkout{Local: local, Dir: c.dir}).CanPull(t.Context(), revision(c.ours), theirs); got != c.want {
			t.Errorf("%s: can pull is %t", name, got)
		}
	}
	if got := (&Checkout{Local: local, Dir: "full"}).Complete(t.Context(), host.Revision{}); got == nil || *got != *revision("rebased") {
		t.Errorf("the commit below a dirty tree: %v", got)
	}
}
