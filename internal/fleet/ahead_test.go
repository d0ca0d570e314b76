package fleet

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// Hosts are probed before their turn, a bounded number of them, and no record shows it before.
func TestProbesAhead(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		for _, name := range strings.Fields(names(40)) {
			s.Add(name).ConnectTime = time.Second
		}
		began := time.Now()
		got := s.run(t, t.Context(), toplevel, names(40), nil)
		var want []string
		for _, name := range strings.Fields(names(40)) {
			want = append(want, strings.ReplaceAll("+N N.connect N.probe N.copy N.switch N.finalize -N", "N", name))
		}
		if diff := cmp.Diff(strings.Join(want, " "), got.shown()); diff != "" {
			t.Errorf("records (-want +got):\n%s", diff)
		}
		if s.MaxConnections < 2 || s.MaxConnections > probesAhead+1 {
			t.Errorf("%d connections were open at once, want some, and at most %d", s.MaxConnections, probesAhead+1)
		}
		if took := time.Since(began); took > 6*time.Second {
			t.Errorf("connecting to 40 hosts that take a second each took %v", took)
		}
	})
}

// A host that never answers and one that refuses connections keep nobody waiting.
func TestDeadHostsHoldNobodyUp(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		for _, name := range strings.Fields("a b c d") {
			s.Add(name)
		}
		s.Nodes["a"].ConnectTime, s.Nodes["a"].Refuses = 15*time.Second, func() error { return hosttest.ErrRefused }
		s.Nodes["c"].Refuses = func() error { return hosttest.ErrRefused }
		began := time.Now()
		var at time.Duration
		got := s.run(t, t.Context(), toplevel, "a b c d", func(f *Fleet) {
			f.Rollout.Parallel = 3
			emit := f.Emit
			f.Emit = func(r report.Record) {
				emit(r)
				if r.Phase != nil && r.Phase.Node == "d" && r.Phase.Name == report.Finalize {
					at = time.Since(began)
				}
			}
		})
		if got.verdicts() != "a unreachable, b switched, c unreachable, d switched" {
			t.Error(got.verdicts())
		}
		if at > time.Second {
			t.Errorf("the last node was done after %v", at)
		}
		if i, j := strings.Index(got.shown(), "-a"), strings.Index(got.shown(), "-b -c -d"); i < 0 || j < i {
			t.Errorf("the results are not in list order: %s", got.shown())
		}
	})
}

// A probe is repeated if it is old or if its connection is gone.
func TestProbesAgain(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name    string
		happens func(second *hosttest.Node)
		copies  time.Duration // of the first node
		want    string        // calls on the second
		verdict verdict.Verdict
		note    string
	}{
		{"fresh", func(*hosttest.Node) {}, 58 * time.Second, "connect probe copy test accept finalize", verdict.Switched, ""},
		{"old", func(m *hosttest.Node) { m.Running = "/other" }, 60 * time.Second, "connect probe copy probe test accept finalize", verdict.Switched, "probed again: the first probe was 61 s old"},
		{"deployed meanwhile", func(m *hosttest.Node) {
			m.Running, m.SystemProfile, m.BootEntry, m.Valid[toplevel] = toplevel, toplevel, toplevel, true
		}, time.Hour, "connect probe copy probe", verdict.Unchanged, "probed again"},
		{"lost", func(m *hosttest.Node) { m.Disconnected = true }, time.Second, "connect probe copy reopen identify probe test accept finalize", verdict.Switched, "lost the connection and reconnected"},
		{"another machine", func(m *hosttest.Node) { m.ID = "id-stranger" }, time.Hour, "connect probe copy probe", verdict.WrongHost, ""},
		{"the first one's machine", func(m *hosttest.Node) { m.ID = "id-a" }, time.Hour, "connect probe copy probe", verdict.WrongHost, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				s.Add("a").CopyTime, s.Nodes["a"].SwitchTime = tt.copies, time.Second
				second := s.Add("b")
				got := s.run(t, t.Context(), toplevel, "a b", func(f *Fleet) {
					emit := f.Emit
					f.Emit = func(r report.Record) {
						emit(r)
						if r.Result != nil && r.Result.Node == "a" {
							second.Mu.Lock()
							defer second.Mu.Unlock()
							tt.happens(second)
						}
					}
				})
				var calls []string
				for _, call := range s.Calls {
					if rest, ok := strings.CutPrefix(call, "b "); ok {
						calls = append(calls, rest)
					}
				}
				if diff := cmp.Diff(tt.want, strings.Join(calls, " ")); diff != "" {
					t.Errorf("calls (-want +got):\n%s", diff)
				}
				b := got.results[1]
				if b.Verdict != tt.verdict {
					t.Errorf("%s (%s), want %s", b.Verdict, b.Reason.Whole(), tt.verdict)
				}
				if tt.note != "" && !strings.Contains(strings.Join(b.Notes.Whole(), "\n"), tt.note) {
					t.Errorf("the notes are %q, want %q", b.Notes.Whole(), tt.note)
				}
				if tt.name == "old" && b.From.Running != "/other" {
					t.Errorf("the result uses the old probe: from %+v", b.From)
				}
			})
		})
	}
}

