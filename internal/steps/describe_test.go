package steps

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestDescribe(t *testing.T) {
	text := "text"
	for _, tt := range []struct {
		step            nodemap.Step
		action, restore string
	}{
		{nodemap.Step{}, "", ""},
		{nodemap.Step{Run: nodemap.Command{Words: []string{"./pool", "drain", "web 1"}}, Place: nodemap.Place{On: "deployer"}},
			"./pool drain 'web 1' (on the deployer)", ""},
		{nodemap.Step{Run: nodemap.Command{Script: "\n# dumps it\n  pg_dumpall >/var/backup/x\n"}, Place: nodemap.Place{As: "postgres"}}, "pg_dumpall >/var/backup/x (as postgres)", ""},
		{nodemap.Step{Run: nodemap.Command{Script: "cd /\nls"}}, "cd / …", ""},
		{nodemap.Step{Run: nodemap.Command{Words: []string{"printf", "a\nb\x1b[31m"}}}, "printf 'a b [31m'", ""},
		{nodemap.Step{Put: &nodemap.Put{Path: "/etc/x", Text: nodemap.Plain(text)}}, "put /etc/x (root:root, 0644)", "restore /etc/x from /nix/var/deploy-ssh/old/4074fa014f8d9a3ad45467ee52b8f1ed"},
		{nodemap.Step{Put: &nodemap.Put{Path: "/etc/x", Absent: true}}, "remove /etc/x", "restore /etc/x from /nix/var/deploy-ssh/old/4074fa014f8d9a3ad45467ee52b8f1ed"},
		{nodemap.Step{Get: &nodemap.Get{Path: "/var/log/x", To: "logs"}}, "get /var/log/x into logs", ""},
	} {
		if got := DescribeAction(tt.step); got != tt.action {
			t.Errorf("DescribeAction: %q, want %q", got, tt.action)
		}
		if tt.step.Put == nil {
			continue
		}
		if got := DescribeRestore(*tt.step.Put); got != tt.restore {
			t.Errorf("DescribeRestore: %q, want %q", got, tt.restore)
		}
	}
}
