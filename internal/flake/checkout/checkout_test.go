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
		git clone -q --depth 1 "file://$PWD" ../shallow`)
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
		{"", "c", "b", 0, verdict.Untold},
	} {
		theirs := &host.Stamp{Deployer: host.Deployer{Author: "Bob"}, Time: time.Now().Add(c.deployed), Revision: revision(c.theirs)}
		if got := (&Checkout{Local: local, Dir: c.dir}).Ancestry(t.Context(), revision(c.ours), theirs); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
	if got := (&Checkout{Local: local, Dir: "full"}).Complete(t.Context(), host.Revision{}); got == nil || *got != *revision("rebased") {
		t.Errorf("the commit below a dirty tree: %v", got)
	}
}
