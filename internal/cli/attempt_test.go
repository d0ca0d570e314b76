package cli

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestAFailedDeployLeavesAMark(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{
	  nodes.web = node "web" // { secrets.token.command = [ "false" ]; };
	  broken.web = throw "typo";
	}`)
	for _, tt := range []struct {
		lines    []string
		isMarked bool
	}{
		{[]string{"apply"}, true},
		{[]string{"switch web"}, true},
		{[]string{"apply wbe"}, true},
		{[]string{"apply .#broken"}, true},
		{[]string{"apply --plan missing.plan"}, true},
		{[]string{"apply --no-secrets --no-report"}, true},
		{[]string{"apply", "build"}, true},
		{[]string{"apply --no-secrets"}, true}, // a rollback with --report doesn't find its report
		{[]string{"apply --report " + t.TempDir()}, true},
		{[]string{"apply --no-secrets --report " + t.TempDir()}, true},
		{[]string{"apply --goal nonsense"}, false},
		{[]string{"build wbe"}, false},
		{[]string{"plan"}, false},
		{[]string{"rollback wbe"}, false},
	} {
		state := t.TempDir()
		for _, line := range tt.lines {
			f.run(t, nil, "XDG_STATE_HOME="+state+" "+line)
		}
		if marks, _ := filepath.Glob(state + "/deploy-ssh/attempt-*"); (len(marks) == 1) != tt.isMarked {
			t.Errorf("%q: the marks are %q", tt.lines, marks)
		}
	}
}

func TestASuccessRemovesOnlyItsOwnMarks(t *testing.T) {
	t.Parallel()
	own, renewed, began := t.TempDir(), t.TempDir(), time.Unix(1700000000, 0)
	if err := os.Chtimes(own, began, began); err != nil {
		t.Fatal(err)
	}
	var f applyFlags
	f.attempt.marks = map[string]time.Time{own: began, renewed: began}
	f.endAttempt(Process{}, nil)
	for mark, stays := range map[string]bool{own: false, renewed: true} {
		if _, err := os.Stat(mark); (err == nil) != stays {
			t.Errorf("the mark should stay: %t; got %v", stays, err)
		}
	}
}
