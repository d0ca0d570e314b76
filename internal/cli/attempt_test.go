package cli

import (
	"path/filepath"
	"testing"
)

func TestADeployWithoutAReportLeavesAMark(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{
	  nodes.web = node "web" // { secrets.token.command = [ "false" ]; };
	  broken.web = throw "typo";
	  beside.web = node "web" // { secrets.token.command = [ "sh" "-c" "touch $XDG_STATE_HOME/deploy-ssh/attempt-*; echo sesame-street" ]; };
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
		{[]string{"apply", "apply --no-secrets"}, false}, // the report shows that web is unreachable
		{[]string{"apply .#beside"}, true},               // as if another deploy had failed meanwhile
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
