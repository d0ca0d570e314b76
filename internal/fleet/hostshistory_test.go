package fleet

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/flake/checkout"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func TestTheHostsTellTheirHistory(t *testing.T) {
	systems := map[string]string{}
	for _, name := range strings.Fields("a b c d") {
		systems[name] = hosttest.WriteSystem(t, name)
	}
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		db, web, mac := s.Add("db"), s.Add("web"), s.Add("mac")
		db.Generations, web.Generations = map[int]string{}, map[int]string{}
		mac.AddProfile("app", nodemap.ProfileCustom, hosttest.PackageOf("app", "old"))
		s.Add("down").Refuses = func() error { return hosttest.ErrRefused }
		home := nodemap.Node{Name: "mac", NoSystem: true, Profiles: []nodemap.Profile{hosttest.ProfileNamed("app")}}
		run := func(who, name string, goal job.Goal, more ...nodemap.Node) {
			time.Sleep(time.Until(time.Now().Truncate(time.Hour).Add(time.Hour)))
			f, by := s.fleetWith(nil), host.Deployer{User: who, Machine: "elsewhere"}
			f.Goal, f.Checkout, f.Source, f.Deploy.GoBack = goal, &checkout.Checkout{}, &job.Source{Deployer: by}, new(true)
			f.Deploy.Overwrite = new(true)
			f.RunRecord = &host.RunRecord{ID: name, Time: time.Now(), Commit: strings.Repeat(name, 40), By: by}
			system := storepath.MustParse(systems[name])
			s.apply(t.Context(), f, append([]nodemap.Node{{Name: "db", Toplevel: system}, {Name: "web", Toplevel: system}}, more...), nil)
		}
		run("ann", "a", job.GoalSwitch, home)
		web.Flaws = map[string]hosttest.Flaw{systems["b"]: hosttest.FlawUnit, systems["c"]: hosttest.FlawLocksOut}
		run("ci", "b", job.GoalSwitch)
		run("ci", "c", job.GoalSwitch)
		time.Sleep(time.Until(time.Now().Truncate(time.Hour).Add(time.Hour)))
		f := s.fleetWith(nil)
		f.Rollback, f.Source = &rollback.Request{Started: time.Now()}, &job.Source{Deployer: host.Deployer{User: "bob", Machine: "elsewhere"}}
		s.apply(t.Context(), f, []nodemap.Node{{Name: "db"}}, nil)
		for _, o := range []deploy.FreezeOptions{{Reason: "orders get lost"}, {Lift: true}} {
			time.Sleep(time.Until(time.Now().Truncate(10 * time.Minute).Add(10 * time.Minute)))
			f = s.fleetWith(nil)
			f.Source = &job.Source{Deployer: host.Deployer{User: "cy", Machine: "elsewhere", CI: o.Lift}}
			f.Freeze(t.Context(), []nodemap.Node{{Name: "db"}, {Name: "web"}}, o)
		}
		run("ann", "d", job.GoalBoot)

		var out strings.Builder
		text := &screen.Text{Out: &out, Err: &out, Width: 80}
		f = s.fleet(func(r report.Record) {
			if r.History != nil {
				_ = text.Handle(r)
			}
		})
		asked := f.History(t.Context(), []nodemap.Node{{Name: "db"}, {Name: "web"}, home, {Name: "down"}}).Nodes
		_ = text.Handle(report.Record{Summary: report.Summarize(asked, false, 0)})
		table, rest, _ := strings.Cut(out.String(), "\n\n")
		table, _, _ = strings.Cut(table, "\n1999") // the simulated hosts' first generations
		want := `WHEN (UTC)        WHO           CHANGE    HOSTS
2000-01-01 05:00  ann           dddddddd  staged: db, web
2000-01-01 04:20  cy (CI)       lift      lifted: db, web
2000-01-01 04:10  cy            freeze    frozen: db, web
                  "orders get lost"
2000-01-01 04:00  bob           rollback  rolled back: db
2000-01-01 03:00  ci            cccccccc  switched: db
                                          failed and rolled back: web
2000-01-01 02:00  ci            bbbbbbbb  switched: db
                                          failed and rolled back: web
2000-01-01 01:00  ann           aaaaaaaa  switched: db, mac.app, web`
		if diff := cmp.Diff(want, table); diff != "" {
			t.Errorf("(-want +got):\n%s\n%s", diff, out.String())
		}
		if !strings.Contains(rest, "unreachable") || !strings.Contains(rest, "3 of 4 nodes answered") || !strings.Contains(rest, "failed: down") {
			t.Errorf("the host that is down is missing:\n%s", rest)
		}
	})
}
