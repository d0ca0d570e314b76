package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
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
	// profile is empty for the NixOS system.
	profile string
	// obstacle keeps rollback --run from earlier, which is what the host had before that run.
	obstacle verdict.UndoObstacle
	earlier  verdict.Destination
	// origins are by base system.
	origins map[string]host.Origin
	// joins says that another rollback runs at the same time.
	joins bool
}

func (p *Plan) systemRollback(h host.Host) rollbackChoice {
	r := rollbackChoice{owner: "the host", history: verdict.SystemHistory(h), generations: h.Generations, present: h.Generation}
	r.origins = map[string]host.Origin{}
	for _, o := range slices.Backward(h.Origins) {
		r.origins[h.BaseOf(o.System)] = o
	}
	return p.choose(r)
}

func (p *Plan) profileRollback(has host.Profile) rollbackChoice {
	return p.choose(rollbackChoice{
		owner: "the profile " + has.Name, profile: has.Name,
		history: verdict.ProfileHistory(has), generations: has.Generations, present: has.Generation,
		origins: map[string]host.Origin{verdict.ProfileSnapshot(has).Running: {Deployed: has.Deployed}},
	})
}

// choose fills in the target.
func (p *Plan) choose(r rollbackChoice) rollbackChoice {
	other, theirs, rolledBack := r.history.LastRollback()
	r.joins = rolledBack && p.overlaps(other, r.profile, r.origins[r.history.Present().Running].RolledBack)
	switch {
	case p.UndoesRun() && p.Rollback.Undo[p.Node.Name].Parts == nil && r.history.FirstOf(p.reported(r.part()).ID) == nil:
		r.to = r.history.Stay()
	case p.UndoesRun():
		r.earlier, r.obstacle = r.history.Undo(p.reported(r.part()))
		if r.obstacle == 0 {
			r.to = r.earlier
		}
	case p.Generation() > 0 && (r.profile == "" || !p.ChoosesParts()): // a retry knows only the system's target
		r.to = r.history.To(p.Generation())
	case r.joins:
		r.to = theirs
	case p.action(r) != lastchange.Undo:
		r.to = r.history.Stay()
	default:
		r.to = r.history.To(0)
	}
	return r
}

// part is the name that the system or profile has in a selection.
func (r rollbackChoice) part() string { return cmp.Or(r.profile, nodemap.SystemProfile) }

// rollsBackSystem reports whether the job is a rollback that includes the node's NixOS system.
func (j *Job) rollsBackSystem() bool { return j.Rollback != nil && !j.Node.NoSystem }

// rollbacks are those of the system and of each profile. The rollback of a named node takes only one.
func (p *Plan) rollbacks() (all []rollbackChoice) {
	if !p.Node.NoSystem {
		all = append(all, p.systemRollback(p.Host))
	}
	for _, name := range p.ProfileNames() {
		all = append(all, p.profileRollback(p.Host.ProfileNamed(name)))
	}
	return all
}

// rollback is the one that the plan is mainly about: the first that has no target, or else the first that goes anywhere.
func (p *Plan) rollback() rollbackChoice {
	all := p.rollbacks()
	due := slices.DeleteFunc(slices.Clone(all), rollbackChoice.staysOut)
	if len(due) > 0 {
		all = due
	}
	if len(all) == 0 {
		return rollbackChoice{}
	}
	lacksTarget := slices.IndexFunc(all, func(r rollbackChoice) bool { return r.to.System == "" })
	return all[max(0, lacksTarget)]
}

// TargetToProbe returns the target of a rollback if a probe at this time has examined another system, and so must be repeated.
func (p *Plan) TargetToProbe(h host.Host, at time.Time) string {
	if !p.rollsBackSystem() {
		return ""
	}
	next := *p
	next.Host, next.At, next.First = h, at, cmp.Or(p.First, &h)
	if target := next.systemRollback(h).to.System; target != h.Chosen {
		return target
	}
	return ""
}

