package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	planscreen "github.com/deploy-ssh/deploy-ssh/internal/screen/plan"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has what we tell people about the pace of a rollout.

// describeRollout says who goes first and how many go at once, unless the plan has shown that, and what a failure does. It is empty
// if only one node changes.
func describeRollout(p rollout.Policy, budget rollout.Budget, plan []report.Planned, changing []string) string {
	if len(changing) < 2 {
		return ""
	}
	// A node that keeps its system tests nothing for one that gets a new one.
	canaries := slices.DeleteFunc(slices.Clone(changing), func(node string) bool {
		return slices.ContainsFunc(plan, func(n report.Planned) bool { return n.Node == node && n.Verdict != "" })
	})
	if len(canaries) == 0 {
		canaries = changing
	}
	canaries = canaries[:min(p.Canary, len(canaries))]
	rest := lists.Without(changing, canaries)
	pace := "one at a time, starting with " + append(rest, "")[0]
	switch {
	case len(rest) == 1:
		pace = rest[0]
	case p.Chosen() == rollout.Lockstep:
		pace = "all in lockstep"
	case p.AtOnce() >= len(rest) && len(rest) == 2:
		pace = "both at once"
	case p.AtOnce() >= len(rest):
		pace = fmt.Sprintf("all %d at once", len(rest))
	case p.AtOnce() > 1:
		pace = fmt.Sprintf("%d at a time, starting with %s", p.AtOnce(), screen.SomeNodes(rest[:p.AtOnce()]))
	}
	if p.Batch > 0 && p.Batch < len(rest) {
		pace += fmt.Sprintf(", in batches of %d", p.Batch)
	}
	var parts []string
	if len(canaries) > 0 {
		parts = append(parts, "canary "+screen.SomeNodes(canaries)+" first")
		pace = "then " + pace
	}
	if len(rest) > 0 {
		parts = append(parts, pace)
	}
	if len(budget) > 0 {
		parts = append(parts, "replicas take turns ("+budget.String()+")")
	}
	if planscreen.ShowsOrder(plan) {
		parts = nil
	}
	switch {
	case len(rest) < 2 || p.AtOnce() >= len(rest):
	case p.MaxFailures.Given:
		parts = append(parts, "stops after more than "+p.MaxFailures.String()+" failed")
	default:
		parts = append(parts, "a failure doesn't stop the rest")
	}
	if len(parts) == 0 {
		return ""
	}
	return "Rollout: " + strings.Join(parts, "; ") + "."
}

const (
	// suggestedWidth is the value of --parallel in the hint, and worthAHint how much time it must save.
	suggestedWidth = 8
	worthAHint     = 15 * time.Second
)

// parallelHint says how much shorter a successful serial deploy could have been; empty if not much. Nodes that wait for
// others, reboot or have steps may be meant to go one at a time.
func parallelHint(nodes []nodemap.Node, results []report.Result) string {
	if len(results) == 0 || slices.ContainsFunc(nodes, func(n nodemap.Node) bool { return len(n.DependsOn)+len(n.Before) > 0 }) {
		return ""
	}
	var took []float64
	var serial float64
	for _, r := range results {
		if r.Rebooted || (!r.Verdict.Good() && r.Verdict != verdict.Skipped) {
			return ""
		}
		took = append(took, r.Seconds)
		serial += r.Seconds
	}
	parallel := took[0]
	for wave := range slices.Chunk(took[1:], suggestedWidth) {
		parallel += slices.Max(wave)
	}
	if serial < 2*parallel || serial-parallel < worthAHint.Seconds() {
		return ""
	}
	return fmt.Sprintf("hint: --canary 1 -p %d could save up to %v of this run", suggestedWidth, time.Duration(serial-parallel)*time.Second)
}
