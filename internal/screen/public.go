package screen

import (
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// This file keeps logs out of the formats that pass through other people's services.

// public returns our own words of a text. Nix's errors count as such, but without the builders' logs, and without the
// credentials in the source lines that they show.
func public(t message.Text) message.Text {
	return t.WithoutQuotes().Edit(func(text string) string {
		return builderLog.ReplaceAllString(sourceLine.ReplaceAllStringFunc(text, redact.Credentials), "")
	})
}

var (
	builderLog = regexp.MustCompile(`(?m)\n?^ *>.*`)
	sourceLine = regexp.MustCompile(`(?m)^ *\d+\| .*`)
)

// forPublic returns a result without the words of other programs.
func forPublic(r report.Result) report.Result {
	r.Reason = public(r.Reason)
	r.Notes = lists.Map(r.Notes, public)
	r.Messages = r.Messages.Important()
	r.Log = ""
	return r
}

// PlanForPublic returns a node's plan without the words of other programs.
func PlanForPublic(n report.Planned) report.Planned {
	n.Reason = public(n.Reason)
	n.Warnings = lists.Map(n.Warnings, public)
	n.NoUnits = public(n.NoUnits)
	n.Profiles = slices.Clone(n.Profiles)
	for i, p := range n.Profiles {
		n.Profiles[i].Why, _, _ = strings.Cut(p.Why, ": ") // the rest is the host's
	}
	n.Steps = slices.Clone(n.Steps)
	for i, step := range n.Steps {
		if step.State == steps.Fails || step.State == steps.Unanswered {
			n.Steps[i].Saw = ""
		}
	}
	return n
}
