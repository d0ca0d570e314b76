package screen

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/building"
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
