// Package advice says what to do after a node has failed: one sentence, and commands to paste. It is pure.
package advice

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Case is how a node has ended.
type Case struct {
	verdict.Decision
	// State is what the last reading of the host shows.
	State verdict.State
	Node  string
	Call  Call
	// Root says that the login leads to root on the host.
	Root bool
	// Left says that the host no longer runs its last good system. Back is the generation of that system; 0 if unknown.
	Left bool
	Back int
	// OldSecrets says that the host has kept secrets to which that generation can return, although it runs.
	OldSecrets bool
	// Secrets are those that the deploy has placed, if it has left the system alone.
	Secrets []string
	// NoTimer says that the operator has turned the rollback timer off, as people do to change how they log in.
	NoTimer bool
	// Edited are those of the failed units whose settings the deploy has changed.
	Edited []string
	// OnlyReloads says that all the failed units run, but could not be reloaded.
	OnlyReloads bool
	// FailedDowngrades are those after which units have failed, in this run or in the failed ones right before it.
	FailedDowngrades []string
	// Losses are the dangers that would refuse a rollback to Back.
	Losses []danger.Danger
	// PendingKernel says that the run has switched to a system whose kernel or kernel modules the host has not booted.
	PendingKernel bool
	// OnDeployer says that the host is the machine that we run on, which we never reboot.
	OnDeployer bool
	// Rebooted says that the host has booted the new system.
	Rebooted bool
	// BackTo is the specialisation of that generation, "" for its base; nil if the deploy has to do with none.
	BackTo *string
	// FailedStep has failed after the activation, and a rollback runs it again.
	FailedStep string
	// CheckFailed says that a health check has failed after the activation.
	CheckFailed bool
	// Rollback says that the run is one, and Chosen is the generation that it went to.
	Rollback bool
	Chosen   int
	// Candidates are generations that the operator may choose, because a plain rollback has found no target.
	Candidates []int
	// Selector, if not empty, selects those of the node's profiles that the run was about.
	Selector string
	// Profile is the one that Back is about; empty for the NixOS system.
	Profile string

	// retryPurpose replaces "again" where no deploy has come before the advice.
	retryPurpose string
}

// Advice is what a result says.
type Advice struct {
	// Reason is that of the decision, below a line that names the cause.
	Reason   message.Text
	Meaning  string
	Next     string
	Commands []report.Command
}

// row is the advice for a cause or a verdict. SUBJECT in a text stands for the subject of the cause.
type row struct {
	// headline is empty if the reason begins with the cause already.
	headline string
	// next must help without the commands, because some calls get none.
	next     string
	commands []command
}

// FreeMemory is the advice for a Nix that was killed on the deployer.
const FreeMemory = "Free memory or add swap. A build needs less with --option max-jobs 1."

const collect = "Free space with deploy-ssh gc, then run again. If that is not enough, add --keep-generations N to delete old generations too."

const noRoom = "The host has no room for the system; {unactivated}."

const mayFail = " To allow a unit to fail, list it in ignoreUnits."

// changedLogin is for a lock-out that may be intended. A reboot comes last, because it would undo an intended change.
const changedLogin = "If you changed the SSH port, address or key on purpose, don't reboot: put the new value in the node and run again to finish. " +
	"Otherwise fix what blocks SSH; if you can't reach the host, {rescue}."

const fixTheBoot = "Fix the new system, then run again. If it only boots slowly, raise --reboot-timeout. " +
	"If you changed the address, port or key on purpose, add --trial-boot=never."

const fixProfile = "Fix what the activation's output names, then run again."

const inService = "The system has been in service, so it was not rolled back automatically. "

