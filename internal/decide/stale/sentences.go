package stale

import (
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// Notes say why the services that are stale at the end of a job were not restarted, with one note for each reason. They must
// have been through [Plan.Spare].
func (p Plan) Notes(left host.Stale, hasFailed bool) (notes []string) {
	byReason := map[string]host.Stale{}
	for _, in := range left {
		if why, isKnown := p.whyLeft(in, left, hasFailed); isKnown {
			byReason[why] = append(byReason[why], in)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(byReason)) {
		notes = append(notes, "not restarted, because "+why+": "+report.Some(byReason[why].Units()))
	}
	return notes
}

func (p Plan) whyLeft(in host.Input, left host.Stale, hasFailed bool) (why string, isKnown bool) {
	isDefault := p.in.isDefault()
	switch {
	case in.Kind == host.UnitInput: // the result names the units that the switch has left running
		return "", false
	case in.Obstacle != "":
		return in.WhyManual(), true
	case p.in.isTurnedOff(), isDefault && in.Kind == host.FileInput:
		return "deploy.restartStale is not true", true
	case isDefault && !slices.Contains(left.ByDefault().Units(), in.Unit):
		return "a finished job that has used the secret must run again first", true
	case hasFailed:
		return "the deploy has failed", true
	}
	return "", false
}
