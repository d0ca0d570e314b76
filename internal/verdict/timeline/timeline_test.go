package timeline

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func at(minute int) time.Time { return time.Unix(1e9+60*int64(minute), 0).UTC() }

func commit(name string) string { return strings.Repeat(name, 40) }

// machine collects the lines that a host would answer with.
type machine struct {
	running, profile string
	generation       int
	lines, history   []string
}

func newMachine() *machine {
	m := &machine{}
	m.install("/first", 0)
	return m
}

// install makes a generation and runs it.
func (m *machine) install(system string, minute int) {
	m.generation++
	m.running, m.profile = system, system
	m.lines = append(m.lines, fmt.Sprint("past ", m.generation, " ", at(minute).Unix(), " ", system, " x"))
}

func (m *machine) note(step host.ChangeStep, c host.Change) {
	m.history = append(m.history, fmt.Sprint("change ", step, " ", m.generation, " ", c.JSON()))
}

func (m *machine) begin(name string, minute int) host.Change {
	before := host.Snapshot{Running: m.running, Profile: m.profile, Generation: m.generation}
	return host.Change{Deploy: fmt.Sprint("d", minute), System: "/" + name, Before: before}
}

// try activates the system of a commit, and deploy also makes its generation.
func (m *machine) try(who, name string, minute int) host.Change {
	c := m.begin(name, minute)
	c.Run = &host.RunRecord{ID: at(minute).Format("20060102T150405.000Z-1"), Time: at(minute), Commit: commit(name), By: host.Deployer{User: who}}
	m.note(host.ChangeActivates, c)
	m.running = c.System
	return c
}

func (m *machine) deploy(who, name string, minute int) host.Change {
	c := m.try(who, name, minute)
	m.install(c.System, minute)
	m.stamp(who, name, minute)
	m.note(host.ChangeSetsDefault, c)
	return c
}

func (m *machine) stamp(who, name string, minute int) {
	s := host.Stamp{Deployer: host.Deployer{User: who}, Time: at(minute), Revision: &host.Revision{Commit: commit(name)}}
	m.lines = append(m.lines, "past-stamp "+s.Line())
}

func (m *machine) fail(c host.Change, verdict string) {
	m.note(host.ChangeKeeps, host.Change{Deploy: c.Deploy, System: c.System, Purpose: host.ForOutcome, Failed: &host.Failure{Verdict: verdict}})
}

func (m *machine) rollBack(who, name string, minute int) {
	c := m.begin(name, minute)
	c.Purpose, c.Started, c.By = host.ForRollback, at(minute), host.Deployer{User: who}
	m.note(host.ChangeActivates, c)
	m.install(c.System, minute)
	m.note(host.ChangeSetsDefault, c)
}

func (m *machine) entries(t *testing.T, node string) []Entry {
	now := []string{"running " + m.running, "profile " + m.profile, fmt.Sprint("generation ", m.generation)}
	h, err := host.Parse([]byte(strings.Join(slices.Concat(now, m.lines, m.history), "\n") + "\nobserved yes\n"))
	if err != nil {
		t.Fatal(err)
	}
	return Entries(node, h)
}

func describe(c Change) string {
	words := []string{fmt.Sprint(c.Time.Sub(at(0)).Minutes()), string(c.Kind)}
	for _, by := range c.By {
		words = append(words, by.User)
	}
	for _, revision := range c.Revisions {
		words = append(words, revision[:1])
	}
	for _, o := range c.Hosts {
		words = append(words, o.Node+"="+o.Result)
	}
	return strings.Join(words, " ")
}

