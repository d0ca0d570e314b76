package pipeline

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestTheRunThatARetryContinues(t *testing.T) {
	result := func(node, system string, v verdict.Verdict) report.Result {
		return report.Result{Node: node, Toplevel: system, Verdict: v, HostChanged: v.Row().HostChanged}
	}
	for _, c := range []struct {
		retry  bool
		system string
		before verdict.Verdict
		want   string
	}{
		{false, "same", verdict.Unreachable, "a"},
		{true, "fixed", verdict.Unreachable, "a"},
		{false, "fixed", verdict.Unreachable, ""},
		{true, "fixed", verdict.Switched, ""},
	} {
		first := history.Run{Name: "first", Head: history.Head{Verb: "apply", Goal: "switch"}, Nodes: []string{"a", "b"}}
		first.Results = []report.Result{result("a", "same", verdict.Switched), result("b", "same", c.before)}
		second := history.Run{Name: "second", Head: first.Head, Nodes: []string{"b"}, Results: []report.Result{result("b", c.system, verdict.Switched)}}
		second.Time, second.Retry = time.Unix(1, 0), c.retry
		_, nodes := History{runs: slices.Values([]history.Run{second, first})}.ContinuedBy(second)
		if strings.Join(nodes, " ") != c.want {
			t.Errorf("%+v: %q", c, nodes)
		}
	}
}