var byCause = map[cause.Kind]row{
	cause.UnknownName: {"the name SUBJECT does not resolve",
		"Check the spelling of the node's host, which defaults to its name, and your DNS or VPN.",
		[]command{explain, again}},
	cause.PortClosed: {"SUBJECT refuses the connection",
		"Check that sshd runs on the host and that the port is right.",
		[]command{again}},
	cause.NoAnswer: {"SUBJECT does not answer",
		"Check that the host is up and that no firewall blocks the port.",
		[]command{again}},
	cause.NoInterface: {"the link-local address SUBJECT needs one of this machine's network interfaces",
		"Write the host as SUBJECT%INTERFACE, such as SUBJECT%eth0. Use a plain %, not the %25 of a URL.",
		[]command{again}},
	cause.OwnMachine: {"the node seems to be this machine, but deploy-ssh tried to reach it over SSH",
		"To use sudo instead of SSH, run the command again with --local, or set local = true in the node.",
		[]command{explain}},
	cause.JumpDown: {"the jump host SUBJECT can't be reached",
		"Check the jump host and its address. The node itself may be fine.",
		[]command{explain, again}},
	cause.NoAlgorithm: {"ssh has no algorithm in common with the host or a jump host",
		"Compare the host's offer with the algorithms in the node's options and your ssh_config. A pin needs a plain key type in HostKeyAlgorithms.",
		[]command{explain, again}},
	cause.KeyRevoked: {"",
		"Never trust that key again. If the host still has it, give the host new keys, and pin those.",
		[]command{again}},
	cause.LockedKey: {"the key SUBJECT is locked, and the host accepted no other",
		"Add the key to your ssh agent; start ssh-agent first if none runs.",
		[]command{unlock, again}},
	cause.OpenKey: {"ssh ignores the key SUBJECT, because others may read it",
		"Make the file private with chmod 600.",
		[]command{protect, again}},
	cause.NoKey: {"",
		"Add your key to your ssh agent, or name it in the node's ssh.key or in DEPLOY_SSH_KEY. deploy-ssh never logs in with a password.",
		[]command{again}},
	cause.TooManyKeys: {"the host ended the login after too many wrong keys",
		"Set the node's ssh.key or DEPLOY_SSH_KEY, so that ssh offers only that key. For a key in your agent, set it to the public key's file.",
		[]command{again}},
	cause.NoSignature: {"the host knows the key, but your agent or security key did not sign",
		"Unlock the agent or plug in the security key, and confirm when it asks.",
		[]command{again}},
	cause.TestLoginUnsigned: {"your agent or security key did not sign the test login",
		"The host still accepts your key. Run again, and confirm each time your agent or security key asks: a deploy logs in again after the activation.",
		[]command{again}},
	cause.TestLoginHeld: {"the host answered, but the test login did not finish",
		"If your agent, a security key or the host asked for approval, run again and give it: a deploy logs in again after the activation. Otherwise fix what makes logins hang in the new system.",
		[]command{again}},
	cause.KeyOrPassword: {"the host accepted no key, and deploy-ssh never logs in with a password",
		"Check the user name, and that the user's authorized_keys on the host has the public key. If you log in with a password, ssh-copy-id puts the key there.",
		[]command{again}},
	cause.LoginPrompts: {"the host wants a password or a second factor, which deploy-ssh never asks for",
		"Let this user in with a key alone: see AuthenticationMethods and PubkeyAuthentication in the host's sshd settings. A security key (ed25519-sk) is a second factor that needs no prompt.",
		[]command{again}},
	cause.JumpRefuses: {"the jump host SUBJECT refused the login",
		"Set User and IdentityFile for the jump host in your ssh_config: the node's user and key don't apply there. It must let you in without a prompt.",
		[]command{explain, again}},
	cause.JumpKeyLocked: {"the key SUBJECT is locked, and the jump host accepted no other",
		"Add the key to your ssh agent; start ssh-agent first if none runs.",
		[]command{unlock, again}},
	cause.TurnedAway: {"SUBJECT closes the connection before a login",
		"sshd does that when it has too many connections, and for a while after several failed logins from your address. Wait a minute, then run again. If that doesn't help, check that sshd listens on that port.",
		[]command{again}},
	cause.LoginHeld: {"the host answered, but the login did not finish",
		"If the host, your agent or a security key asks for approval, give it while deploy-ssh waits; --login-timeout sets how long. Otherwise check the host's load and its user database.",
		[]command{again}},
	cause.LoginEnded: {"the host answered, but closed the connection during the login",
		"Check that the host's rules let this user in, such as Tailscale's policy or PAM. If the host was only starting or stopping, run again.",
		[]command{again}},
	cause.SessionHangs: {"the login worked, but the host opened no session",
		"Check systemd-logind and the load on the host. A logind that hangs lets you in after two minutes: add --keepalive-timeout 3m --command-timeout 3m to wait for that.",
		[]command{again}},
	cause.LoginHangs: {"the login worked, but then the host did not answer",
		"Check the host's load, its mounts and the shell's start-up files. If it is only slow, raise --command-timeout.",
		[]command{again}},
	cause.PasswordWanted: {"",
		"Give the password, or let the user become root without one.",
		[]command{againAsking}},
	cause.PasswordRejected: {"",
		"Check the password. If this host has a different one, set elevate's password.name for its node.",
		[]command{again}},
	cause.StoreFull: {"the host's store is full", collect + " Other files may fill the same disk.",
		[]command{makeRoom, onHost("look", "du", "-xh", "-d", "2", "-t", "100M", "--exclude=/nix", "/"), again}},
	cause.NoInodes: {"the host's store has run out of inodes", collect, []command{onHost("look", "df", "-i", "/nix/store"), makeRoom, again}},
	cause.RunFull: {"the host's /run is full",
		"Delete what fills /run, or enlarge it: mount -o remount,size=50% /run.",
		[]command{onHost("look", "du", "-ahx", "-t", "1M", "/run"), again}},
	cause.BootFull: {"the host's /boot is full",
		"Delete old generations and their boot entries with deploy-ssh gc, then run again. If that frees too little, look for other files in /boot. To delete old generations after every deploy, set deploy.keepGenerations = 10 in the node map.",
		[]command{generations, onHost("look", "du", "-ahx", "-t", "100K", "/boot"), dropGenerations, again}},
	cause.ProtectedKernels: {"the host's /boot is full of kernels that gc must keep",
		"Lower the boot loader's configurationLimit, or enlarge /boot. With GRUB or extlinux, deploy the lower limit before the new kernel.",
		[]command{generations, again}},
	cause.BootTooSmall: {"the host's /boot is full",
		"Deleting old generations would not free enough. Remove other files from /boot, or enlarge it.",
		[]command{onHost("look", "du", "-ahx", "-t", "100K", "/boot"), again}},
	cause.LoaderLacksRoom: {"the host's /boot is full",
		"Delete old generations with deploy-ssh gc, then run again. If that frees too little, remove other files from /boot.",
		[]command{generations, onHost("look", "du", "-ahx", "-t", "100K", "/boot"), dropGenerations, again}},
	cause.UnusedKernels: {"the host's /boot is full of kernels that no generation uses",
		"Remove them, then run again. This boot loader would do so only after it has written the new ones.",
		[]command{removeKernels, again}},
	cause.DeployerMemory: {"", // a headline would keep the nodes from sharing Nix's error
		"Nix or a builder was killed, probably for lack of memory. " + FreeMemory,
		[]command{again}},
	cause.BuildHostMemory: {"",
		"Nix or a builder was killed on the build host SUBJECT, probably for lack of memory. Lower max-jobs or cores in its nix.conf.",
		[]command{again}},
	cause.BuildHostFails: {"deploy-ssh could not use the build host SUBJECT",
		"Repair the build host or the connection to it, or build on this machine with --build-host ''.",
		[]command{again}},
	cause.NoBuilder: {"this machine can't build for SUBJECT, and Nix has no builder for it",
		"Build on the host itself (--build-on-target, or deploy.buildOnTarget = true;) or on another SUBJECT machine (--build-host NAME), or give Nix a builder for SUBJECT (builders in nix.conf; on a Mac, nix-darwin's nix.linux-builder.enable).",
		[]command{again}},
	cause.BuilderDown: {"Nix can't reach the builder SUBJECT",
		"Start the builder or fix the connection to it. The Nix daemon connects as root, with root's SSH keys and known hosts. To do without the builder, add --build-on-target.",
		[]command{again}},
	cause.CacheDown: {"Nix can't download from the binary cache SUBJECT",
		"Bring the cache back, or go on without it: add --option fallback true, or name only your other caches with --option substituters URLS. A build host needs that setting in its own nix.conf.",
		[]command{again}},
	cause.BuildersIgnored: {"Nix ignored the builders, because its daemon doesn't trust your user",
		"Add your user to trusted-users, or put the builders in the daemon's own nix.conf (nix.buildMachines). --build-host NAME and --build-on-target need neither.",
		[]command{again}},
	cause.ForeignImport: {"evaluating the system needs a build for SUBJECT (import from derivation)",
		"Evaluate on a SUBJECT machine (--remote-eval, with --build-on-target or --build-host NAME), or give Nix a builder for SUBJECT (builders in nix.conf, or boot.binfmt.emulatedSystems).",
		[]command{again}},
	cause.MissingFeature: {"no builder has the system feature SUBJECT",
		"Build on a machine that has it (--build-host NAME or --build-on-target), or add it to system-features in nix.conf if this machine supports it.",
		[]command{again}},
	cause.DeployerStoreFull: {"",
		"This machine ran out of disk space. Free some in the Nix store (nix-collect-garbage) or in the build directory, then run again.",
		[]command{again}},
	cause.CertificateExpired: {"the SSH certificate in SUBJECT",
		"Get a new certificate from your certificate authority. If the date looks wrong, check this machine's clock.",
		[]command{again}},
	cause.NeedsRoot: {"",
		`Add --sudo, or log in as root. To make that permanent, set elevate = "sudo" (or doas, su, run0) in the node map.`,
		[]command{againWithSudo}},
	cause.HostMemory: {"Nix was killed on the host, probably for lack of memory",
		"Free memory or add swap on the host, then run again.",
		[]command{logs("-k"), again}},
	cause.NeedsReboot: {"",
		"Run again with --reboot.",
		[]command{reboot}},
	cause.NoSystemBus: {"",
		"A switch needs D-Bus and systemd-logind. Start them on the host and run again, or add --reboot, which needs no switch.",
		[]command{log, again, rebootInstead, goBackByReboot}},
	cause.RebootInterrupted: {"interrupted during the reboot; the boot entry is made",
		"Wait until the host is back. Then run again to finish its secrets and steps.",
		[]command{status, again}},
	cause.Unprotected: {"",
		"Remove the obstacle, or reboot this host without full protection: run again with --trial-boot=auto.",
		[]command{again, withFlag("unprotected", "trial-boot", "=auto")}},
	cause.TrialUnprepared: {"",
		"Fix the error, then run again. To reboot without a trial boot, add --trial-boot=never.",
		[]command{log, again}},
	cause.TrialInterrupted: {"interrupted during the trial boot",
		"Run again when the host is back. If it runs the new system then, that finishes the deploy.",
		[]command{status, again}},
	cause.TrialUnclaimed: {"", "Run again. If the host still runs the new system, that finishes the deploy.", []command{status, again}},
	cause.TrialUnanswered: {"",
		"Look at the host's console, or reset the host. If it only boots slowly, raise --reboot-timeout.",
		[]command{status}},
	cause.TrialFallbacksUnanswered: {"",
		"Reset the host, and once more if it stays unreachable. If that doesn't help, choose deploy-ssh-trial-booted in its boot menu, " +
			"which starts SUBJECT. If it only boots slowly, raise --reboot-timeout.",
		[]command{status}},
	cause.TrialLoaderUnanswered: {"",
		"Look at the host's console. If its new boot loader doesn't start, a reset won't help: start a rescue system, and run " +
			"NIXOS_INSTALL_BOOTLOADER=1 SUBJECT/bin/switch-to-configuration boot in nixos-enter. Otherwise reset the host.",
		[]command{status}},
	cause.TrialIgnored: {"",
		"Find out what boots this host; a provider's own GRUB or a firmware that forgets EFI variables can't do a trial boot. " +
			"To reboot it without one, add --trial-boot=never, or set deploy.trialBoot = false for this node.",
		[]command{again, withFlag("unprotected", "trial-boot", "=never")}},
	cause.TrialFallbackFailed: {"",
		"The fault is probably older than this deploy: look at what has changed since the host's last boot. Fix it, then run again.",
		[]command{logs("-b", "-1", "-p", "warning"), again}},
	cause.TrialFailed:            {"", fixTheBoot, []command{again}},
	cause.TrialFailedWithJournal: {"", fixTheBoot, []command{logs("-b", "-1", "-p", "warning"), again}},
	cause.LocalElevation: {"",
		"If the new system asks for a password on purpose, run again to finish. Otherwise fix the rule by which you become root; a reboot starts the default entry.",
		[]command{again}},
	cause.StopsOwnService: {"",
		"Set restartIfChanged = false for that service, and don't let it require units that restart. Or run this command from a login shell or another machine.",
		[]command{again}},
	cause.LocalReboot: {"",
		"Reboot this machine yourself. Then run again to finish its secrets and steps.",
		[]command{again}},
	cause.OthersWork: {"this deploy would undo somebody else's work",
		"Get their change into your flake, or ask them to merge it, and run again. If you have it already, or want to replace it, add --overwrite.",
		[]command{pull, overwrite}},
	cause.OthersRollback: {"this deploy would undo somebody else's rollback",
		"Deploy a new commit that reverts or fixes what they rolled back. To deploy this one anyway, add --overwrite.",
		[]command{overwrite}},
	cause.OthersMachine: {"",
		"Check the node's address and port. If this node really takes over the machine from SUBJECT, add --replace SUBJECT.",
		[]command{explain}},
	cause.UnknownMachine: {"",
		"Check the node's address. If it is right, pin the host's key (ssh.hostKey) or set expect.hostName. For a NixOS system, it is also enough to deploy the node once with --remote-eval=false.",
		[]command{explain}},
	cause.ContainerBoot: {"",
		"This host is a container (SUBJECT), so its manager decides what it boots. Deploy an Incus container with tf-incus; for any other, fix the error, then run again.",
		[]command{log, again}},
	cause.Unhonoured:       {"", "Fix the error, or leave the node out with --exclude.", nil},
	cause.NoSpecialisation: {"", "Choose one with --specialisation NAME, or the base system with --no-specialisation.", nil},
	// A builder can print Nix's words, so this never advises to turn the sandbox off.
	cause.UntrustedBuild: {"",
		"--untrusted builds only in Nix's sandbox, which some machines lack and which breaks some builds. To review without a build, keep --untrusted and add --no-build.", nil},
	cause.HarmfulSteps: {"",
		"Fix these units or the step that broke them, then run again. To finish anyway, add --accept-degraded." + mayFail,
		[]command{journal, goBack, again, accept}},
	cause.SwitchReported: {"",
		"Fix the error and run again, roll back, or go on with --accept-degraded.",
		[]command{log, goBack, again, accept}},
	cause.FailedUnits: {"",
		"Fix these units, roll back, or list them in ignoreUnits.",
		[]command{journal, restartDeaf, goBack, again, accept}},
	cause.UnitsSentBack: {"",
		"Fix these units, or list them in ignoreUnits. To debug them on the host, retry with --auto-rollback=false.",
		[]command{journal, again, accept}},
	cause.StepsLockOut: {"", "Revert what the steps have changed, on the host's console if need be. A reboot doesn't restore files.", nil},
	cause.StepsUndone:  {"", "Fix the step that blocks SSH, then run again. If it changes the address, port or keys on purpose, add --confirm-timeout 0.", []command{again}},
	cause.LockOutSentBack: {"",
		"Fix what blocks SSH, then run again. If you changed the host's address, port or keys on purpose, add --confirm-timeout 0.",
		[]command{again}},
	cause.LoginUnchecked:     {"", "Check that you can still log in, then run again to finish the deploy.", []command{status, again}},
	cause.StepSentBack:       {"", "Fix the step or what it checks, then run again.", []command{log, again}},
	cause.ActivationSentBack: {"", "Read the switch's log, fix the new system, then run again.", []command{log, again}},
	cause.SwitchLock:         {"", "Wait for that switch to end, or stop it, then run again.", []command{again}},
	cause.OtherDeploy:        {"", "Wait for that deploy to end, or stop it, then run again.", []command{again}},
	cause.SwitchCheck:        {"", "Fix what the check reports; it can't prompt during a deploy. To skip the pre-switch checks, add --no-check.", []command{log, again}},
	cause.OtherPlatform:      {"", "Check that the node points to the right host, or correct nixpkgs.hostPlatform in its system.", []command{explain, again}},
	cause.StepFailed:         {"", "Fix the error and run again, which repeats the steps after the reboot.", []command{goBack, again}},
	cause.Unwell:             {"", "Repair the host, or deploy a fix. If the check can pass only once, give its step `watch = false`.", []command{status, again}},
	cause.Halted:             {"", "Fix the nodes that failed, then run again to finish this one.", []command{goBack, again}},
	cause.NoUnit:             {"", "Fix the error and run again, or roll back with deploy-ssh rollback.", []command{log, goBack, again}},
	cause.SecretsAmiss: {"",
		"Check that the system has each secret's owner and group, and that nothing else changes these files. Then run again.",
		[]command{goBack, again}},
	cause.BackupBlocksRepair: {"",
		"The host still runs a failed deploy, so the backup may need a service that is down. If you have an earlier backup, deploy the repair with --no-steps, which skips SUBJECT.",
		[]command{again, withoutSteps}},
	cause.LostWork: {"", "Run again to restore what the host has lost.", []command{again}},
	cause.LostSecrets: {"",
		"Find out what changed them: a step, the activation, a reboot, their owner or another deploy. Then run again.",
		[]command{placeSecrets, again}},
	cause.UnseenSecrets: {"", "Run again when the host answers.", []command{status, again}},
	cause.UndeclaredSecrets: {"",
		"Add them to the node's secrets, or correct deploy-ssh.secrets in the system, then run again.",
		[]command{again}},
	cause.AwaitedSecrets: {"", "Make sure that the node map has these secrets, then place them with deploy-ssh secrets.",
		[]command{placeSecrets, finishRollback}},
	cause.RollbackSecrets: {"",
		"Declare them in the node's secrets again, or roll back from a revision that has them; the rollback then uploads them. To roll back without them, add --no-secrets.",
		[]command{fromOldMap, withoutSecrets}},
	cause.RefilledSecrets: {"",
		"If a new value of a secret is the cause, an older system won't help. Correct the value and upload it, then finish the rollback.",
		[]command{journal, placeSecrets, finishRollback, goBack}},
	cause.NewSecrets: {"",
		"Fix these units or their secrets, then run again.",
		[]command{journal, goBack, again}},
	cause.RejectedSecrets: {"", "Fix the new secrets, or what uses them, then run again.", []command{journal, again}},
	cause.StoppedGuests: {"",
		"Start them, then run again. To bring them back after every restart, give them a restart policy or autostart.", []command{again}},

	// A boot entry could not be made.
	cause.BootedAnother: {"",
		"Find out why the new system didn't boot: the firmware may start another boot loader or disk, or the loader may have fallen back after a failed boot.",
		[]command{status, again}},
	cause.NoBootPartition: {"",
		"Mount the host's boot partition, or correct boot.loader in the system. Then run again.",
		[]command{onHost("look", "lsblk", "--fs"), again}},
	cause.LoaderNotInstalled: {"",
		"If the host's boot loader is new or damaged, run again with --install-bootloader.",
		[]command{log, withFlag("install", "install-bootloader", "")}},
	cause.NoEFIVariable: {"",
		"The firmware refused the boot loader's entry. Delete unused entries with efibootmgr, or set boot.loader.efi.canTouchEfiVariables = false. Then run again.",
		[]command{log, again}},
	cause.NoGRUBDevice: {"",
		"Check that boot.loader.grub.device names the host's boot disk, which needs a BIOS boot partition if it uses GPT. Then run again.",
		[]command{log, onHost("look", "lsblk", "--output", "NAME,SIZE,PTTYPE,PARTTYPENAME"), again}},
	cause.BootVariable: {"",
		"Clear that variable on the host with SUBJECT, then run again.",
		[]command{clearBootVariable, again}},

	// A system was refused because of a danger. A plain retry would be refused again.
	cause.RefusedDanger:   {"", "Fix the danger. If you mean this change, add --accept-danger SUBJECT, or put this in the node: MAPLINE", []command{acceptDanger}},
	cause.FatalDanger:     {"", "Change the setting that causes the danger. If you accepted SUBJECT, the deploy would fail and might cut the host off.", nil},
	cause.RefusedRollback: {"", "Deploy a fix instead, or see docs/data.md#go-back-after-an-upgrade. To roll back anyway, add --accept-danger SUBJECT.", []command{generations, acceptDanger}},

	// These are about profiles beside a NixOS system. The result names the state of each one itself.
	cause.UnfitProfile:     {"", "Correct the profile or its user, then run again.", []command{explain, again}},
	cause.ProfileFailed:    {"", fixProfile, []command{again}},
	cause.ProfileServices:  {"", "Fix these services, roll the profile back, or list them in ignoreUnits.", []command{journal, again}},
	cause.ProfileReturned:  {"", fixProfile, []command{again}},
	cause.ProfileLate:      {"", "Fix what hangs, then run again. If the activation is only slow, raise --switch-timeout.", []command{again, longer}},
	cause.ProfileBusy:      {"", "Wait until the other activation has ended, then run again.", []command{status, again}},
	cause.ProfileUnknown:   {"", "Run the same command again: it follows an activation that is still under way.", []command{status, again}},
	cause.ProfileLeft:      {"", "Run again: it continues with the remaining profiles.", []command{again}},
	cause.WhichProfile:     {"", "Name one profile as NODE.PROFILE.", nil},
	cause.ProfilesReturned: {"", "Correct the new profiles, then run again.", []command{again}},
	cause.FilesInTheWay: {"",
		"Add --backup-extension backup (or set deploy.backupExtension) to have these files renamed to FILE.backup, as home-manager switch -b does. " +
			"That doesn't work for symbolic links, so move those yourself.",
		[]command{backUp}},
	cause.BackupInTheWay: {"", "Remove the old backups on the host, or choose another --backup-extension.", []command{again}},

	// A switch hangs, or has cut its host off.
	cause.RescuedFromEmergency: {"",
		"Correct the mount in the new system, then run again. If the host can run without it, add nofail to its options.",
		[]command{logs("-b", "-p", "warning"), again}},
	cause.RescuedFromIsolation: {"",
		"Find what starts rescue.target or emergency.target in the new system, then run again.",
		[]command{logs("-b"), again}},
	cause.GatewayDown: {"",
		"Check the host's gateway. Unless the new system changes the network, the fault was outside the host, and you can run again.",
		[]command{again}},
	cause.RescuedFromHang: {"",
		"Fix what hangs in the new system, then run again. It may be waiting for something that the switch had stopped, such as the network.",
		[]command{logs("-b"), again}},
	cause.RescueRebooted: {"",
		"Fix what cut the host off, then run again. If that change needs a reboot, deploy it with --reboot --trial-boot.",
		[]command{logs("-b", "-1", "-p", "warning"), again}},
	cause.RescueFailed: {"",
		"Use the host's console. Something has changed that a rollback doesn't undo. A power cycle clears packet filter rules and routes, but not changes to files.", nil},
	cause.OwnSwitchRuns: {"",
		"If that switch is at work, wait for it and run again. If it hangs, stop it and roll back with rollback --force-unlock.",
		[]command{ForceRollback}},

	// A rollback was refused or has failed.
	cause.NoGeneration: {"",
		"Choose a generation with --to, or deploy an earlier revision of your flake.",
		[]command{candidate(0), candidate(1), candidate(2), generations}},
	cause.NotUndone: {"",
		"Look at the host's generations, and choose one with --to if it should still go back.",
		[]command{generations, candidate(0)}},
	cause.MissedAll: {"",
		"To undo the last deploy that did change a host, add --run. Or name the nodes to roll back.",
		[]command{generations, byName}},
	cause.Rotated: {"",
		"To get the old secrets back, restore them in your flake or files, and deploy again. Undoing the deploy before this change leaves the secrets as they are.",
		[]command{undoEarlier}},
	cause.NewerRun: {"",
		"Name the run that you want to undo.",
		[]command{undoNewest, undoOwn}},
	cause.UnknownRun: {"",
		"Name the run that you want to undo. Or leave out --run, and name the nodes to roll back.",
		[]command{undoNewest}},
	cause.TargetLoaderFailed: {"",
		"Each generation runs its own boot loader installer. If the fault is on the host, fix it and run again. " +
			"Otherwise deploy that configuration with boot.loader settings that work, or roll back further.",
		[]command{log, again, goBack}},
	cause.TargetSwitchFailed: {"",
		"Read the switch's log. If the switch keeps failing, add --reboot to start the target without one, or roll back further.",
		[]command{log, again, rebootInstead, goBack}},
	cause.TargetLockedOut: {"",
		"Choose another generation with --to. If this one only has another address, port or key, add --confirm-timeout 0, which turns off the rollback timer.",
		[]command{generations}},
	cause.TargetRescued: {"",
		"This generation doesn't work on the host as it is now. Choose another one with --to.",
		[]command{logs("-b"), generations}},
	cause.StepBlocksRollback: {"",
		"A rollback also runs the steps of your current flake. To roll back without them, add --no-steps.",
		[]command{withoutSteps}},
	cause.StepAfterRollback: {"",
		"The step is from your current flake, so it may check something that only the newer system has. " +
			"In that case, revert your change in the flake and deploy, which also finishes the remaining steps.",
		[]command{status}},

	// A host has failed after its deploy had succeeded.
	cause.LateUnits:    {"", inService + "Roll back, or deploy a fix. If the cause has passed, run again.", []command{journal, goBack}},
	cause.LateCheck:    {"", inService + "Roll back, or deploy a fix. If the check can pass only once, give its step `watch = false`.", []command{status, goBack}},
	cause.LateReboot:   {"", "Find out why it rebooted, then run again.", []command{status, again}},
	cause.LateRollback: {"", "Find out why it was rolled back before you deploy this system again.", []command{status}},
	cause.LateSilence:  {"", "Find out whether the new system has cut the host off before you deploy it to others.", []command{status}},

	// A first login fails because of something on the deployer.
	cause.RootRefused: {"the host refused root, but your ssh configuration logs in as SUBJECT",
		"Log in as that user, with --target-host USER@HOST and --sudo.",
		[]command{againAsUser}},
	cause.BuildRootRefused: {"the build host refused root, but your ssh configuration logs in as SUBJECT",
		"Name the build host with that user, as in --build-host SUBJECT.",
		[]command{buildAsUser}},
	cause.UnderSudo: {"under sudo, ssh has root's keys and ssh configuration, not those of SUBJECT",
		"Run the command as SUBJECT, without sudo. deploy-ssh needs no sudo on this machine; to use it on the host, add --sudo.",
		[]command{againWithoutReports}},
	cause.NoAgent: {"the ssh agent at SUBJECT is not running, or has no keys",
		"Start and unlock the agent or password manager that holds your key.",
		[]command{again}},
}

