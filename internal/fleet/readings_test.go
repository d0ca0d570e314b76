package fleet

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// newWebFarm has replicas that answer slowly, and whose copies end one after the other. So no two nodes lock their hosts at once.
func newWebFarm(t *testing.T, toplevel string, size int) *replicaSite {
	nodes := strings.Fields(names(size))
	s := newReplicaSite(t, toplevel, "web=25%", strings.Join(nodes, "@web ")+"@web")
	s.Rollout.Parallel = rollout.All
	for i, name := range nodes {
		s.host(name).Latency += 500 * time.Millisecond
		s.host(name).CopyTime = time.Duration(i%25) * 300 * time.Millisecond
	}
	return s
}

func TestReplicasShareTheirReadings(t *testing.T) {
	tooltest.Slow(t)
	toplevel := hosttest.WriteSystem(t, "new")
	probesPerHost := func(size int) (probes float64) {
		synctest.Test(t, func(t *testing.T) {
			s := newWebFarm(t, toplevel, size)
			if got := s.deploy(t.Context()).verdicts(); strings.Count(got, "switched") != size {
				t.Error(got)
			}
			for _, call := range s.Calls {
				if strings.HasSuffix(call, " probe") {
					probes += 1 / float64(size)
				}
			}
		})
		return probes
	}
	if few, many := probesPerHost(32), probesPerHost(128); many > 2*few {
		t.Errorf("each of 32 replicas was probed %.0f times, but each of 128 %.0f times", few, many)
	}
}

// A wide limit lets a node take its lock on old readings, but it changes its host only on new ones.
func TestReplicasThatChangeDuringACopy(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	peers := strings.Fields(names(20))
	fail := func(m *hosttest.Node) { m.FailUnit("old.service") }
	lockFor := func(d time.Duration) func(*hosttest.Node) {
		return func(m *hosttest.Node) { m.LockFor("ann", d) }
	}
	for name, tt := range map[string]struct {
		limit, affected int
		duringCopy      func(*hosttest.Node)
		want, says      string
	}{
		"some fail, and room is left": {5, 4, fail, "web switched", ""},
		"too many fail":               {5, 5, fail, "web not-started", "old.service failed"},
		"too many are locked":         {5, 5, lockFor(time.Hour), "web not-started", "is changing it"},
		"a tight limit waits":         {1, 1, lockFor(20 * time.Second), "web switched", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newReplicaSite(t, toplevel, fmt.Sprint("web=", tt.limit), "web@web -"+strings.Join(peers, "@web -")+"@web")
				s.host("web").CopyTime = 2 * readingAge
				for _, name := range peers[:tt.affected] {
					peer := s.host(name)
					peer.Now = time.Now()
					peer.After(time.Second, func() { tt.duringCopy(peer) })
				}
				if got := s.deploy(t.Context()); got.verdicts() != tt.want || !strings.Contains(got.reason("web"), tt.says) {
					t.Errorf("got %s: %s", got.verdicts(), got.reason("web"))
				}
			})
		})
	}
}
