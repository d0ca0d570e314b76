package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// past is what the oracle has seen happen to the systems of one host, which it knows by their rounds. It reads none of the
// program's records.
type past struct {
	// deployed are the rounds in the order of their deploys, without those that a rollback has left behind.
	deployed []int
	// worked has the rounds whose last deploy succeeded. A rollback must not skip those, and may skip the others.
	worked map[int]bool
	// troubled says that the last deploy of the system failed, so that the running one may need a repair.
	troubled bool
	// restored says that the last deploy was rolled back automatically, so that the next rollback must stay.
	restored bool
}

// targets are the rounds that a rollback may go to from this state, the likely one first. noRound stands for a refusal.
func (h *past) targets(s state) (rounds []int) {
	var generations []int
	for system := range strings.FieldsSeq(s.Generations) {
		generations = append(generations, roundOf(system))
	}
	runs, profile := roundOf(s.Runs), roundOf(s.Profile)
	keepsRunning := slices.Contains(generations, runs) && slices.Index(generations, runs) < slices.Index(generations, profile)
	restored := h.restored && runs == profile
	if ((keepsRunning || restored) && h.worked[runs]) || (runs == profile && s.KeptFor == s.Runs) {
		return []int{runs}
	}
	for _, round := range slices.Backward(h.deployed) {
		switch {
		case !slices.Contains(generations, round), round == profile && keepsRunning:
		case round == runs && runs == profile:
		case h.worked[round]:
			return h.orRepair(append(rounds, round), s)
		default:
			rounds = append(rounds, round)
		}
	}
	return h.orRepair(append(rounds, noRound), s)
}

func (h *past) orRepair(rounds []int, s state) []int {
	if h.troubled && s.Runs == s.Profile {
		return append(rounds, roundOf(s.Runs))
	}
	return rounds
}

// follow notes a deploy that has ended.
func (h *past) follow(d *deploy) {
	if h.worked == nil {
		h.worked = map[int]bool{}
	}
	if d.way == profiles {
		return
	}
	if len(h.deployed) == 0 { // the system that the host was installed with
		h.deployed, h.worked[roundOf(d.before.Profile)] = []int{roundOf(d.before.Profile)}, true
	}
	switch at := slices.Index(h.deployed, d.round); {
	case d.way != rollback:
		h.deployed = append(slices.DeleteFunc(h.deployed, func(round int) bool { return round == d.round }), d.round)
		h.worked[d.round] = d.good() && d.late == nil
	case at < 0:
	case d.good():
		h.deployed, h.worked[d.round] = h.deployed[:at+1], true
	default:
		for _, round := range h.deployed[at:] {
			h.worked[round] = false
		}
	}
	h.troubled = !d.good()
	wentBack := d.result != nil && (d.result.Verdict == verdict.WentBack || d.result.Verdict == verdict.RolledBack)
	h.restored = wentBack && d.way != rollback && !d.endedAtProfile()
}

// stays reports whether the deploy is a rollback to the system that the host was running and booting already.
func (d *deploy) stays() bool {
	return d.way == rollback && d.wanted(d.before.Runs) && d.wanted(d.before.Profile)
}

// judgeStay judges a rollback that has found nothing to undo. It takes no step and activates nothing, so no fault has to fail it.
func (d *deploy) judgeStay() (broken findings) {
	before, after := d.before, d.after
	broken.unless(d.wanted(after.Runs) && d.wanted(after.Boots) && d.wanted(after.Profile), "the host doesn't run and boot the rollback's target")
	same := after.Started == before.Started && after.Secret == before.Secret && after.InPool == before.InPool && after.Dumped == before.Dumped
	broken.unless(d.cut() || (same && !d.rebooted()), "the host was changed")
	return broken
}

// checkTarget compares the target of a rollback with those that the history allows, and takes it as the deploy's round.
func (d *deploy) checkTarget() (broken findings) {
	if d.targets == nil || d.result == nil || d.result.Toplevel == "" {
		return nil
	}
	d.round = roundOf(d.result.Toplevel)
	broken.unless(slices.Contains(d.targets, d.round), fmt.Sprintf("the rollback went to round %d, and not to one of %v", d.round, d.targets))
	return broken
}
