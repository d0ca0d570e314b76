package verdict

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Action is a change that a deploy makes on a host.
type Action string

const (
	ActCopy      Action = "copy"
	ActSecrets   Action = "secrets"
	ActActivate  Action = "activate"
	ActProfiles  Action = "profiles"
	ActSteps     Action = "steps"
	ActBootEntry Action = "boot-entry"
	ActReboot    Action = "reboot"
)

// Kind names a way in which a host can differ from what is wanted.
type Kind int

// All of them, the ones that matter most first.
const (
	RunsNone Kind = iota
	RunsAnother
	SwitchUnfinished
	ActivationUnproven
	BootActivationFailed
	SecretsUndecrypted
	SwitchUnderWay
	StepsOpen
	StepsUndone
	SecretsDiffer
	SecretsOpen
	BootsAnother
	BootUnmounted
	LoaderFailed
	EntryUnreadable
	Incomplete
	Forced
)

// kinds has of each kind what a deploy does about it, and whether it is drift: a host that has
// it is not as wanted. It is not where nobody can tell, nor where only the store is concerned.
var kinds = map[Kind]struct {
	action Action
	drift  bool
	text   string
}{
	RunsNone:             {ActActivate, true, "has no /run/current-system"},
	RunsAnother:          {ActActivate, true, "runs another system"},
	SwitchUnfinished:     {ActActivate, true, "a switch was not finished"},
	ActivationUnproven:   {ActActivate, true, "the last deploy has not succeeded"},
	BootActivationFailed: {ActActivate, true, "the activation failed at boot"},
	SecretsUndecrypted:   {ActActivate, true, "lacks secrets of sops-nix or agenix"},
	SwitchUnderWay:       {ActActivate, true, "a switch is under way"},
	StepsOpen:            {ActSteps, true, "an earlier deploy left steps unfinished"},
	StepsUndone:          {ActSteps, true, "the guard has undone an earlier deploy's steps"},
	SecretsDiffer:        {ActSecrets, true, "its secrets are out of date"},
	SecretsOpen:          {ActSecrets, true, "a deploy failed after placing secrets, so units may still use the old ones"},
	BootsAnother:         {ActBootEntry, true, "boots another system"},
	BootUnmounted:        {ActBootEntry, true, "its boot partition is not mounted"},
	LoaderFailed:         {ActBootEntry, true, "the last boot loader update failed"},
	EntryUnreadable:      {ActBootEntry, false, "the boot entry can't be read"},
	Incomplete:           {ActCopy, false, "the host's store does not have the whole system"},
	Forced:               {ActActivate, false, "--force was given"},
}

// Difference is one way in which a host differs from what is wanted.
type Difference struct {
	Kind Kind
	// Detail is what was seen; empty where the kind says it all.
	Detail string
}

// Action is what a deploy does about it.
func (d Difference) Action() Action { return kinds[d.Kind].action }

// String says it in words that follow "the host" or stand alone.
func (d Difference) String() string {
	if d.Detail == "" {
		return kinds[d.Kind].text
	}
	return kinds[d.Kind].text + " (" + d.Detail + ")"
}

// Differences compares a host with one that boots the wanted system and runs toRun, which is that system or
// one of its specialisations. It is the only place that does:
// a plan, a deploy and a status must not disagree about a host.
func Differences(toRun, wanted string, h host.Host) []Difference {
	var all []Difference
	add := func(differs bool, kind Kind, detail string) {
		if differs {
			all = append(all, Difference{kind, detail})
		}
	}
	add(h.Running == "" && !h.NoSystem, RunsNone, "")
	add(h.Running != "" && h.Running != toRun, RunsAnother, "")
	add(len(h.Lists) > 0, SwitchUnfinished, strings.Join(h.Lists, ", "))
	if Unproven(h) {
		detail := ""
		if all := h.Unproven.Systems; len(all) > 0 && all[len(all)-1] != h.Running {
			detail = all[len(all)-1]
		}
		add(true, ActivationUnproven, detail)
	}
	add(len(h.BootLog.Snippets) > 0, BootActivationFailed, strings.Join(h.BootLog.Snippets, ", "))
	add(len(h.SecretFacts.Undecrypted) > 0, SecretsUndecrypted, strings.Join(h.SecretFacts.Undecrypted, ", "))
	add(UnderWay(h), SwitchUnderWay, "")
	unfinished, undone := h.UnfinishedSteps(), h.UndoneSteps()
	add(len(unfinished) > 0, StepsOpen, strings.Join(StepNames(unfinished), ", "))
	add(len(undone) > 0, StepsUndone, strings.Join(StepNames(undone), ", "))
	secrets := secretsByState(h)
	add(secrets != "", SecretsDiffer, secrets)
	add(h.SecretsOpen, SecretsOpen, "")
	boots, proven := h.Boots(wanted)
	add(!boots && proven, BootsAnother, "")
	add(h.UnmountedBoot != "", BootUnmounted, h.UnmountedBoot)
	// A loader that is being installed right now has not failed.
	add(!boots && !proven && h.UnmountedBoot == "" && h.ActiveRun("boot", h.UnmadeEntry) == nil, LoaderFailed, "")
	add(boots && !proven, EntryUnreadable, "")
	add(!h.Valid, Incomplete, "")
	return all
}

// Need reports whether a deploy has to do this about the differences.
func Need(action Action, all []Difference) bool {
	return slices.ContainsFunc(all, func(d Difference) bool { return kinds[d.Kind].action == action })
}

// Drift leaves only the differences that make a host one that is not as wanted.
func Drift(all []Difference) []Difference {
	return lists.Filter(all, func(d Difference) bool { return kinds[d.Kind].drift })
}

// UnderWay reports whether somebody changes the host right now, or waits for a login to decide
// whether to.
func UnderWay(h host.Host) bool {
	return h.LockHolder != "" || slices.ContainsFunc(h.Runs, func(r host.Run) bool { return r.State == "running" || r.State == "waiting" })
}

// Unproven reports whether an activation was begun on the host that has not ended well. It no
// longer counts once the host has rolled it back cleanly, or once somebody has brought the host to a third system, which
// it runs and boots.
func Unproven(h host.Host) bool {
	if h.Unproven == nil || rolledBackCleanly(h) {
		return false
	}
	boots, proven := h.Boots(h.BaseOf(h.Running))
	third := !slices.Contains(h.Unproven.Systems, h.Running) && h.Running != h.Unproven.Before
	return !(third && boots && proven)
}

// rolledBackCleanly reports whether the host's rollback timer has undone the last activation, and left the host as it was
// before all those that did not end well.
func rolledBackCleanly(h host.Host) bool {
	note, back := h.Unproven, h.LastRollback()
	if back == nil || (back.ExitStatus != "0" && back.ExitStatus != "4") {
		return false
	}
	asBefore := h.Running == note.Before && !slices.Contains(note.Systems, h.Running) && len(h.Lists) == 0
	sameActivation := len(note.Systems) > 0 && slices.ContainsFunc(h.Runs, func(r host.Run) bool {
		return r.ID == back.ID && r.Name == host.Activating && r.System == note.Systems[len(note.Systems)-1]
	})
	newlyFailed := failedSinceActivation(h)
	// Exit code 4 means that a unit failed, which only an older failure excuses.
	explained := back.ExitStatus == "0" || len(h.FailedUnits) > 0
	return asBefore && sameActivation && h.UnitsUnread == "" && len(newlyFailed) == 0 && explained
}

// StepNames are those of some unfinished steps.
func StepNames(open []host.OpenStep) []string {
	return lists.Map(open, func(step host.OpenStep) string { return step.Name })
}
