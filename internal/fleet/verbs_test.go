package fleet

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// ending is how a verb ended with a node; the verdict is empty where it went well.
type ending struct {
	verdict verdict.Verdict
	reason  string
}

// verbs are all that go into a host.
var verbs = map[string]func(context.Context, *Fleet, []nodemap.Node) []ending{
	"apply": func(ctx context.Context, f *Fleet, nodes []nodemap.Node) (all []ending) {
		for _, r := range f.Run(ctx, nodes, nil) {
			if r.Verdict.Good() {
				r.Verdict = ""
			}
			all = append(all, ending{r.Verdict, r.Reason.Whole()})
		}
		return all
	},
	"rollback": func(ctx context.Context, f *Fleet, nodes []nodemap.Node) (all []ending) {
		f.Rollback = &rollback.Request{}
		for _, r := range f.Run(ctx, nodes, nil) {
			if r.Verdict.Good() {
				r.Verdict = ""
			}
			all = append(all, ending{r.Verdict, r.Reason.Whole()})
		}
		return all
	},
	"plan": func(ctx context.Context, f *Fleet, nodes []nodemap.Node) (all []ending) {
		for _, p := range f.StartPlan(ctx, nodes, deploy.PlanOptions{}).Finish(ctx, nil) {
			if p.Verdict != "" && (len(p.Actions) > 0 || p.Now != nil && p.Verdict == verdict.WrongHost) {
				all = append(all, ending{"", "a plan in spite of its verdict"})
				continue
			}
			all = append(all, ending{p.Verdict, p.Reason.Whole()})
		}
		return all
	},
	"status": func(ctx context.Context, f *Fleet, nodes []nodemap.Node) (all []ending) {
		for _, s := range f.Status(ctx, nodes) {
			if s.Verdict != "" && s.Running != "" {
				all = append(all, ending{"", "a status in spite of its verdict"})
				continue
			}
			all = append(all, ending{s.Verdict, s.Reason})
		}
		return all
	},
	"generations": func(ctx context.Context, f *Fleet, nodes []nodemap.Node) (all []ending) {
		for _, r := range f.Generations(ctx, nodes) {
			if r.Verdict != "" && len(r.Profiles) > 0 {
				all = append(all, ending{"", "generations in spite of their verdict"})
				continue
			}
			all = append(all, ending{r.Verdict, r.Reason})
		}
		return all
	},
	"facts": func(ctx context.Context, f *Fleet, nodes []nodemap.Node) (all []ending) {
		for _, r := range f.Facts(ctx, nodes, facts.WithoutArgs) {
			if r.Verdict != "" && len(r.Facts) > 0 {
				all = append(all, ending{"", "facts in spite of its verdict"})
				continue
			}
			all = append(all, ending{r.Verdict, r.Reason})
		}
		return all
	},
	"exec": func(ctx context.Context, f *Fleet, nodes []nodemap.Node) (all []ending) {
		for _, e := range f.Exec(ctx, nodes, deploy.Command{Args: []string{"true"}, Root: true, Parallel: 1}) {
			all = append(all, ending{e.Verdict, e.Reason.Whole()})
		}
		return all
	},
}

// eachVerb runs a test with each verb.
func eachVerb(t *testing.T, test func(t *testing.T, s *site, run func(names string, change func(*Fleet)) string)) {
	toplevel := hosttest.WriteSystem(t, "new")
	for name, verb := range verbs {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				test(t, s, func(names string, change func(*Fleet)) string {
					f := s.fleetWith(nil)
					if change != nil {
						change(f)
					}
					var nodes []nodemap.Node
					for _, name := range strings.Fields(names) {
						node := nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel)}
						if id, ok := strings.CutPrefix(name, "expects-"); ok {
							node.Expect.MachineID = "id-" + id
						}
						nodes = append(nodes, node)
					}
					var words []string
					var endings []ending
					s.watch(f, nodes, func() { endings = verb(t.Context(), f, nodes) })
					for i, e := range endings {
						if e.verdict == "" {
							e.verdict = "good"
							if e.reason != "" {
								t.Errorf("%s: %s", nodes[i].Name, e.reason)
							}
						}
						words = append(words, nodes[i].Name+" "+string(e.verdict))
					}
					if s.OpenConnections != 0 {
						t.Errorf("%d connections are still open", s.OpenConnections)
					}
					return strings.Join(words, ", ")
				})
			})
		})
	}
}

