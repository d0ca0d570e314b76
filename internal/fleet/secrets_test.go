package fleet

import (
	"context"
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func (s *site) secretFleet(v *vault.Vault, emit func(report.Record)) *Fleet {
	f := s.fleet(emit)
	f.Vault = v
	return f
}

func TestSecrets(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	asWanted := func(_ *Fleet, m *hosttest.Node) {
		m.Running, m.SystemProfile, m.BootEntry, m.Valid[toplevel] = toplevel, toplevel, toplevel, true
	}
	for _, tt := range []struct {
		name          string
		secrets       string
		before, after string
		change        func(*Fleet, *hosttest.Node)
		want          string
		did           string
		left          string // secrets of the host at the end, if others than the wanted ones
		open          bool   // whether the host keeps the old ones
	}{
		{"with a new system", "db old:extra", "", "", nil, "switched", "n copy, n place db, n test, n settle, n finalize, n tidy", "", false},
		{"as they are already", "db:same", "", "", nil, "switched", "n copy, n test, n finalize", "", false},
		{"an unchanged host", "db:same", "", "", asWanted, "unchanged", "", "", false},
		{"none", "", "", "", asWanted, "unchanged", "", "", false},
		{"the system is as wanted", "db:changed key:same", "", "", asWanted, "updated", "n place db, n settle, n tidy", "", false},
		{"only one that nobody declares", "old:extra", "", "", asWanted, "updated", "n settle, n tidy", "", false},
		{"an owner came late", "db:late", "", "", asWanted, "updated", "n place db, n settle, n tidy", "", false},
		{"an owner that never comes", "nobody", "", "", nil, "degraded: the host lacks the owner or group of these secrets, or somebody has changed their permissions: nobody", "n copy, n place nobody, n test, n settle", "nobody:late", true},
		{"a unit dies of its secret", "dies:changed", "", "", nil, "degraded: dies.service failed: PRIVATE\ndoes not run with its new secrets: dies.service (failed)", "n copy, n place dies, n test, n settle, n journal", "", true},
		{"and the system is as wanted", "dies:changed", "", "", asWanted, "degraded: dies.service failed: PRIVATE\ndoes not run with its new secrets: dies.service (failed)", "n place dies, n settle, n journal", "", true},
		{"again", "dies:same", "", "", func(f *Fleet, m *hosttest.Node) {
			asWanted(f, m)
			m.KeptSecrets = hosttest.ParseSecrets("dies:changed")
		}, "degraded: dies.service failed: PRIVATE\ndoes not run with its new secrets: dies.service (failed)", "n settle, n journal", "", true},
		{"an earlier deploy was cut off", "db:same", "", "", func(f *Fleet, m *hosttest.Node) { asWanted(f, m); m.KeptSecrets = hosttest.ParseSecrets("db:changed") }, "updated", "n settle, n tidy", "", false},
		{"no room", "full:changed", "", "", nil, "before-failed: no room", "n copy, n place full, n restore, n settle, n tidy", "full:changed", false},
		{"the host vanishes", "vanish:changed", "", "", nil, "unknown: connecting: refused; the host ran its old system when it was last seen", "n copy, n place vanish", "vanish:changed", true},
		{"a step before the activation fails", "db:changed", "drain!/ dump-", "", nil, `before-failed: the step "dump": exit status 1: PRIVATE`,
			"n copy, n place db, n do drain, n do dump, n restore, n settle, n tidy, n undo drain, n close", "db:changed", false},
		{"the host goes back", "db:changed", "", "answers?<", nil, `returned: the step "answers": check did not pass: no PRIVATE`,
			"n copy, n place db, n test, n settle, n ask answers, n restore /old, n test, n restore, n settle, n tidy", "db:changed", false},
		{"an unhealthy host keeps the new ones", "db:changed", "", "answers?", nil, `after-failed: the step "answers": check did not pass: no PRIVATE`,
			"n copy, n place db, n test, n settle, n ask answers", "", true},
		{"only a boot entry", "db:changed", "", "", func(f *Fleet, _ *hosttest.Node) { f.Goal = job.GoalBoot }, "staged", "n copy, n finalize", "db:changed", false},
		{"a reboot", "db", "", "warm!", func(f *Fleet, _ *hosttest.Node) { f.rebootWith(job.GoalBoot, true) }, "switched",
			"n copy, n finalize, n reboot, n identify, n place db, n booted, n settle, n do warm, n tidy, n close", "", false},
		{"a switch and a reboot", "db", "", "", func(f *Fleet, _ *hosttest.Node) { f.rebootWith(job.GoalSwitch, true) }, "switched",
			"n copy, n place db, n test, n settle, n finalize, n reboot, n identify, n place db, n booted, n settle, n tidy", "", false},
		{"a reboot, and none is left", "old:extra", "", "", func(f *Fleet, _ *hosttest.Node) { f.rebootWith(job.GoalBoot, true) }, "switched",
			"n copy, n finalize, n reboot, n identify, n booted, n tidy", "", false},
		{"a key for after the activation", "db post", "", "", nil, "switched", "n copy, n place db, n test, n place post, n settle, n finalize, n tidy", "", false},
		{"and no activation", "db post", "", "", asWanted, "updated", "n place db,post, n settle, n tidy", "", false},
		{"and the host goes back", "db:changed post:changed", "", "answers?<", nil, `returned: the step "answers": check did not pass: no PRIVATE`,
			"n copy, n place db, n test, n place post, n settle, n ask answers, n restore /old, n test, n restore, n settle, n tidy", "db:changed post:changed", false},
		{"a key for the next boot", "disk:changed", "", "", func(f *Fleet, _ *hosttest.Node) { f.Goal = job.GoalBoot }, "staged", "n copy, n place disk, n settle, n finalize, n tidy", "", false},
		{"keys around a reboot", "disk post", "", "", func(f *Fleet, _ *hosttest.Node) { f.rebootWith(job.GoalBoot, true) }, "switched",
			"n copy, n place disk, n finalize, n reboot, n identify, n place post, n booted, n settle, n tidy", "", false},
		{"a reboot during the copy", "db:same", "", "", func(_ *Fleet, m *hosttest.Node) { m.RebootsInCopy = true }, "switched",
			"n copy, n identify, n place db, n test, n settle, n finalize, n tidy", "", false},
		{"none are wanted", "db:changed", "", "", func(f *Fleet, _ *hosttest.Node) { f.NoSecrets = true }, "switched", "n copy, n test, n finalize", "db:changed", false},
		{"all anew", "db:same", "", "", func(f *Fleet, m *hosttest.Node) { asWanted(f, m); f.Force = true }, "switched", "n place db, n test, n settle, n finalize, n tidy", "", false},
		{"without a deploy", "db", "drain!/", "warm!", func(f *Fleet, m *hosttest.Node) { f.Goal, m.Running = job.GoalSecrets, hosttest.EarlierSystem }, "updated", "n place db, n settle, n tidy", "", false},
		{"without a deploy, as they are", "db:same", "", "", func(f *Fleet, m *hosttest.Node) { f.Goal, m.Running = job.GoalSecrets, hosttest.EarlierSystem }, "unchanged", "", "", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.Add("n")
				m.Checks, m.SecretStates = map[string]bool{"answers": false}, hosttest.ParseSecrets(tt.secrets)
				node, v := hosttest.NodeWithSecrets(toplevel, m.SecretStates)
				node.Before, node.After = hosttest.ParseSteps(tt.before), hosttest.ParseSteps(tt.after)
				f := s.secretFleet(v, func(report.Record) {})
				if tt.change != nil {
					tt.change(f, m)
				}
				r := s.apply(t.Context(), f, []nodemap.Node{node}, nil)[0]
				s.ended(t, r, tt.want, tt.did)
				left := hosttest.ParseSecrets(tt.left)
				if tt.left == "" {
					for name := range node.Secrets {
						left[name] = host.SecretSame
					}
				}
				if diff := cmp.Diff(left, m.SecretStates); diff != "" || tt.open != (m.KeptSecrets != nil) {
					t.Errorf("the host keeps old secrets: %v, want %v; secrets (-want +got):\n%s", m.KeptSecrets, tt.open, diff)
				}
			})
		})
	}
}

