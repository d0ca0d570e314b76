package cli

import (
	"slices"

	"github.com/spf13/cobra"
)

// verb declares a command. Its usage, flags and work are in the file of its name.
type verb struct {
	name    string
	command func(Process) *cobra.Command
	// group is the heading under which help lists it.
	group  string
	traits trait
	// guesses has the answers to words that people try instead of this verb.
	guesses map[string]string
}

// trait is something that code outside a verb's file needs to know about it.
type trait int

const (
	// contactsHosts says that the exit code depends on hosts, so the full help lists the codes and variables.
	contactsHosts trait = 1 << iota
	// inspectsMap says that the verb only inspects the map, so that a misread argument can't reach a host.
	inspectsMap
	// allowsUntrusted says that the verb accepts --untrusted.
	allowsUntrusted
	// takesOperands says that its nodes may be followed by other arguments, such as facts; see operands.go.
	takesOperands
)

const (
	deployGroup = "Deploy:"
	hostsGroup  = "Inspect hosts:"
	mapGroup    = "Inspect the configuration:"
)

// verbs lists all commands. To add one, write its file and add a row.
func verbs() []verb {
	const listsNodes = "deploy-ssh list shows the nodes"
	const describes = "try deploy-ssh status NODE for its host, or deploy-ssh explain NODE for its settings"
	const systemctl = "for a unit, use:\n  deploy-ssh exec NODE --root -- systemctl "
	const unlocks = "the lock of a deploy that has died expires by itself" +
		"\n  to stop a running one and roll back:  deploy-ssh rollback NODE --force-unlock" +
		"\n  to see who holds the lock:  deploy-ssh status NODE"
	return []verb{
		{"apply", newApply, deployGroup, contactsHosts, map[string]string{
			"reboot": "this deploys the flake's current system, and reboots into it:" +
				"\n  deploy-ssh apply NODE --reboot --force",
		}},
		{"switch", newSwitch, deployGroup, contactsHosts, nil},
		{"boot", newBoot, deployGroup, contactsHosts, nil},
		{"build", newBuild, deployGroup, 0, nil},
		{"plan", newPlan, deployGroup, contactsHosts | allowsUntrusted, nil},
		{"rollback", newRollback, deployGroup, contactsHosts, map[string]string{
			"undo": "try deploy-ssh rollback NODE", "revert": "try deploy-ssh rollback NODE",
			"unlock": unlocks, "force-unlock": unlocks,
		}},
		{"freeze", newFreeze, deployGroup, contactsHosts, map[string]string{"unfreeze": "try deploy-ssh freeze --lift NODE"}},
		{"secrets", newSecrets, deployGroup, 0, map[string]string{"keys": "try deploy-ssh secrets"}},
		{"gc", newGC, deployGroup, contactsHosts, map[string]string{"clean": "try deploy-ssh gc NODE", "prune": "try deploy-ssh gc NODE"}},

		{"status", newStatus, hostsGroup, contactsHosts | allowsUntrusted, map[string]string{
			"info": describes, "describe": describes, "health": "try deploy-ssh status NODE",
		}},
		{"generations", newGenerations, hostsGroup, contactsHosts | allowsUntrusted, map[string]string{"gens": "try deploy-ssh generations"}},
		{"diff", newDiff, hostsGroup, contactsHosts | allowsUntrusted, nil},
		{"logs", newLogs, hostsGroup, contactsHosts | takesOperands, map[string]string{
			"log": "try deploy-ssh logs NODE, or for past runs deploy-ssh history", "journal": "try deploy-ssh logs NODE",
		}},
		{"facts", newFacts, hostsGroup, contactsHosts | allowsUntrusted | takesOperands, nil},
		{"ssh", newSSH, hostsGroup, 0, map[string]string{"shell": "try deploy-ssh ssh NODE"}},
		{"exec", newExec, hostsGroup, contactsHosts, map[string]string{
			"restart": systemctl + "restart UNIT", "reload": systemctl + "reload UNIT",
			"start": systemctl + "start UNIT", "stop": systemctl + "stop UNIT",
		}},
		{"history", newHistory, hostsGroup, contactsHosts | allowsUntrusted, nil},
		{"report", newReport, hostsGroup, allowsUntrusted, nil},

		{"list", newList, mapGroup, inspectsMap | allowsUntrusted, map[string]string{
			"nodes": listsNodes, "hosts": listsNodes, "ls": listsNodes,
			"init": "try nix flake init -t SOURCE, where SOURCE is a checkout or the git URL of deploy-ssh",
		}},
		{"check", newCheck, mapGroup, inspectsMap | allowsUntrusted, nil},
		{"explain", newExplain, mapGroup, inspectsMap | allowsUntrusted, nil},
		{"hostkeys", newHostKeys, mapGroup, inspectsMap | allowsUntrusted, nil},

		{"schema", newSchema, "", allowsUntrusted, nil},
		{"version", newVersion, "", allowsUntrusted, nil},
		{"completion", func(p Process) *cobra.Command { return newCompletion(p.direct()) }, "", allowsUntrusted, nil},
	}
}

// addVerbs adds the [verbs] to the program.
func addVerbs(root *cobra.Command, p Process) {
	for _, v := range verbs() {
		if v.group != "" && !root.ContainsGroup(v.group) {
			root.AddGroup(&cobra.Group{ID: v.group, Title: v.group})
		}
		cmd := v.command(p)
		cmd.GroupID = v.group
		root.AddCommand(cmd)
	}
}

// has reports whether a command has a trait. The program without a verb is apply, and a subcommand has the traits of its verb.
func has(cmd *cobra.Command, t trait) bool {
	name := "apply"
	for ; cmd.HasParent(); cmd = cmd.Parent() {
		name = cmd.Name()
	}
	all := verbs()
	i := slices.IndexFunc(all, func(v verb) bool { return v.name == name })
	if i < 0 { // cobra's own commands, for help and completion
		return allowsUntrusted&t != 0
	}
	return all[i].traits&t != 0
}

// ContactsHosts reports whether a command contacts hosts, so that its exit code depends on them.
func ContactsHosts(cmd *cobra.Command) bool { return has(cmd, contactsHosts) }

// answerToGuess says what to use instead of a word that is no verb; empty if nobody is known to try that word.
func answerToGuess(word string) string {
	for _, v := range verbs() {
		if answer := v.guesses[word]; answer != "" {
			return answer
		}
	}
	return ""
}
