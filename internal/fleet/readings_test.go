package fleet

import (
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

// The node "early" is being changed while "web" gets its copy, so "web" takes its lock on old readings. Without leeway,
// "early" is up to date, and "web" must read the others before it takes its lock.
func TestReplicasThatChangeDuringACopy(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	peers := strings.Fields(names(20))
	fail := func(m *hosttest.Node) { m.FailUnit("old.service") }
	lockFor := func(d time.Duration) func(*hosttest.Node) {
		return func(m *hosttest.Node) { m.LockFor("ann", d) }
	}
	const both = "early switched, web switched"
	for name, tt := range map[string]struct {
		hasLeeway  bool
		affected   int
		duringCopy func(*hosttest.Node)
		want, says string
	}{
		"some fail, and room is left":       {true, 3, fail, both, ""},
		"too many fail":                     {true, 5, fail, "early switched, web not-started", "old.service failed"},
		"too many are locked":               {true, 5, lockFor(time.Hour), "early switched, web not-started", "is changing it"},
		"a short deploy beside ours":        {true, 5, lockFor(20 * time.Second), both, ""},
		"a short deploy before ours begins": {false, 5, lockFor(20 * time.Second), "early unchanged, web switched", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newReplicaSite(t, toplevel, "web=5", "early@web web@web -"+strings.Join(peers, "@web -")+"@web")
				s.Rollout.Parallel = rollout.All
				s.host("early").SwitchTime = 30 * time.Second
				s.host("web").CopyTime = 2 * readingAge
				if !tt.hasLeeway {
					upToDate("early")(s)
				}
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
