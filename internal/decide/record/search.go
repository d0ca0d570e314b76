package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// This file has what the search for dangers needs to know about the run so far.

// AcceptsAll reports whether the operator has accepted each of some dangers.
func (r *Record) AcceptsAll(dangers []danger.Danger) bool {
	return !slices.ContainsFunc(dangers, func(d danger.Danger) bool { return !r.acceptsDanger(d) })
}

// MayHaveMovedData reports whether a step that can prepare the host's data has done its work in this run. A backup changes none.
func (r Steps) MayHaveMovedData() bool {
	toData := danger.Danger{Kind: danger.Data}
	return r.actedSo(func(t steps.Taken, step nodemap.Step) bool {
		return t.State == steps.Done && toData.MayBeRemovedBy(step) && !step.IsBackup()
	})
}

// HasFailed reports whether the system that the host runs now comes from a failed deploy, either this or an earlier one.
func (r *Record) HasFailed() bool {
	if end := r.End(); end != nil && happened[Activated](r) {
		return !end.Verdict.Good()
	}
	return r.plan.BeforeFailure() != ""
}