// The record of a second probe says, too, that the first one lost its connection.
func TestProbesAgainAfterALoss(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("a").CopyTime = time.Hour
		s.Add("b").DisconnectsAt = hosttest.ProbeScripts + "askhost.sh"
		b := s.run(t, t.Context(), toplevel, "a b", nil).results[1]
		for _, want := range []string{"lost the connection and reconnected", "probed again"} {
			if b.Verdict != verdict.Switched || !strings.Contains(strings.Join(b.Notes.Whole(), "\n"), want) {
				t.Errorf("%s (%s) with notes %q, want %q", b.Verdict, b.Reason.Whole(), b.Notes.Whole(), want)
			}
		}
	})
}

// When a plan is applied, a host that changes during the deploy of earlier nodes, or during its own
// copy, is left alone.
func TestPlannedProbesAgain(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name, node string
		phase      report.PhaseName
		copies     time.Duration
		want       string
		calls      string // on b
	}{
		{"nothing moves", "", "", 10 * time.Second, "a switched, b switched", "connect probe copy probe test accept finalize"},
		{"all goes fast", "", "", time.Second, "a switched, b switched", "connect probe copy test accept finalize"},
		{"before its turn", "a", report.Finalize, 10 * time.Second, "a switched, b stale", "connect probe copy probe"},
		{"during its copy", "b", report.Copy, 10 * time.Second, "a switched, b stale", "connect probe copy probe"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				s.Add("a").CopyTime, s.Nodes["a"].SwitchTime = tt.copies, time.Second
				b := s.Add("b")
				b.CopyTime = tt.copies
				got := s.run(t, t.Context(), toplevel, "a b", func(f *Fleet) {
					f.Planned = map[string]report.Planned{}
					for _, name := range []string{"a", "b"} {
						now := report.PlannedHost{Identity: host.Identity{MachineID: "id-" + name, BootID: "b"}}
						now.Systems = host.Systems{Running: "/old", Profile: "/old", BootEntry: "/old", Generation: 7}
						f.Planned[name] = report.Planned{Now: &now}
					}
					move := func(node string, phase report.PhaseName) {
						if node == tt.node && phase == tt.phase {
							b.Mu.Lock()
							defer b.Mu.Unlock()
							b.Running = "/other"
						}
					}
					f.Emit = func(r report.Record) {
						if r.Phase != nil {
							move(r.Phase.Node, r.Phase.Name)
						}
					}
					// The record of an early copy can follow the next probe.
					f.Copy = func(ctx context.Context, node string, h closure.Host, job closure.Job) (closure.Sent, error) {
						defer move(node, report.Copy)
						return s.Copy(ctx, node, h, job)
					}
				})
				if got.verdicts() != tt.want {
					t.Errorf("%s (b: %s), want %s", got.verdicts(), got.reason("b"), tt.want)
				}
				var calls []string
				for _, call := range s.Calls {
					if rest, ok := strings.CutPrefix(call, "b "); ok {
						calls = append(calls, rest)
					}
				}
				if diff := cmp.Diff(tt.calls, strings.Join(calls, " ")); diff != "" {
					t.Errorf("calls (-want +got):\n%s", diff)
				}
			})
		})
	}
}

// The second probe notices a connection that died in silence, and replaces it.
func TestProbeOverADeadConnection(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("a").CopyTime = time.Hour
		second := s.Add("b")
		got := s.run(t, t.Context(), toplevel, "a b", func(f *Fleet) {
			f.Open = func(ctx context.Context, n nodemap.Node) (remote.Connection, error) {
				connection, err := s.Connect(ctx, n)
				if n.Name == "b" && err == nil {
					return losesInSilence(second, connection.(*remotetest.Host)), nil
				}
				return connection, err
			}
			f.Emit = func(r report.Record) {
				if r.Result != nil && r.Result.Node == "a" {
					second.Disconnected = true
				}
			}
		})
		if got.results[1].Verdict != verdict.Switched {
			t.Errorf("%s: %s", got.results[1].Verdict, got.results[1].Reason.Whole())
		}
	})
}

// losesInSilence makes a connection know of its end only when it has been used.
func losesInSilence(m *hosttest.Node, h *remotetest.Host) *remotetest.Host {
	known := false
	h.IsAlive = func() bool { return !known }
	h.OnScript = func(ctx context.Context, text string, output io.Writer) (int, error) {
		known = m.Disconnected
		return m.RunScript(ctx, text, output)
	}
	h.OnReopen = func(ctx context.Context) error {
		known = false
		return m.Reopen(ctx)
	}
	return h
}

// One node at a time, a host that answers only after the deploy of an earlier one is not
// unreachable.
func TestEarlierNodeIsTheGateway(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("gateway")
		s.Add("behind").Refuses = func() error {
			if !s.HasCall("gateway test") {
				return hosttest.ErrRefused
			}
			return nil
		}
		s.Add("down").Refuses = func() error { return hosttest.ErrRefused }
		s.Add("closed").Refuses = func() error {
			return &remote.Error{Kind: remote.LoginRefused, Doing: "connecting", Words: "Permission denied (publickey)."}
		}
		if got := s.run(t, t.Context(), toplevel, "gateway behind down closed", nil); got.verdicts() != "gateway switched, behind switched, down unreachable, closed login-refused" {
			t.Error(got.verdicts())
		}
		logins := 0
		for _, call := range s.Calls {
			if call == "closed connect" {
				logins++
			}
		}
		if logins != 1 {
			t.Errorf("a login that was refused was tried %d times", logins)
		}
	})
}
