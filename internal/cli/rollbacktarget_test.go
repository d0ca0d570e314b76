package cli

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func TestTheTargetOfARollback(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]pipeline.Back{
		"41": {Generation: 41}, "999999": {Generation: 999999},
		"1234567": {Commit: "1234567"}, "181abb28": {Commit: "181abb28"}, "HEAD~3": {Commit: "HEAD~3"}, "v1.2": {Commit: "v1.2"},
		"0": {}, "-1": {}, "": {},
	} {
		var got pipeline.Back
		err := rollbackTarget{&got}.Set(text)
		if got != want || (err != nil) != (want == pipeline.Back{}) {
			t.Errorf("%q: got %+v and %v, want %+v", text, got, err, want)
		}
	}
}

func TestMistakesWithACommit(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; }`)
	f.says(t, "rollback --to 181abb28", 2, "name the nodes that you want")
	f.says(t, "rollback web --to yesterday", 2, "neither a generation's number")
	f.says(t, "rollback web --freeze="+strings.Repeat("x", 1001), 2, "shorten it")
	code, _, stderr := call(t, nil, "rollback", "web", "--freeze", "orders get lost")
	if code != 2 || !strings.Contains(stderr, "write --freeze='orders get lost'") {
		t.Errorf("exit code %d:\n%s", code, stderr)
	}
}
