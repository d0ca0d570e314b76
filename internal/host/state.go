package host

import (
	"fmt"
	"strconv"

	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// StateVersion is the version of all that deploy-ssh leaves on a host. It grows when an older program would misread
// that state. A host without a note of the version has version 1.
const StateVersion = 1

// Kept is something that deploy-ssh leaves on a host. A * in its path stands for any text.
type Kept struct{ Path, Meaning string }

// KeptOnHosts lists the state on a host. Nothing is installed there, and a reboot clears /run.
var KeptOnHosts = []Kept{
	{"/nix/var/deploy-ssh-version", "the format version of these files; a deploy-ssh that finds a newer one changes nothing"},
	{"/nix/var/deploy-ssh-origins", "a deploy record for each system: who deployed it, when, from which revision and as which node"},
	{"/nix/var/deploy-ssh-secrets-origin", "the secrets' names, digests of their encrypted files, and who last changed them"},
	{"/nix/var/deploy-ssh-history", "the last activations, boot entries, trial boots and rollbacks, with their runs and failures, from which `rollback` works out what ran before"},
	{"/nix/var/deploy-ssh-hold", "the deploy that holds the lock, or that held it last"},
	{"/nix/var/deploy-ssh-freeze", "who has frozen the host, when and why, until `freeze --lift`"},
	{"/nix/var/deploy-ssh-freeze-history", "the last freezes, and who lifted them"},
	{"/nix/var/deploy-ssh", "unfinished steps, the units that had failed before them, and the files that they replaced; removed when the steps are done or undone"},
	{"/nix/var/deploy-ssh-moves", "a receipt for each copy that `moveData` or `postgresUpgrade` has made: its folders and systems, and where earlier copies with writes are"},
	{"/nix/var/deploy-ssh-reboot", "the units that were failed or down before a reboot, until a deploy has seen how it ended"},
	{"/nix/var/deploy-ssh-rescue", "what the guard saw, undid and restarted when a deploy had cut the host off, until the next activation or good deploy"},
	{"/nix/var/deploy-ssh-guests", "the containers and guests that a deploy has left down, until a deploy finds them running or removed, accepts their loss, or changes the system"},
	{"/nix/var/deploy-ssh-guests-before.*", "the containers and guests that ran before a switch or restarts, until a deploy has seen which of them came back"},
	{"/nix/var/deploy-ssh-trial", "during a trial boot: where its kernel, initrd and entry are, which is a folder `deploy-ssh-trial` beside the boot loader's files"},
	{"/nix/var/deploy-ssh-trial.*", "during a trial boot: the script with which the host decides to fall back, and its log"},
	{"/nix/var/nix/gcroots/deploy-ssh.trial", "during a trial boot: garbage collector roots for its fallbacks"},
	{"/nix/var/deploy-ssh-patches.*", "temporary files for patches"},
	{"/nix/var/nix/gcroots/deploy-ssh-*", "garbage collector roots. They keep a system that is being deployed, a running system that has no generation, and the last good deploy's programs and profiles"},
	{"/nix/var/nix/profiles/deploy-ssh-hidden-*", "links of generations without a boot entry, while lanzaboote makes room"},
	{"/nix/var/nix/profiles/deploy-ssh-removed-*", "links of removed generations, until their boot entries are removed"},
	{"*/.deploy-ssh/*", "beside the link of each other profile: its last three activations, its history, and a deploy record for each generation"},
	{"/run/deploy-ssh", "a folder for each run with its scripts, log and result; while steps are guarded, their undos with their input; the lock; notes about an activation or boot entry that has not succeeded; which secrets and files the services name, and what the running ones have read, with digests of their secrets that only root can read"},
	{"/run/deploy-ssh-boot-failure", "the activation snippets that failed at boot"},
	{"/run/deploy-ssh-modules", "the units that `moveData` or `postgresUpgrade` has stopped, and the script that starts them, until they run again"},
	{"/run/systemd/system-generators/deploy-ssh-*", "what keeps those units from starting, until the switch"},
	{"/run/deploy-ssh-secrets", "the secrets, which maps have declared them, and the old ones until a deploy and its watch succeed"},
	{"/run/deploy-ssh-trial", "says that deploy-ssh has logged in after a trial boot, so that its timer never starts again"},
	{"/run/deploy-ssh-trial.logins", "how many of the logins in a trial boot were deploy-ssh's own"},
	{"/run/deploy-ssh-copy.*", "temporary files of a copy, and which store paths were verified"},
	{"/run/deploy-ssh-question.*", "temporary files of checks and facts"},
	{"~/.local/state/deploy-ssh", "for a login user who doesn't become root: the same files as above, in the subfolders `nix/var` and `run`. `$XDG_STATE_HOME` moves this folder"},
}

// NewerStateError says that a newer program has left state on a host that this one would misread.
type NewerStateError struct{ Version string }

func (e *NewerStateError) Error() string {
	return fmt.Sprintf("a newer deploy-ssh has left state of version %q on the host, and this one reads version %d; update deploy-ssh", PlainName(e.Version), StateVersion)
}

func parseStateVersion(_ *Host, value string) error {
	if version, err := strconv.Atoi(input.Value(value)); err != nil || version > StateVersion {
		return &NewerStateError{value}
	}
	return nil
}