// pinnedKeys are identities of which the named ones have a pin that holds.
func pinnedKeys(all, pinned string) map[string]*ssh.Identity {
	identities := map[string]*ssh.Identity{}
	for _, name := range strings.Fields(all) {
		identities[name] = &ssh.Identity{Effective: ssh.Effective{"stricthostkeychecking": {"no"}}}
	}
	for _, name := range strings.Fields(pinned) {
		identities[name] = &ssh.Identity{Pinned: true, Settings: ssh.Settings{HostKeys: []string{"ssh-ed25519 A"}}}
	}
	return identities
}

// Whoever answers as another node's machine is the wrong host for every verb, and nothing is
// done there for the sake of the node that doesn't mean it.
func TestOneMachineForEveryVerb(t *testing.T) {
	t.Run("the first of the list has it", func(t *testing.T) {
		eachVerb(t, func(t *testing.T, s *site, run func(string, func(*Fleet)) string) {
			s.Add("a").ID, s.Add("b").ID = "same", "same"
			if got, want := run("a b", nil), "a good, b wrong-host"; got != want {
				t.Errorf("%s, want %s", got, want)
			}
		})
	})
	t.Run("a pinned key has it", func(t *testing.T) {
		eachVerb(t, func(t *testing.T, s *site, run func(string, func(*Fleet)) string) {
			s.Add("liar").ID, s.Add("pinned").ID = "same", "same"
			s.Nodes["pinned"].ConnectTime = 5 * time.Second
			got := run("liar pinned", func(f *Fleet) { f.Identities = pinnedKeys("liar", "pinned") })
			if want := "liar wrong-host, pinned good"; got != want {
				t.Errorf("%s, want %s", got, want)
			}
			for _, call := range []string{"liar exec", "liar copy", "liar test", "liar finalize"} {
				if s.HasCall(call) {
					t.Errorf("%s: something was done on the host of another node", call)
				}
			}
		})
	})
	t.Run("the expected id has it", func(t *testing.T) {
		eachVerb(t, func(t *testing.T, s *site, run func(string, func(*Fleet)) string) {
			s.Add("liar").ID, s.Add("expects-x").ID = "id-x", "id-x"
			if got, want := run("liar expects-x", nil), "liar wrong-host, expects-x good"; got != want {
				t.Errorf("%s, want %s", got, want)
			}
		})
	})
	t.Run("another machine than expected", func(t *testing.T) {
		eachVerb(t, func(t *testing.T, s *site, run func(string, func(*Fleet)) string) {
			s.Add("expects-x").ID = "id-y"
			s.Add("y")
			if got, want := run("expects-x y", nil), "expects-x wrong-host, y good"; got != want {
				t.Errorf("%s, want %s", got, want)
			}
		})
	})
}

// Where pins are required, no verb contacts a node without one.
func TestPinsForEveryVerb(t *testing.T) {
	eachVerb(t, func(t *testing.T, s *site, run func(string, func(*Fleet)) string) {
		for _, name := range []string{"open", "pinned", "weak"} {
			s.Add(name)
		}
		got := run("open pinned weak", func(f *Fleet) {
			f.RequirePins, f.Identities = true, pinnedKeys("open", "pinned weak")
			f.Identities["weak"].Weakened = []string{"StrictHostKeyChecking no (options[0])"}
		})
		if want := "open unpinned, pinned good, weak unpinned"; got != want {
			t.Errorf("%s, want %s", got, want)
		}
		if s.HasCall("open connect") || s.HasCall("weak connect") {
			t.Error("a node without a pin that holds was contacted")
		}
	})
}

// A connection that is lost while a host is only read is made again for every verb.
func TestLostProbeForEveryVerb(t *testing.T) {
	eachVerb(t, func(t *testing.T, s *site, run func(string, func(*Fleet)) string) {
		s.Add("a").DisconnectsAt = hosttest.AnyProgram
		if got, want := run("a", nil), "a good"; got != want {
			t.Errorf("%s, want %s", got, want)
		}
		if !s.HasCall("a reopen") {
			t.Error("the connection was not lost")
		}
	})
}

// A plan made of two machines would be of neither.
func TestAnotherMachineDuringAPlan(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m := s.Add("a")
		m.DisconnectsAt, m.NextMachineID = "closure/survey.sh", "id-other"
		f := s.fleetWith(nil)
		got := s.plan(t.Context(), f, []nodemap.Node{{Name: "a", Toplevel: storepath.MustParse(toplevel)}}, nil, deploy.PlanOptions{})[0]
		if got.Verdict != verdict.WrongHost || len(got.Actions) > 0 {
			t.Errorf("%q (%s) with actions %v, want %s", got.Verdict, got.Reason.Whole(), got.Actions, verdict.WrongHost)
		}
	})
}