// Nobody can hide a change of a secret by keeping the host from its last answer.
func TestSecretsUnseenAtTheEnd(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for secrets, want := range inOrder(map[string]verdict.Verdict{"db:same": verdict.Unknown, "db:changed": verdict.Unknown, "old:extra": verdict.Switched, "": verdict.Switched}) {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			m := s.Add("n")
			m.SecretStates = hosttest.ParseSecrets(secrets)
			node, v := hosttest.NodeWithSecrets(toplevel, m.SecretStates)
			f := s.secretFleet(v, func(r report.Record) {
				if r.Phase != nil && r.Phase.Name == report.Finalize {
					m.Mu.Lock()
					defer m.Mu.Unlock()
					m.Disconnected, m.Gone = true, true
				}
			})
			if r := s.apply(t.Context(), f, []nodemap.Node{node}, nil)[0]; r.Verdict != want {
				t.Errorf("%q: got %s (%s), want %s", secrets, r.Verdict, r.Reason.Whole(), want)
			}
		})
	}
}

// "Host not changed" needs the very secrets that the host had.
func TestSecretsThatStay(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for secrets, want := range inOrder(map[string]verdict.Changed{"db:changed full:changed": verdict.No, "db full:changed": verdict.Maybe}) {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			m := s.Add("n")
			m.SecretStates = hosttest.ParseSecrets(secrets)
			node, v := hosttest.NodeWithSecrets(toplevel, m.SecretStates)
			r := s.apply(t.Context(), s.secretFleet(v, func(report.Record) {}), []nodemap.Node{node}, nil)[0]
			if r.Verdict != verdict.BeforeFailed || r.HostChanged != want {
				t.Errorf("%s: got %s, host changed: %s; want before-failed, %s\n%s", secrets, r.Verdict, r.HostChanged, want, r.Reason.Whole())
			}
		})
	}
}