// missingGeneration refuses the rollback of a system that has nowhere to go.
func (p *Plan) missingGeneration() *verdict.Decision {
	if !p.rollsBackSystem() {
		return nil
	}
	r := p.systemRollback(p.Host)
	_, err := storepath.Parse(r.to.System)
	switch name := destinationName(r.to, r.history.Present().Running); {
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
	if r.obstacle != 0 {
		return refuses(r.describeObstacle(), cause.NotUndone)
	}
	if asked > 0 {
		return refuses(fmt.Sprintf("%s has no generation %d (deploy-ssh generations lists them)", r.owner, asked), cause.NoGeneration)
	}
	if r.history.Ambiguous {
		return refuses(fmt.Sprintf("the host runs an older generation than its default, %d, and deploy-ssh can't tell which of the two you want to keep", r.present), cause.NoGeneration)
	}
	if name := r.history.OtherProfile; name != "" {
		return refuses(fmt.Sprintf("the host's earlier systems are in the profile %q, and its own generations may be much older; "+
			"roll back with the tool that manages that profile, or choose a generation with --to", name), cause.NoGeneration)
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
	r := p.rollback()
	if r.obstacle != 0 {
		return r.alternative()
	}
	if r.to.System == "" {
		for _, g := range r.candidates() {
			numbers = append(numbers, g.Number)
		}
	}
	return numbers
}

// notes explain a target that is not simply the generation before the present one.
func (r rollbackChoice) notes(goal Goal) (notes []string) {
	target := destinationName(r.to, r.history.Present().Running)
	switch r.to.Rule {
	case verdict.Named:
		if fate := r.history.Fates[r.to.System]; fate != "" {
			return []string{"warning: " + target + " " + fate.Predicate()}
		}
		return nil
	case verdict.BeforeRun, verdict.Untouched:
		return nil
	case verdict.InOtherProfile:
		return []string{"the system that ran before is from another profile, such as comin's, so it has no generation yet"}
	case verdict.Restored:
		return []string{r.owner + " has already returned from its last deploy to " + target + ", so it stays there; another rollback goes further back"}
	case verdict.Joins:
		return []string{"another rollback to " + target + " ran at the same time, so this one goes no further"}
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

// rollbackNotes explain the target of a rollback. For a deploy, they warn of what an earlier rollback has left.
func (p *Plan) rollbackNotes() (notes []string) {
	switch {
	case p.Rollback == nil:
		return p.rejectedNotes()
	case p.UndoesRun():
		notes = p.undoNotes()
	case p.Secrets.Restores && p.AsWanted != "":
		notes = []string{"the last deploy changed only secrets, so the rollback keeps the system"}
	default:
		notes = p.rollback().notes(p.Goal)
	}
	notes = append(notes, p.unreadProfileNotes()...)
	if p.Goal == GoalDryActivate {
		notes = append(notes, "the target is "+p.DescribeTarget())
	}
	return notes
}

// unreadProfileNotes name the profiles that a rollback leaves alone without knowing whether they have the last change.
func (p *Plan) unreadProfileNotes() (notes []string) {
	for _, has := range p.Host.Profiles {
		if has.Unread != "" {
			notes = append(notes, "warning: the profile "+has.Name+" stays as it is, because it could not be read; deploy-ssh status says why")
		}
	}
	return notes
}

// rejectedNotes say which of the systems and packages that a deploy brings have been rolled back from on this host.
func (p *Plan) rejectedNotes() (notes []string) {
	h := p.Host
	inPlace := h.BaseOf(h.Running) == p.ToBoot() && h.Profile == p.ToBoot()
	// Releases that kept no history have noted their rollbacks in the deploy records.
	left := slices.ContainsFunc(h.Origins, func(o host.Origin) bool {
		return o.RolledBack != nil && slices.Contains(o.RolledBack.Left, p.ToBoot()) && h.BaseOf(o.System) != p.ToBoot()
	})
	switch fate := verdict.Rejected(h.Changes, p.ToBoot()); {
	case !p.SystemDue || inPlace:
	case left || fate == verdict.FateRolledBack:
		notes = append(notes, "this deploy brings back a system that was rolled back on this host")
	case fate == verdict.FateFailed && h.BaseOf(h.Running) != p.ToBoot():
		notes = append(notes, "this deploy brings back a system that failed on this host before")
	}
	for _, t := range p.DueProfiles() {
		if has := h.ProfileNamed(t.Name); t.Wanted != "" && !has.Has(t.Wanted) && verdict.Rejected(has.Changes, t.Wanted) != "" {
			notes = append(notes, "this deploy brings back a generation of the profile "+t.Name+" that was rolled back")
		}
	}
	return notes
}

// DescribeTarget names the generations that a rollback goes to.
func (p *Plan) DescribeTarget() string {
	var all []string
	if to := p.Destination; to.System != "" {
		all = append(all, destinationName(to, p.Host.BaseOf(p.Host.Running))+" ("+report.SystemName(to.System)+")")
	}
	for _, t := range p.Targets {
		all = append(all, generationName(t.Chosen)+" of the profile "+t.Name)
	}
	return strings.Join(all, ", ")
}

// RetryTarget is the generation that a retry of this rollback goes to; 0 lets the retry choose again.
func (p *Plan) RetryTarget() int {
	switch {
	case p.End != nil && p.End.Cause.Kind == cause.Rotated:
		return 0
	case p.Destination.Generation > 0 || len(p.Targets) == 0 || p.ChoosesParts():
		return p.Destination.Generation
	}
	return p.Targets[0].Chosen
}

// KeepsRestored reports whether the plan is that of a rollback which has found the last deploy undone already.
func (p *Plan) KeepsRestored() bool {
	return p.Rollback != nil && p.rollback().to.Rule == verdict.Restored
}

func destinationName(to verdict.Destination, running string) string {
	if to.Generation == 0 && to.System != running {
		return "the previous system"
	}
	return generationName(to.Generation)
}

func generationName(number int) string {
	if number == 0 {
		return "the running system"
	}
	return fmt.Sprintf("generation %d", number)
}

// purpose says whether the host records the run as a rollback, or as an ordinary deploy.
func (r rollbackChoice) purpose() host.ChangePurpose {
	if r.to.Rule == verdict.Named && r.history.GoesForward(r.to, r.present) {
		return ""
	}
	return host.ForRollback
}

// SystemChange is what the host records of the deploy with this id, when it activates the system or makes it the default.
func (p *Plan) SystemChange(id string) host.Change {
	c := host.Change{Deploy: id, System: p.ToBoot(), Before: verdict.SystemSnapshot(p.Host), Run: p.RunRecord, Specialisation: p.Host.Specialisation}
	c.Watch = p.unfinishedWatch(nodemap.SystemProfile)
	if p.Rollback != nil {
		c.Purpose, c.Started, c.Probed = p.systemRollback(p.Host).purpose(), p.Rollback.Started.UTC(), p.At.UTC()
		c.By = p.deployer()
	}
	return c
}

// deployer is who runs the job; empty if nobody has said so.
func (j *Job) deployer() host.Deployer {
	if j.Source == nil {
		return host.Deployer{}
	}
	return j.Source.Deployer
}

// ProfileChange is the same for another profile, which is in the state before.
func (p *Plan) ProfileChange(id string, t Target, before host.Profile) host.Change {
	c := host.Change{Deploy: id, System: t.Wanted, Before: verdict.ProfileSnapshot(before), Run: p.RunRecord, Watch: p.unfinishedWatch(t.Name)}
	switch {
	case p.Rollback != nil && t.Wanted == p.Target(t.Name).Wanted:
		c.Purpose, c.Started, c.Probed = p.profileRollback(p.Host.ProfileNamed(t.Name)).purpose(), p.Rollback.Started.UTC(), p.At.UTC()
		c.By = p.deployer()
	case t.Chosen > 0: // a failure sends it back
		c.Purpose = host.ForRollback
	}
	return c
}
