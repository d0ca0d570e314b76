package job

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the rules for the verb rollback, and what a deploy records for later rollbacks. [verdict.History] chooses the target.

// rollbackChoice is the target of a rollback of the system or of one profile, with what led to it.
type rollbackChoice struct {
	// owner begins a sentence, such as "the host".
	owner       string
	history     verdict.History
	generations []host.Generation
	// present is the generation that the profile leads to.
	present int
	to      verdict.Destination
}

func (j *Job) systemRollback(h host.Host) rollbackChoice {
	history := verdict.SystemHistory(h)
	return rollbackChoice{"the host", history, h.Generations, h.Generation, history.To(j.Generation())}
}

func (j *Job) profileRollback(has host.Profile) rollbackChoice {
	history := verdict.ProfileHistory(has)
	return rollbackChoice{"the profile " + has.Name, history, has.Generations, has.Generation, history.To(j.Generation())}
}

// rollback is the one that the plan is about.
func (p *Plan) rollback() rollbackChoice {
	if len(p.Targets) == 1 {
		return p.profileRollback(p.Host.ProfileNamed(p.Targets[0].Name))
	}
	return p.systemRollback(p.Host)
}

// TargetToProbe returns the target of a rollback if the probe has examined another system, and so must be repeated.
func (j *Job) TargetToProbe(h host.Host) string {
	if j.Rollback == nil || j.Node.NoSystem {
		return ""
	}
	if target := j.systemRollback(h).to.System; target != h.Chosen {
		return target
	}
	return ""
}

// missingGeneration refuses the rollback of a system that has nowhere to go.
func (p *Plan) missingGeneration() *verdict.Decision {
	if p.Rollback == nil || p.Node.NoSystem {
		return nil
	}
	r := p.systemRollback(p.Host)
	_, err := storepath.Parse(r.to.System)
	switch name := generationName(r.to.Generation); {
	case r.to.System == "":
		return r.refusal(p.Generation())
	case r.to.System != p.Host.Chosen:
		return ends(verdict.Locked, "the host's generations changed while deploy-ssh was reading them")
	case !p.Host.Valid:
		return refuses(fmt.Sprintf("%s (%s) is incomplete in the host's store, or the store did not answer", name, r.to.System), cause.NoGeneration)
	case err != nil:
		return refuses(fmt.Sprintf("%s of the host: %v", name, err), cause.NoGeneration)
	}
	return nil
}

// mostCandidates keeps a refusal short.
const mostCandidates = 3

// candidates are the newest generations that the operator can still choose after a refusal.
func (r rollbackChoice) candidates() (all []host.Generation) {
	for _, g := range slices.Backward(r.generations) {
		offered := r.history.Fates[g.System] != "" && g.Number != r.present
		if r.history.Ambiguous {
			offered = g.Number == r.present || (len(r.history.Good) > 0 && g.Number == r.history.Good[0].Generation)
		}
		if offered && len(all) < mostCandidates {
			all = append(all, g)
		}
	}
	return all
}

// refusal says why there is no target. asked is the generation that the operator has named, or 0.
func (r rollbackChoice) refusal(asked int) *verdict.Decision {
	if asked > 0 {
		return refuses(fmt.Sprintf("%s has no generation %d (deploy-ssh generations lists them)", r.owner, asked), cause.NoGeneration)
	}
	if r.history.Ambiguous {
		return refuses(fmt.Sprintf("the host runs an older generation than its default, %d, and deploy-ssh can't tell which of the two you want to keep", r.present), cause.NoGeneration)
	}
	reason := []string{r.owner + " has no earlier generation to roll back to"}
	for _, g := range r.candidates() {
		reason = append(reason, fmt.Sprintf("generation %d %s", g.Number, r.history.Fates[g.System].Predicate()))
	}
	return refuses(strings.Join(reason, "; "), cause.NoGeneration)
}

// Candidates are the generations to offer if a plain rollback has no target.
func (p *Plan) Candidates() (numbers []int) {
	if p.Rollback == nil || p.Generation() > 0 {
		return nil
	}
	if r := p.rollback(); r.to.System == "" {
		for _, g := range r.candidates() {
			numbers = append(numbers, g.Number)
		}
	}
	return numbers
}

// notes explain a target that is not simply the generation before the present one.
func (r rollbackChoice) notes(goal Goal) (notes []string) {
	target := generationName(r.to.Generation)
	switch r.to.Rule {
	case verdict.Named:
		if fate := r.history.Fates[r.to.System]; fate != "" {
			return []string{"warning: " + target + " " + fate.Predicate()}
		}
		return nil
	case verdict.KeepsRunning:
		note := fmt.Sprintf("generation %d was set to boot but isn't running, so the rollback keeps the running system", r.present)
		if goal.Boots() {
			return []string{note + " and makes it the boot default again"}
		}
		return []string{note + "; only the goals switch and boot change the boot default"}
	case verdict.Repairs:
		return []string{"the last deploy failed while the host kept running " + target + ", so the rollback restores that generation"}
	case verdict.Finishes:
		return []string{"an earlier rollback to " + target + " did not finish, so this one has the same target"}
	case verdict.ByNumber:
		notes = append(notes, r.owner+" has no record of what ran before, so "+target+" was chosen by its number")
	case verdict.RanEarlier:
		notes = append(notes, "the generation that ran before has been deleted, so the rollback takes the one before it, "+target)
	}
	var skipped []string
	for _, g := range slices.Backward(r.generations) {
		if fate := r.history.Fates[g.System]; fate != "" && g.Number > r.to.Generation && g.Number < r.present && len(skipped) < mostCandidates {
			skipped = append(skipped, fmt.Sprintf("generation %d, which %s", g.Number, fate.Predicate()))
		}
	}
	if len(skipped) > 0 {
		notes = append(notes, "the rollback skips "+strings.Join(skipped, "; "))
	}
	return notes
}

func generationName(number int) string {
	if number == 0 {
		return "the running system"
	}
	return fmt.Sprintf("generation %d", number)
}

// purpose says whether the host records the run as a rollback, or as an ordinary deploy.
func (r rollbackChoice) purpose() host.ChangePurpose {
	if r.history.GoesForward(r.to, r.present) {
		return ""
	}
	return host.ForRollback
}

// SystemChange is what the host records of the deploy with this id, when it activates the system or makes it the default.
func (p *Plan) SystemChange(id string) host.Change {
	c := host.Change{Deploy: id, System: p.ToBoot(), Before: verdict.SystemSnapshot(p.Host)}
	if p.Rollback != nil {
		c.Purpose = p.rollback().purpose()
	}
	return c
}

// ProfileChange is the same for another profile, which is in the state before.
func (p *Plan) ProfileChange(id string, t Target, before host.Profile) host.Change {
	c := host.Change{Deploy: id, System: t.Wanted, Before: verdict.ProfileSnapshot(before)}
	switch {
	case p.Rollback != nil && t.Wanted == p.Target(t.Name).Wanted:
		c.Purpose = p.rollback().purpose()
	case t.Chosen > 0: // a failure sends it back
		c.Purpose = host.ForRollback
	}
	return c
}