// The way back of a host has the old secrets also if an earlier deploy has placed the new ones, and was cut off.
func TestWayBackAfterACutDeploy(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for open, want := range inOrder(map[bool]int{true: 1, false: 0}) {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			m := s.Add("n")
			if m.SecretStates = hosttest.ParseSecrets("db:same"); open {
				m.KeptSecrets = hosttest.ParseSecrets("db:changed")
			}
			node, v := hosttest.NodeWithSecrets(toplevel, m.SecretStates)
			f, asked := s.secretFleet(v, func(report.Record) {}), 0
			f.Place = func(n nodemap.Node, set *placement.Set) deploy.Placer { return returning{s.Placer(n, set), &asked} }
			if r := s.apply(t.Context(), f, []nodemap.Node{node}, nil)[0]; r.Verdict != "switched" || asked != want {
				t.Errorf("open: %v: %s (%s), the way back restores secrets: %d, want %d", open, r.Verdict, r.Reason.Whole(), asked, want)
			}
		})
	}
}

// returning counts the ways back.
type returning struct {
	hosttest.Secrets
	asked *int
}

func (r returning) RestoreScript(placement.Host, string) string { *r.asked++; return "" }

// In lockstep no unit restarts before all hosts are activated, and a node without secrets waits for no one.
func TestSecretsInLockstep(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		states := hosttest.ParseSecrets("db:changed")
		_, v := hosttest.NodeWithSecrets(toplevel, states)
		var nodes []nodemap.Node
		for _, name := range []string{"a", "b", "c"} {
			node, _ := hosttest.NodeWithSecrets(toplevel, states)
			node.Name = name
			m := s.Add(name)
			if m.SecretStates = maps.Clone(states); name == "b" {
				node.Secrets, m.SecretStates = nil, nil
			}
			nodes = append(nodes, node)
		}
		f := s.secretFleet(v, func(report.Record) {})
		f.Rollout.Strategy = rollout.Lockstep
		results := fleetRun{results: s.apply(t.Context(), f, nodes, nil)}
		if want := "a switched, b switched, c switched"; results.verdicts() != want {
			t.Errorf("%s, want %s", results.verdicts(), want)
		}
		want := "a copy, b copy, c copy, a place db, c place db, a test, b test, c test, a settle, c settle, a finalize, b finalize, c finalize"
		if did, _, _ := strings.Cut(s.NotableCalls(), ", a tidy"); strings.TrimSuffix(did, ", c tidy") != want {
			t.Errorf("done: %s\nwant: %s", did, want)
		}
	})
}

// Who interrupts a deploy gets the old secrets back, or a host that works with the new ones.
func TestInterruptedSecrets(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for phase, want := range inOrder(map[report.PhaseName]string{
		report.Copy: "not-started changed", report.Secrets: "not-started changed", report.Switch: "unknown same", report.Restart: "unfinalized same",
	}) {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			s := newSite(t)
			m := s.Add("n")
			m.SecretStates = hosttest.ParseSecrets("db:changed")
			node, v := hosttest.NodeWithSecrets(toplevel, m.SecretStates)
			f := s.secretFleet(v, func(r report.Record) {
				if r.Phase != nil && r.Phase.Name == phase {
					cancel()
				}
			})
			r := s.apply(ctx, f, []nodemap.Node{node}, nil)[0]
			if got := string(r.Verdict) + " " + string(m.SecretStates["db"]); got != want {
				t.Errorf("after the phase %s: %s (%s), want %s; %s", phase, got, r.Reason.Whole(), want, s.NotableCalls())
			}
			if open := m.KeptSecrets != nil; open != (m.SecretStates["db"] == host.SecretSame) {
				t.Errorf("after the phase %s: the host keeps old secrets: %v", phase, open)
			}
		})
	}
}