// afterEdit replaces rows of [byCause] if the deploy has changed a unit that fails. To ignore that unit would keep a service broken.
var afterEdit = map[cause.Kind]row{
	cause.FailedUnits: {"",
		"This deploy changed SUBJECT. Fix it, or roll back.",
		[]command{journal, restartDeaf, goBack, again}},
	cause.UnitsSentBack: {"",
		"This deploy changed SUBJECT. Fix it, then run again. To debug it on the host, retry with --auto-rollback=false.",
		[]command{journal, again}},
}

// meanings replace those of the verdicts, which would mislead after these causes.
var meanings = map[cause.Kind]string{
	cause.Unhonoured:          "deploy-ssh can't honour a setting of this node, so it did not contact the host.",
	cause.BuildHostFails:      "The build host did not deliver the node's system; {unactivated}.",
	cause.BuildRootRefused:    "The build did not start; {unactivated}.",
	cause.Unprotected:         "The host was not changed, because its reboot would not be protected.",
	cause.TrialUnprepared:     "{runs}, and it was not rebooted. {boots}",
	cause.TrialIgnored:        "The host rebooted into its old system, so the new one has not been tested.",
	cause.TrialFallbackFailed: "The host rolled back by itself to the last system that had booted, which may have old keys and old versions.",
	cause.LocalElevation:      "{runs}, but deploy-ssh can no longer become root on it. {boots}",
	cause.JumpRefuses:         "The node itself was not reached.",
	cause.JumpKeyLocked:       "The node itself was not reached.",
	cause.LoginHeld:           "The host is up, and nothing was changed on it.",
	cause.LoginEnded:          "The host is up, and nothing was changed on it.",
	cause.SessionHangs:        "The host is up, and nothing was changed on it.",
	cause.LostSecrets:         "The host's secrets are not as the map declares them.",
	cause.SecretsAmiss:        "{runs}, but its secrets are not as the map declares them. {boots}",
	cause.RejectedSecrets:     "The host did not work with its new secrets, so the old ones were restored.",
	cause.UnitsSentBack:       "Units failed, so the host was rolled back to its old system.",
	cause.LockOutSentBack:     "No new SSH login succeeded after the change, so it was rolled back.",
	cause.StepsUndone:         "{runs}, but its steps failed the test login. {boots}",
	cause.LoginUnchecked:      "The change is in place, but it may have locked you out.",
	cause.StepSentBack:        "A step after the activation failed, so the host was rolled back to its old system.",
	cause.ActivationSentBack:  "The activation failed, so the host was rolled back to its old system.",
	cause.SwitchLock:          "Another switch held the host's lock until the last try; {unactivated}.",
	cause.OtherDeploy:         "Another deploy is in progress on the host; {unactivated}.",
	cause.StepFailed:          "{runs}, but a step after the reboot failed. {boots}",
	cause.Unwell:              "The host has its system, but a health check fails. That holds back no other node.",
	cause.Halted:              "{runs}, but the rollout stopped before its deploy was finished. {boots}",
	cause.NoUnit:              "{runs}, but something is wrong with it. {boots}",
	cause.SwitchReported:      "{runs}, but a part of the switch has failed. {boots}",
	cause.LostWork:            "{runs}, but it may have lost what its steps did. {boots}",
	cause.AwaitedSecrets:      "systemd skips these services, so they don't show as failed.",
	cause.StoreFull:           noRoom,
	cause.BootFull:            noRoom,
	cause.ProtectedKernels:    noRoom,
	cause.BootTooSmall:        noRoom,
	cause.UnusedKernels:       noRoom,
	cause.SwitchLeftRunning:   "The switch may still succeed or fail on the host.",
	cause.UnseenSecrets:       "The host's secrets may have changed during the deploy.",
	cause.StoppedGuests:       "{runs}, but containers or guests are down. {boots}",
	cause.BootedAnother:       "deploy-ssh rebooted the host, but it came back with another system.",
	cause.RefusedRollback:     "The rollback would harm data, so {unactivated}.",
	cause.RefusedDanger:       "The new system has a danger, so {unactivated}.",
	cause.FatalDanger:         "The new system has a danger, so {unactivated}.",
	cause.NoGeneration:        "The host has no usable generation to roll back to, so nothing was changed.",
	cause.UnfitProfile:        "{runs}, but a profile can't be activated there. {boots}",
	cause.ProfileFailed:       "{runs}, but a profile failed and may be half activated. {boots}",
	cause.ProfileServices:     "{runs}, but services of a profile have failed. {boots}",
	cause.ProfileLate:         "{runs}, but a profile took too long and may be half activated. {boots}",
	cause.ProfileReturned:     "{runs}, but a profile failed and was rolled back to its old generation. {boots}",
	cause.ProfileBusy:         "{runs}, but another deploy is activating one of its profiles. {boots}",
	cause.ProfileUnknown:      "The activation of a profile may still be running, and may have succeeded or failed.",
	cause.ProfileLeft:         "{runs}, but not all of its profiles were activated. {boots}",
	cause.WhichProfile:        "A rollback works on one profile at a time, so nothing was changed.",
	cause.ProfilesReturned:    "Something failed after the activation, so the profiles were rolled back to their old generations.",
	cause.FilesInTheWay:       "{runs}, but existing files are in the way of home-manager. {boots}",
	cause.BackupInTheWay:      "{runs}, but earlier backups are in the way of home-manager. {boots}",
	cause.RescueRebooted:      "{runs}. It rebooted by itself, because switching back did not make it reachable.",
	cause.OwnSwitchRuns:       "An earlier deploy's switch is still running; this run activated nothing.",
	cause.MissedAll:           "The host was not rolled back, and nothing was changed there.",
	cause.Rotated:             "The host was not rolled back, and nothing was changed there.",
	cause.NewerRun:            "No host was rolled back.",
	cause.UnknownRun:          "No host was rolled back.",
	cause.NotUndone:           "The run was not undone on this host, and nothing was changed there.",
	cause.StepAfterRollback:   "The rollback is done, but a step after it failed. {boots}",
	cause.LateUnits:           "{runs}, but units have failed since its deploy. {boots}",
	cause.LateCheck:           "{runs}, but a health check no longer passes. {boots}",
	cause.LateReboot:          "{runs}, because it rebooted after its deploy.",
	cause.LateRollback:        "The deploy succeeded, but a canary that is rolled back has not passed.",
	cause.LateSilence:         "The deploy succeeded, but deploy-ssh can't tell whether the host still works.",
}

