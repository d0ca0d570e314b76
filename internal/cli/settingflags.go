package cli

import (
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// settingFlag declares a flag that overrides a field of a node's deploy settings.
type settingFlag struct {
	name, short string
	// value parses the flag and sets the field. bare is its argument if the user writes none.
	value pflag.Value
	bare  string
	// group is the title under which help lists the flag.
	group string
	// fixedByPlan says that a saved plan decides the setting, so apply --plan refuses the flag.
	fixedByPlan bool
	usage       usages
}

// usages says which verbs take a flag, and what their help says about it. check and explain take those of apply.
type usages map[verbSet]string

type verbSet int

const (
	forApply verbSet = 1 << iota
	// forSwitching means apply and rollback.
	forSwitching
	forPlan
	forStatus
	forSecrets
	forGC
)

// settingFlags lists the flags that set the fields of d. A field stays nil unless its flag is given.
func settingFlags(d *nodemap.Deploy) []settingFlag {
	substitute, noSubstitute := substituteField(&d.Substitute)
	specialisation, noSpecialisation := specialisationField(&d.Specialisation)
	return []settingFlag{
		{name: "build-host", value: buildHost{d}, group: buildFlags, fixedByPlan: true, usage: usages{
			forApply | forPlan: "build on `[USER@]HOST`, which may be a node's name, and copy the closures from there; localhost or '' builds on this machine",
			forStatus:          "with --remote-eval, evaluate on `[USER@]HOST`",
		}},
		{name: "build-hosts", value: buildHosts{d}, group: buildFlags, fixedByPlan: true, usage: usages{
			forApply | forPlan: "share the builds among the `HOSTS` in this comma-separated list, by platform and capacity; if one fails, the others take over",
			forStatus:          "with --remote-eval, evaluate on the `HOSTS` in this comma-separated list",
		}},
		{name: "build-on-target", value: boolField(&d.BuildOnTarget), group: buildFlags, fixedByPlan: true, usage: usages{
			forApply:  "build each system on its own host",
			forPlan:   "plan for apply --build-on-target",
			forStatus: "with --remote-eval, evaluate each system on its own host",
		}},
		{name: "remote-eval", value: boolField(&d.RemoteEval), group: buildFlags, fixedByPlan: true, usage: usages{
			forApply | forPlan | forStatus: "evaluate each system on the machine that builds it; this copies the whole flake to that machine's store, where all its users can read it",
		}},
		{name: "no-substitute", value: noSubstitute, group: copyingFlags, usage: usages{
			forApply: "upload every missing path from this machine, and don't use the hosts' substituters",
			forPlan:  "don't count on the hosts' substituters, for apply --no-substitute",
		}},
		{name: "substitute-on-destination", value: substitute, group: copyingFlags, usage: usages{
			forApply: "let hosts download paths from their own substituters",
		}},
		{name: "delta", value: choiceField(&d.Delta), group: copyingFlags, usage: usages{
			forApply: "send binary patches against paths that the host already has; `WHEN` is auto (on slow links; the default), always or never",
			forPlan:  "estimate what patches save, for apply --delta; `WHEN` is auto (for large copies; the default), always or never",
		}},
		{name: "confirm-timeout", value: durationField(&d.Confirm, nodemap.DefaultConfirm), group: activationFlags, usage: usages{
			forSwitching: "roll back automatically if no new SSH login succeeds this long after the activation; 0 turns it off",
			forSecrets:   "with 0, keep the new secrets even if no SSH login succeeds after their units have restarted",
		}},
		{name: "auto-rollback", value: autoRollback{d}, group: activationFlags, usage: usages{
			forApply:   "roll a host back to its old system and secrets if the activation or a unit fails; with =unless-upgraded, not after upgrading a service that keeps data",
			forPlan:    "show which hosts apply --auto-rollback would roll back to their old system or secrets after a failure",
			forSecrets: "restore a host's old secrets if units fail with the new ones",
		}},
		{name: "reboot", value: choiceField(&d.Reboot), group: activationFlags, bare: string(nodemap.RebootAlways), usage: usages{
			forSwitching: "reboot into the new system and wait for the host; `WHEN` is always, needed (for example for a new kernel) or never",
			forPlan:      "show which hosts apply --reboot would reboot, and why; `WHEN` is always, needed or never",
		}},
		{name: "trial-boot", value: choiceField(&d.TrialBoot), group: activationFlags, bare: string(nodemap.TrialAuto), usage: usages{
			forSwitching: "when rebooting, boot the new system once, and make it the default only after logging in and checking it; if that fails, the host reboots into its old system. " +
				"`MODE` is auto, required (refuse hosts that can't be protected) or never",
			forPlan: "show what apply --trial-boot would do; `MODE` is auto, required or never",
		}},
		{name: "backup-extension", value: backupExtension{d}, group: activationFlags, short: "b", usage: usages{
			forSwitching: "let home-manager rename files that are in its way to FILE.`EXTENSION` (as in home-manager switch -b)",
		}},
		{name: "refuse-dangers", value: boolField(&d.RefuseDangers), group: activationFlags, usage: usages{
			forApply | forPlan: "also refuse a system that could not be checked for dangers; with =false, only warn about the dangers that are found",
		}},
		{name: "accept-danger", value: dangersField(&d.AcceptDangers), group: activationFlags, usage: usages{
			forSwitching | forPlan: "go ahead despite the danger `NAME:SUBJECT` that a refusal shows, such as state-directory:/var/lib/shop; NAME alone accepts all dangers of that name; may be repeated",
		}},
		{name: "overwrite", value: boolField(&d.Overwrite), group: activationFlags, usage: usages{ // #nosec G101 -- help texts
			forSecrets: "replace or remove secrets even if this undoes someone else's change",
			forApply:   "deploy even if this undoes someone else's deploy or rollback",
			forPlan:    "plan to deploy even if that undoes somebody else's deploy or rollback",
		}},
		{name: "specialisation", value: specialisation, group: generationFlags, fixedByPlan: true, usage: usages{
			forSwitching | forPlan | forStatus: "activate the specialisation `NAME`; the base system stays the boot default (default: the one that each host runs now)",
		}},
		{name: "no-specialisation", value: noSpecialisation, group: generationFlags, fixedByPlan: true, usage: usages{
			forSwitching | forPlan | forStatus: "activate the base system, even on hosts that run a specialisation now",
		}},
		{name: "keep-generations", value: countField(&d.Keep), group: generationFlags, fixedByPlan: true, usage: usages{
			forApply | forPlan: "after a successful deploy, delete all but the newest `N` generations (this doesn't collect garbage); 0 keeps all",
			forGC:              "delete all but the newest `N` generations; 0 keeps all",
		}},
		{name: "keep-days", value: countField(&d.KeepDays), group: generationFlags, fixedByPlan: true, usage: usages{
			forApply | forPlan: "with --keep-generations, also keep the generations of the last `N` days",
			forGC:              "keep the generations of the last `N` days",
		}},
		{name: "switch-timeout", value: durationField(&d.SwitchTimeout, 0), group: limitFlags, usage: usages{
			forSwitching: "time limit for the activation, and for steps that wait for another deploy's activation; 0, the default, means no limit, or " + job.ContainerSwitchLimit.String() + " in a container",
		}},
		{name: "settle-time", value: durationField(&d.Settle, nodemap.DefaultSettle), group: limitFlags, usage: usages{
			forSwitching: "how long a newly started service must stay up to count as working, if it doesn't notify systemd itself",
			forSecrets:   "how long a restarted service must stay up to count as working, if it doesn't notify systemd",
		}},
	}
}

// addSettings adds the [settingFlags] that a verb takes.
func (f *mapFlags) addSettings(verb verbSet) {
	for _, s := range settingFlags(&f.job.Deploy) {
		for verbs, usage := range s.usage {
			if verbs&verb != 0 {
				s.addTo(f.set, usage)
			}
		}
	}
}

func (s settingFlag) addTo(flags *pflag.FlagSet, usage string) {
	flag := flags.VarPF(s.value, s.name, s.short, usage)
	flag.NoOptDefVal = s.bare
	if s.value.Type() == "bool" {
		flag.NoOptDefVal = "true"
	}
	if flag.DefValue == "0s" {
		flag.DefValue = "" // help shows no default
	}
}

// settingNames returns the names of the [settingFlags] that match.
func settingNames(matches func(settingFlag) bool) []string {
	matching := lists.Filter(settingFlags(new(nodemap.Deploy)), matches)
	return lists.Map(matching, func(s settingFlag) string { return s.name })
}
