package probe

import "github.com/deploy-ssh/deploy-ssh/internal/util/shell"

// Extra is a program that follows the observation of a host, and adds facts to the same answer.
type Extra = shell.Program

// WithBootLayout adds the host's boot partitions; see package bootmenu.
func WithBootLayout() Extra { return Scripts.Program("askboot.sh", shell.Vars{"always": true}) }

// WithBootLayoutIfDue adds them unless the host already boots the wanted system.
func WithBootLayoutIfDue() Extra { return Scripts.Program("askboot.sh", shell.Vars{"always": false}) }

// WithTrial adds whether the host can boot the wanted system on trial. The observation sets in_profile.
func WithTrial() Extra { return Scripts.Program("asktrial.sh", shell.Vars{"in_profile": ""}) }

// WithUnitChanges adds what has happened to the units since an activation that has not ended well.
func WithUnitChanges() Extra { return Scripts.Program("unitchanges.sh", nil) }

// WithMissingSecrets adds which of the node's secrets the host lacks, if their paths precede the script.
func WithMissingSecrets() Extra { return Scripts.Program("askmissing.sh", nil) }

// WithStoppedServices adds the wanted services that don't run, also on a host that isn't up to date.
func WithStoppedServices(toplevel string) Extra {
	return Scripts.Program("askhost.sh", shell.Vars{"toplevel": toplevel, "names_stopped": "yes"})
}

// WithContainers adds the list of Docker's and podman's containers.
func WithContainers() Extra { return Scripts.Program("askengines.sh", nil) }

// WithTimer adds when the host rolls back, if it waits for a test login.
func WithTimer() Extra { return Scripts.Program("asktimer.sh", nil) }
