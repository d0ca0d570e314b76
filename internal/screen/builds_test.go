package screen

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestBuildRowsFitTheScreen(t *testing.T) {
	now := time.Now()
	b := &Board{}
	b.update(report.Record{Plan: &report.Plan{Nodes: []string{"pi"}}})
	for _, where := range []struct{ node, machine string }{{}, {machine: "big"}, {node: "pi"}} {
		s := building.Status{Machine: where.machine, Counts: building.Counts{ToBuild: 30}, Nodes: map[string]building.Node{}}
		for i := range 20 {
			name := fmt.Sprint("package-", i)
			s.Running = append(s.Running, building.Activity{Name: name, Where: "on arm", Detail: "\x1b[2Ja\nb", Since: now})
			s.Nodes[fmt.Sprint("web", i)] = building.Node{State: building.Waiting, Build: name}
		}
		p := report.BuildProgress(s, now)
		p.Node = where.node
		b.update(report.Record{Progress: &p})
		b.update(report.Record{Progress: &p})
	}
	for most := 1; most < 100; most++ {
		lines := b.Lines(now, most, false)
		text := strings.Join(lines, ";")
		showsEach := strings.Count(text, "  package-0 ") == 3 && strings.Count(text, "waiting for package-0: web0") == 3 && strings.Contains(text, "on arm")
		if len(lines) != most || strings.ContainsAny(text, "\x1b\n") || (most >= 10 && !showsEach) {
			t.Fatalf("with room for %d lines:\n%s", most, strings.Join(lines, "\n"))
		}
	}
}

func TestBuildsInAPipe(t *testing.T) {
	var log strings.Builder
	text, began := &Text{Err: &log}, time.Now()
	show := func(s building.Status, now time.Time) {
		if err := text.Handle(report.Record{Progress: new(report.BuildProgress(s, now))}); err != nil {
			t.Fatal(err)
		}
	}
	show(building.Status{Compiles: []string{"linux-6.12"}}, began)
	for second := range int64(400) {
		now := began.Add(time.Duration(second) * time.Second)
		running := []building.Activity{{Name: "linux-6.12", Phase: "build", Detail: "CC", Since: began}, {Name: fmt.Sprint("unit-", second), Since: now}}
		show(building.Status{Counts: building.Counts{Built: second, ToBuild: 500}, Running: running}, now)
	}
	const want = `deploy-ssh: compiling 1 package: linux-6.12
deploy-ssh: 30 of 500 built; linux-6.12, build, 30s | CC
deploy-ssh: 330 of 500 built; linux-6.12, build, 5m30s | CC
`
	if log.String() != want {
		t.Errorf("got:\n%swant:\n%s", &log, want)
	}
}

func TestLongNamesLeaveRoomForNodes(t *testing.T) {
	const long = "python3.13-shop-accounts-client-0.4.1-unstable-2026-10-03"
	nodes := []string{"gateway", "mailserver", "monitoring"}
	const table = `PACKAGE   NEEDED BY
jq-1.8.1  gateway, mailserver, monitoring
` + long + `  gateway, mailserver,
          monitoring
`
	if got := packageTable([]report.Compiled{{Name: "jq-1.8.1", Nodes: nodes}, {Name: long, Nodes: nodes}}, 80); got != table {
		t.Errorf("got:\n%swant:\n%s", got, table)
	}

	now := time.Now()
	b := &Board{began: now}
	b.update(report.Record{Plan: &report.Plan{Nodes: []string{"db", "web"}}})
	b.update(report.Record{Progress: new(report.BuildProgress(building.Status{
		Running: []building.Activity{{Name: long, Since: now}},
		Nodes:   map[string]building.Node{"db": {State: building.Ready}, "web": {State: building.Waiting, Build: long}},
	}, now))})
	const ending = "  ready: db\n  waiting for python3.13-shop-accounts-cl…: web\n2 nodes, 0s"
	if got := strings.Join(b.Lines(now, 12, false), "\n"); !strings.HasSuffix(got, ending) {
		t.Errorf("got:\n%s", got)
	}
}

func TestFailedBuildIsShownAtOnce(t *testing.T) {
	const said = "error: builder for '/s/a.drv' failed;\n       last 1 log lines:\n       > no zlib"
	quoted := func(speaker string) string {
		return strings.ReplaceAll("X | error: builder for '/s/a.drv' failed;\nX | last 1 log lines:\nX | > no zlib\n", "X", speaker)
	}
	const goesOn = "Other builds go on.\n  To stop at the first error, use `--option keep-going false`.\n"
	for _, tt := range []struct {
		name, node, machine string
		nodes               []string
		ended, isLast       bool
		want                string
	}{
		{name: "here", nodes: []string{"db", "web"}, want: quoted("nix") + "deploy-ssh: db, web can no longer succeed. " + goesOn},
		{name: "for unknown nodes", machine: "big", want: quoted("big") + "deploy-ssh: " + goesOn},
		{name: "a host has ended", node: "pi", nodes: []string{"pi"}, ended: true, want: quoted("pi") + "deploy-ssh: pi can no longer succeed.\n"},
		{name: "the summary follows", nodes: []string{"web"}, ended: true, isLast: true},
	} {
		var log strings.Builder
		failure := &building.Failure{Error: said, Nodes: tt.nodes, IsLast: tt.isLast}
		p := report.BuildProgress(building.Status{Machine: tt.machine, Ended: tt.ended, Failure: failure}, time.Now())
		p.Node = tt.node
		if err := (&Text{Err: &log, NoProgress: true}).Handle(report.Record{Progress: &p}); err != nil || log.String() != tt.want {
			t.Errorf("%s: %v, got:\n%swant:\n%s", tt.name, err, &log, tt.want)
		}
	}
}

func TestAdviceOnFailedBuildsComesOnce(t *testing.T) {
	var log strings.Builder
	text := &Text{Err: &log}
	for _, node := range []string{"db", "web"} {
		status := building.Status{Failure: &building.Failure{Error: "error: no zlib", Nodes: []string{node}}}
		_ = text.Handle(report.Record{Progress: new(report.BuildProgress(status, time.Now()))})
	}
	if said := log.String(); strings.Count(said, "can no longer succeed") != 2 || strings.Count(said, "keep-going") != 1 {
		t.Errorf("got:\n%s", said)
	}
}

func TestPlanSaysWhichHostsItCompares(t *testing.T) {
	var log strings.Builder
	now := time.Now()
	text := &Text{Err: &log, Board: &Board{began: now}}
	_ = text.Handle(report.Record{Plan: &report.Plan{Nodes: []string{"db", "web"}}})
	for _, tt := range []struct {
		left []string
		want string
	}{
		{[]string{"db", "web"}, "probe       0s  0 of 2 read and compared; working on db, web;2 nodes, 0s"},
		{[]string{"web"}, "probe       0s  1 of 2 read and compared; working on web;2 nodes, 0s"},
		{nil, "0 of 2 done, 0s"},
	} {
		record := report.Record{Progress: new(report.PlanProgress(tt.left, 2, now))}
		_ = text.Handle(record)
		_ = (&Text{Err: &log}).Handle(record)
		if got := strings.Join(text.Board.Lines(now, 12, false), ";"); got != tt.want || log.Len() > 0 {
			t.Errorf("got %q, want %q; the log has %q", got, tt.want, &log)
		}
	}
}
