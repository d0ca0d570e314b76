package job_test

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestStuckTime(t *testing.T) {
	confirm := func(d time.Duration) nodemap.Deploy { return nodemap.Deploy{Confirm: new(nodemap.Duration(d))} }
	theirs := func(d time.Duration) nodemap.Node { return nodemap.Node{Deploy: confirm(d), HasTheirConfirm: true} }
	for name, tt := range map[string]struct {
		node  nodemap.Node
		flags nodemap.Deploy
		want  time.Duration
	}{
		"deploy-rs's default":       {node: theirs(30 * time.Second), want: 2 * time.Minute},
		"a longer one of deploy-rs": {node: theirs(time.Hour), want: time.Hour},
		"magicRollback = false":     {node: theirs(0)},
		"our flag":                  {node: theirs(30 * time.Second), flags: confirm(time.Second), want: time.Second},
		"our field":                 {node: nodemap.Node{Deploy: confirm(time.Second)}, want: time.Second},
	} {
		j := job.Job{Options: job.Options{Deploy: tt.flags}, Node: tt.node, Settings: tt.flags.Over(tt.node.Deploy)}
		if got := j.StuckTime(); got != tt.want {
			t.Errorf("%s: expected %v, got %v", name, tt.want, got)
		}
	}
}