// byVerdict has the commands for failures without a known cause. Other verdicts get only [again].
var byVerdict = map[verdict.Verdict][]command{
	verdict.Skipped:          {later},
	verdict.WrongHost:        {explain},
	verdict.Stale:            {},
	verdict.Refused:          {log, again},
	verdict.TimedOut:         {onHost("look", "systemctl", "list-jobs"), goBack, again, longer, rebootIntoTarget},
	verdict.ActivationFailed: {log, goBack, again},
	verdict.Partial:          {log, goBack, again},
	verdict.Superseded:       {status},
	verdict.NoLogin:          {},
	verdict.AfterFailed:      {goBack, again},
	verdict.WentBack:         {log, again},
	verdict.Unfinalized:      {log, again},
	verdict.Unknown:          {status, again},
}

// Reason returns the reason of a failure, below a line that names its cause if that is known.
func Reason(d verdict.Decision) message.Text {
	headline := byCause[d.Cause.Kind].headline
	if headline == "" {
		return d.Reason
	}
	return message.Of(strings.ReplaceAll(headline, "SUBJECT", d.Cause.Subject)+"\n", d.Reason)
}

// For returns the advice for a case.
func For(c Case) Advice {
	if c.Verdict == verdict.Switched && c.State.Runs == verdict.None {
		return Advice{Meaning: "The host's profiles are up to date."}
	}
	if c.Verdict.Good() {
		return Advice{Reason: c.Reason, Meaning: c.Verdict.Row().Meaning}.ifRollbackStays(c)
	}
	switch {
	case c.Cause.Kind != 0:
	case c.Verdict == verdict.Degraded && len(c.Units) == 0:
		c.Cause.Kind = cause.NoUnit // the verdict's own words are about units
	case c.Verdict == verdict.Degraded:
		c.Cause.Kind = cause.FailedUnits
	case c.Verdict == verdict.WentBack && len(c.Units) > 0:
		c.Cause.Kind = cause.UnitsSentBack
	}
	c.State.OnlySecrets = report.Some(c.Secrets)
	c.State.Rollback = c.Rollback
	general := c.Verdict.On(c.State)
	r, known := byCause[c.Cause.Kind]
	if !known {
		if r.commands, known = byVerdict[c.Verdict]; !known {
			r.commands = []command{again}
		}
	}
	if edited, applies := afterEdit[c.Cause.Kind]; applies && len(c.Edited) > 0 {
		r = edited
		c.Cause.Subject = report.Some(c.Edited)
	}
	isAboutUnits := c.Cause.Kind == cause.FailedUnits || c.Cause.Kind == cause.UnitsSentBack
	if isAboutUnits && c.OnlyReloads && c.Rollback {
		r = row{next: stuckReload, commands: []command{journal, rebootHost}}
	}
	if len(c.FailedDowngrades) > 0 {
		c.Left = false
		if isAboutUnits {
			r.next = afterFailedDowngrade(c.FailedDowngrades)
		}
	}
	if c.Verdict == verdict.NoLogin && c.NoTimer && c.Cause.Kind != cause.LocalElevation && r.headline == "" {
		r = row{next: c.State.Say(changedLogin), commands: []command{again}}
	}
	if c.Verdict == verdict.RolledBack || c.Cause.Kind == cause.LockOutSentBack {
		c.Call = c.Call.without("accept-danger") // or a retry before the fix would cut the host off again
	}
	fill := strings.NewReplacer("SUBJECT", c.Cause.Subject, "MAPLINE", danger.MapLine(c.Cause.Subject)).Replace
	a := Advice{Reason: Reason(c.Decision), Meaning: cmp.Or(c.State.Say(meanings[c.Cause.Kind]), general.Meaning), Next: cmp.Or(fill(r.next), general.Next)}
	switch { // in these cases the reason already has the rest of the verdict's meaning
	case c.Verdict == verdict.WentBack && (c.Cause.Kind == cause.TestLoginUnsigned || c.Cause.Kind == cause.TestLoginHeld):
		a.Meaning = meanings[cause.LockOutSentBack]
	case c.Verdict == verdict.RolledBack && c.Cause.Kind != cause.TrialIgnored && c.Cause.Kind != cause.TrialFallbackFailed:
		a.Meaning = "The host rolled back to its old system by itself."
		if c.Rollback {
			a.Meaning = "The host undid the rollback by itself."
		}
	}
	a.Next += permanentLogin(c)
	a = a.aboutSecrets(c)
	if c.Log != "" && c.Verdict != verdict.Degraded && c.Cause.Kind != cause.UnitsSentBack { // there the units' journals say more
		a.Reason = message.Of(a.Reason, "\n", message.Message{Kind: message.HostLog, Text: "log on the host: " + c.Log, File: c.Log})
	}
	if c.CheckFailed && len(c.Units) == 0 && !c.Rollback {
		a.add(c, serviceOutput)
	}
	a.add(c, r.commands...)
	if c.PendingKernel && isAboutUnits && len(c.FailedDowngrades) == 0 {
		a.suggestKernel(c)
	}
	a.warnOfLosses(c)
	if len(a.Commands) > 0 && len(c.Call.Variables) > 0 {
		a.Next += " Keep " + strings.Join(c.Call.Variables, ", ") + " set for these commands."
	}
	return a
}

