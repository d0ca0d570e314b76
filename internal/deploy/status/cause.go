package status

import (
	"cmp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file says why units fail. A line of a journal goes only into the quote of a finding.

// UnitsToExplain are those whose journals should be read, the likeliest cause first.
func (r Readings) UnitsToExplain() []string {
	h, a := r.Plan.Host, r.Plan.Assessment
	if !r.KnowsAllSecrets || holder(r.Plan) != nil || verdict.UnderWay(h) {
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

// findFailedUnits adds a finding for each unit whose journal shows a cause, and one for the others of each kind.
func (r Readings) findFailedUnits(s *report.Status) {
	a := r.Plan.Assessment
	var explained []string
	for _, log := range r.Journal {
		if log.Kind != message.UnitLog { // a remedy
			s.Notes = append(s.Notes, log.Text)
			continue
		}
		unit := log.Units[0]
		f := report.Finding{Condition: report.Broken, Text: log.Text}
		f.Quote, _, _ = strings.Cut(string(log.Quote), "\n")
		switch {
		case !slices.Contains(a.Crashing, unit):
		case slices.Contains(a.Blamed, unit):
			f.Text = unit + " keeps failing"
		default:
			f.Condition, f.Text = report.Restarting, "just restarted by systemd: "+unit
		}
		s.Add(f)
		explained = append(explained, unit)
	}
	var failed, looping, restarted []string
	for _, unit := range slices.Concat(a.Failed, a.Crashing) {
		switch {
		case slices.Contains(explained, unit):
		case slices.Contains(a.Failed, unit):
			failed = append(failed, unit)
		case slices.Contains(a.Blamed, unit):
			looping = append(looping, unit)
		default:
			restarted = append(restarted, unit)
		}
	}
	findNamed(s, faultIn(s), "failed: ", failed)
	findNamed(s, faultIn(s), "keeps failing: ", looping)
	findNamed(s, report.Restarting, "just restarted by systemd: ", restarted)
}

// findNamed adds a finding about some names, if there are any.
func findNamed(s *report.Status, c report.Condition, text string, names []string) {
	if len(names) > 0 {
		s.Find(c, text+strings.Join(names, ", "))
	}
}
