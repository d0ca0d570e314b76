package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file says why units fail. A line of a journal goes only into the quote of a finding.

// UnitsToExplain are those whose journals should be read, the likeliest cause first.
func (r Readings) UnitsToExplain() []string {
	h, a := r.Plan.Host, r.Plan.Assessment
	if !r.mayQuote() || r.isDeploying() {
		return nil
	}
	units := slices.Concat(a.Failed, a.Damage.Unreloaded, a.Crashing)
	known := h.Units.ByName()
	rank := func(unit string) (n int) {
		if !slices.Contains(a.Blamed, unit) {
			n += 2
		}
		if !slices.ContainsFunc(known[unit].WantedBy, func(dependent string) bool { return slices.Contains(units, dependent) }) {
			n++
		}
		return n
	}
	// Without its suffix, a service comes before its helpers, such as postgresql-setup.
	name := func(unit string) string { return strings.TrimSuffix(unit, ".service") }
	return slices.Compact(slices.SortedFunc(slices.Values(units), func(x, y string) int {
		return cmp.Or(cmp.Compare(rank(x), rank(y)), cmp.Compare(name(x), name(y)))
	}))
}

func (r Readings) isDeploying() bool { return holder(r.Plan) != nil || verdict.UnderWay(r.Plan.Host) }

// mayQuote reports whether we could hide each secret that the host's programs may have printed.
func (r Readings) mayQuote() bool { return r.KnowsAllSecrets && !r.hasOtherSecrets() }

// hasOtherSecrets reports whether the host has, or has had, a secret value that we don't have.
func (r Readings) hasOtherSecrets() bool {
	isOtherSecretFile := func(item drift.Item) bool {
		step, _ := r.Plan.Step(item.Step)
		return item.OtherContent() && step.Put != nil && len(step.Put.Text.Secrets()) > 0
	}
	undeclared := lists.Without(r.Plan.Host.SecretFacts.Present, slices.Collect(maps.Keys(r.Node.Secrets))) // those of another map aren't extra
	differ := slices.Concat(r.Plan.Host.SecretsIn(host.SecretChanged, host.SecretExtra), r.lostSecrets(), undeclared)
	return len(differ) > 0 || slices.ContainsFunc(drift.Differing(r.Beside), isOtherSecretFile)
}

// lostSecrets are the missing secrets, apart from those that only a newer system would bring.
func (r Readings) lostSecrets() []string {
	missing := r.Plan.Host.SecretsIn(host.SecretMissing)
	if h := r.Plan.Host; r.runsOtherSystem() {
		return lists.Intersect(missing, slices.Concat(h.SecretFacts.Declared, h.Needs.Missing))
	}
	return missing
}

// quotableBeside is the comparison of the steps, without their output if that could show a secret.
func (r Readings) quotableBeside() []drift.Part {
	if r.mayQuote() {
		return r.Beside
	}
	parts := slices.Clone(r.Beside)
	for i, part := range parts {
		parts[i].Items = lists.Map(part.Items, drift.Item.WithoutOutput)
	}
	return parts
}

// findFailedUnits adds a finding for each unit whose journal shows a failure, and one for the others of each kind.
func (r Readings) findFailedUnits(s *report.Status) {
	a := r.Plan.Assessment
	units := slices.Concat(a.Failed, a.Crashing)
	if len(units) > 0 {
		findNamed(s, faultIn(s), "lacks secrets: ", r.lostSecrets())
	}
	if len(units) > 0 && r.hasOtherSecrets() && len(r.lostSecrets()) == 0 {
		s.Notes = append(s.Notes, "the journal is not quoted, because the host's secrets differ from yours")
	}
	for _, log := range r.Journal {
		condition, state := r.stateOf(s, log.Unit)
		if log.Text == log.Unit+" failed" {
			log.Text = log.Unit + " " + state
		}
		s.Add(report.Finding{Condition: condition, Text: log.Text, Quote: strings.Join(log.Lines, "\n")})
		if log.Remedy != "" {
			s.Notes = append(s.Notes, log.Remedy)
		}
		units = lists.Without(units, []string{log.Unit})
	}
	for _, same := range report.GroupBy(units, func(unit string) string { return fmt.Sprint(r.stateOf(s, unit)) }) {
		condition, state := r.stateOf(s, same[0])
		findNamed(s, condition, state+": ", same)
	}
	if down := lists.Without(r.Trouble.Followers, a.Damage.Units()); len(down) > 0 {
		findFault(s, report.Counted(len(down), "unit")+" down as a result") // the command names them
	}
	findNamed(s, report.Fine, "recovered from a crash: ", r.Trouble.Recovered)
}

// stateOf says what a unit in trouble makes of its host, and how it is.
func (r Readings) stateOf(s *report.Status, unit string) (report.Condition, string) {
	a := r.Plan.Assessment
	switch isCrashing, isBlamed := slices.Contains(a.Crashing, unit), slices.Contains(a.Blamed, unit); {
	case isCrashing && isBlamed:
		return faultIn(s), "keeps failing since the last deploy"
	case !isCrashing:
		return faultIn(s), "failed"
	case slices.Contains(r.Trouble.Looping, unit):
		return report.Restarting, "keeps failing"
	}
	return report.Restarting, "just restarted after a crash"
}

// findNamed adds a finding about some names, if there are any.
func findNamed(s *report.Status, c report.Condition, text string, names []string) {
	if len(names) > 0 {
		s.Find(c, text+strings.Join(names, ", "))
	}
}