// add adds those of some commands that fit the case.
func (a *Advice) add(c Case, commands ...command) {
	for _, command := range commands {
		made := command(c)
		if made.Line == "" || slices.Contains(a.Commands, made) {
			continue
		}
		a.Commands = append(a.Commands, made)
		if made.Purpose == "go back" && c.FailedStep != "" {
			a.Next += fmt.Sprintf(" The rollback runs the step %q again, unless you add --no-steps.", c.FailedStep)
		}
	}
}

// suggestKernel adds a kernel that waits for a reboot as one possible cause of failed units.
func (a *Advice) suggestKernel(c Case) {
	const pending = "The host has not booted this system's kernel and modules yet. If a failed unit needs them, as a graphics driver does, "
	if c.OnDeployer {
		a.Next = sentences(a.Next, pending+"deploy with --goal boot, and reboot.")
		return
	}
	a.Next = sentences(a.Next, pending+"deploy with --reboot.")
	a.add(c, rebootInstead)
}

// Offer makes this rollback the one that the advice suggests.
func (c *Case) Offer(r verdict.Rollback) {
	c.Left = true
	c.Back, c.BackTo = r.Generation, r.Specialisation
	if r.Unconfirmed {
		c.Back = 0 // so that the operator chooses another generation
	}
	c.Rebooted = r.Reboots && !c.OnDeployer && !c.Call.forbidsReboot()
	c.OldSecrets = r.OnlySecrets
}

// A host names units and runs. Only names of these forms go into a command.
var (
	unitName = regexp.MustCompile(`^\w[\w:.@\\-]{0,254}$`)
	logName  = regexp.MustCompile(`^/run/deploy-ssh/[\w-]+/[a-z-]+\.log$`)
)