func TestChanges(t *testing.T) {
	for _, tt := range []struct {
		name  string
		story func(db, web *machine)
		want  string
	}{
		{"new hosts", func(db, web *machine) {}, ""},
		{"the newest comes first", func(db, web *machine) {
			db.deploy("ann", "a", 10)
			web.deploy("ann", "a", 10)
			web.deploy("bob", "b", 20)
		}, "20 deploy bob b web=switched; 10 deploy ann a db=switched web=switched"},
		{"a host catches up", func(db, web *machine) { db.deploy("ann", "a", 10); web.deploy("bob", "a", 900) }, "10 deploy ann bob a db=switched web=switched"},
		{"a failure", func(db, web *machine) { db.deploy("ann", "a", 10); web.fail(web.try("ann", "a", 10), "degraded") }, "10 deploy ann a db=switched web=degraded"},
		{"and its retry", func(db, web *machine) { web.fail(web.try("ann", "a", 10), "degraded"); web.deploy("ann", "a", 15) }, "10 deploy ann a web=switched"},
		{"a failure outlasts the fix", func(db, web *machine) { web.fail(web.try("ann", "a", 10), "degraded"); web.deploy("ann", "b", 15) },
			"15 deploy ann b web=switched; 10 deploy ann a web=degraded"},
		{"a late failure", func(db, web *machine) {
			c := web.deploy("ann", "a", 10)
			c.Purpose, c.Watch = host.ForWatch, &host.WatchRecord{State: host.WatchFailed}
			web.note(host.ChangeKeeps, c)
		}, "10 deploy ann a web=failed-late"},
		{"without a boot entry", func(db, web *machine) {
			web.try("ann", "a", 10)
			db.try("ann", "a", 10)
			db.running = db.profile
		}, "10 deploy ann a db=undone web=activated"},
		{"under way, and cut off", func(db, web *machine) {
			web.try("ann", "a", 10)
			web.lines = append(web.lines, "hold d10 5 5 {}")
			db.try("ann", "a", 10)
			db.lines = append(db.lines, "baseline /first /a")
		}, "10 deploy ann a db=unfinished web=deploying"},
		{"a rollback parts two deploys of one commit", func(db, web *machine) {
			for _, m := range []*machine{db, web} {
				m.deploy("ann", "a", 10)
				m.deploy("ci", "b", 20)
				m.rollBack("bob", "a", 30)
			}
			web.deploy("ci", "b", 40)
		}, "40 deploy ci b web=switched; 30 rollback bob a db=switched web=switched; 20 deploy ci b db=switched web=switched; 10 deploy ann a db=switched web=switched"},
		{"two rollbacks", func(db, web *machine) { db.rollBack("ann", "first", 10); web.rollBack("bob", "first", 11) }, "11 rollback bob web=switched; 10 rollback ann db=switched"},
		{"another tool", func(db, web *machine) {
			web.install("/early", 5)
			web.deploy("ann", "a", 10)
			web.install("/b", 20)
			db.install("/b", 25)
		}, "20 other-tool db=switched web=switched; 10 deploy ann a web=switched; 5 other-tool web=switched"},
		{"its rollback", func(db, web *machine) {
			web.deploy("ann", "a", 10)
			web.running, web.profile, web.generation = "/first", "/first", 1
			web.lines = append(web.lines, fmt.Sprint("link-times ", at(20).Unix(), " 1 ", at(20).Unix()))
		}, "20 other-tool web=switched; 10 deploy ann a web=switched"},
		{"its test", func(db, web *machine) {
			web.running = "/b"
			web.lines = append(web.lines, fmt.Sprint("origin /b foreign ", at(20).Unix()))
		}, "20 other-tool web=activated"},
		{"a release without a history", func(db, web *machine) { web.install("/a", 10); web.stamp("ann", "a", 10) }, "10 deploy ann a web=switched"},
		{"secrets", func(db, web *machine) {
			run := &host.RunRecord{ID: "r", Time: at(10), By: host.Deployer{User: "ann\n"}}
			web.note(host.ChangeKeeps, host.Change{Deploy: "d", System: "/first", Purpose: host.ForSecrets, Secrets: []string{"key"}, Run: run})
		}, "10 secrets ann web=updated"},
		{"a torn line", func(db, web *machine) { web.history = []string{"change test 1 {"}; web.deploy("ann", "a", 10) }, "10 deploy ann a web=switched"},
	} {
		db, web := newMachine(), newMachine()
		tt.story(db, web)
		var rows []string
		for _, c := range Changes(slices.Concat(web.entries(t, "web"), db.entries(t, "db"))) {
			rows = append(rows, describe(c))
		}
		if got := strings.Join(rows, "; "); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func TestEachHostKeepsItsTime(t *testing.T) {
	db, web := newMachine(), newMachine()
	web.install("/a", 10)
	db.install("/b", 6000)
	c := Changes(slices.Concat(web.entries(t, "web"), db.entries(t, "db")))[0]
	if !c.Time.Equal(at(10)) || !c.Hosts[0].Time.Equal(at(6000)) || !c.Hosts[1].Time.Equal(at(10)) {
		t.Errorf("got %+v", c)
	}
}

func TestAProfileWhoseStepsHaveNotSucceeded(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*host.Host)
		want   string
	}{
		{"its deploy has the lock", func(h *host.Host) { h.Hold = &host.Hold{Run: "d"} }, deploying},
		{"another deploy has it", func(h *host.Host) { h.Hold = &host.Hold{Run: "later"} }, failed},
		{"its deploy has ended", func(*host.Host) {}, failed},
		{"the host has no lock", func(h *host.Host) { h.NixOS = false }, unfinished},
		{"and a service has failed", func(h *host.Host) { h.NixOS, h.Profiles[0].Run.Broken = false, []string{"app.service"} }, failed},
	} {
		h := host.New()
		h.NoSystem, h.NixOS, h.UID = true, true, 0
		h.Profiles = []host.Profile{{
			Name: "app", Package: "/app", Generation: 2,
			Changes: []host.Change{{Step: host.ChangeActivates, Deploy: "d", System: "/app"}, {Step: host.ChangeSetsDefault, Deploy: "d", System: "/app", Generation: 2}},
			Run:     &host.ProfileRun{ID: "d", State: "ended", Status: "0", Package: "/app", Generation: 2, Open: true},
		}}
		tt.change(&h)
		if got := Entries("n", h); len(got) != 1 || got[0].Result != tt.want {
			t.Errorf("%s: got %+v, want %s", tt.name, got, tt.want)
		}
	}
}
