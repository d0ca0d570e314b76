package checkout

import (
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestSubjects(t *testing.T) {
	tooltest.Need(t, "git")
	local := child.Local{Dir: t.TempDir(), Env: []string{"PATH=" + os.Getenv("PATH"), "EMAIL=x@example.org"}}
	result, err := local.Run(t.Context(), child.Command{Name: "sh", Args: []string{"-ec", `git init -q
		for subject in 'Raise the cache' Revert Newest; do git -c user.name=Ann commit -q --allow-empty -m "$subject" -m body; done
		git rev-parse HEAD~2 HEAD~1`}})
	if err != nil {
		t.Fatal(err)
	}
	hashes, unknown := strings.Fields(string(result.Stdout)), strings.Repeat("1", 40)
	c := &Checkout{Local: local, Dir: "."}
	want := map[string]string{hashes[0]: "Raise the cache", hashes[1][:7]: "Revert"}
	if got := c.Subjects(t.Context(), []string{unknown, hashes[0], hashes[1][:7], "HEAD", "--all", "1111111"}); !maps.Equal(got, want) {
		t.Errorf("got %v", got)
	}
	if got := c.Subjects(t.Context(), []string{unknown}); len(got) > 0 {
		t.Errorf("a commit that git lacks has the subject %v", got)
	}
}
