// Package cause names the failures that have advice of their own. The code that sees one names it, and package advice
// says what helps. No verdict depends on a cause.
package cause

import "errors"

// Kind is a kind of failure. The zero value means that we know only the verdict.
type Kind int

// The comments name the subject, if a kind has one.
const (
	UnknownName Kind = iota + 1 // the host name
	PortClosed                  // the host and its port
	NoAnswer                    // the host and its port
	JumpDown                    // the jump host
	LockedKey                   // the key file
	NoInterface                 // the link-local address, without a zone
	OwnMachine                  // ssh has failed, and the node seems to be the deployer itself
	LoginHangs
	PasswordWanted
	PasswordRejected
	StoreFull
	NoInodes
	RunFull
	BootFull
	ProtectedKernels // gc keeps their generations
	BootTooSmall     // even without any old generation
	LoaderLacksRoom
	UnusedKernels // the files, which fill /boot, separated by spaces
	DeployerMemory
	HostMemory
	OthersWork      // the flake's repository on the deployer, if git pull can help
	OthersRollback  // no subject
	OthersMachine   // the node whose machine it is
	BuildHostMemory // the build host
	BuildHostFails  // the build host
	NoBuilder       // the platform
	CacheDown       // the binary cache
	NeedsReboot
	RebootInterrupted
	LocalReboot
	StopsOwnService
	LocalElevation // on this machine, the test login only becomes root again
	Unprotected    // a trial boot is required and not possible
	TrialUnprepared
	TrialInterrupted
	TrialUnanswered
	TrialFallbacksUnanswered // the subject is the last system that booted
	TrialLoaderUnanswered
	TrialIgnored // the boot loader did not start the one-time entry
	TrialFallbackFailed
	TrialUnclaimed
	TrialFailed
	TrialFailedWithJournal
	ContainerBoot // the container's manager
	NewSecrets
	RejectedSecrets // the host has gone back to its old ones
	HarmfulSteps
	LostWork
	LostSecrets
	UnseenSecrets
	UndeclaredSecrets
	AwaitedSecrets
	RollbackSecrets
	RefilledSecrets // a rollback has placed their current values
	NoSpecialisation
	UntrustedBuild
	Unhonoured
	KeyRevoked
	NoAlgorithm
	TurnedAway    // the host and its port
	JumpRefuses   // the jump host
	JumpKeyLocked // the key file
	OpenKey       // the key file
	NoKey
	TooManyKeys
	NoSignature
	KeyOrPassword
	LoginPrompts
	LoginHeld
	// TestLoginUnsigned and TestLoginHeld are NoSignature and LoginHeld for the login after a change.
	TestLoginUnsigned
	TestLoginHeld
	LoginEnded
	SessionHangs
	StepFailed // after a reboot
	Unwell     // a health check fails on a host that is up to date
	Stranded   // a service has failed since a downgrade
	Halted
	SecretsAmiss
	FailedUnits
	UnitsSentBack
	StepSentBack
	ActivationSentBack
	LockOutSentBack // no test login succeeded after a profile or new secrets
	StepsLockOut    // nor after the steps, and no undo has helped
	StepsUndone     // the same, but logins work since their undo
	StepUnseen      // the connection was lost during a step, and nobody can tell how that has ended
	LoginUnchecked  // the test login was interrupted, and nothing was rolled back
	EarlierGuard    // the guard of an earlier deploy has rolled the host back during this one
	SwitchLock      // of switch-to-configuration
	OtherDeploy     // is in progress on the host
	SwitchCheck
	OwnSwitchRuns // that of an earlier deploy
	RescuedFromEmergency
	RescuedFromHang
	RescueRebooted
	RescueFailed
	RescuedFromIsolation // from emergency mode without a failed mount
	GatewayDown
	OtherPlatform
	StepBlocksRollback // a step before the activation
	StepAfterRollback
	NoGeneration
	NotUndone // rollback --run leaves the host alone
	Spared    // so does a plain rollback, because the last deploy did
	MissedAll // the same, but that deploy changed no other host either
	// Rotated refuses a plain rollback after a successful change of secrets. Its subject selects the deploy before that, if any:
	// "--run=NAME", or nodes and profiles.
	Rotated
	// NewerRun and UnknownRun refuse rollback --run. Their subject is the newest run that the hosts show, if any.
	NewerRun
	UnknownRun
	// SwitchReported is a failure that only the switch has seen, as in the activation for a user.
	SwitchReported
	NoUnit // a host is degraded, and no unit is to blame
	// These are found by the watch, after a deploy has succeeded.
	LateUnits
	LateCheck
	LateReboot
	LateRollback
	LateSilence
	// The subject of these is the profile, but for the last one.
	UnfitProfile
	ProfileFailed
	ProfileServices
	ProfileLate
	ProfileReturned
	ProfileBusy
	ProfileUnknown
	ProfileLeft
	WhichProfile
	ProfilesReturned
	BuilderDown        // the remote builder
	BuildersIgnored    // the Nix daemon doesn't trust the user
	ForeignImport      // the platform of a derivation that the evaluation must build
	MissingFeature     // the system features that no builder has
	DeployerStoreFull  // a build ran out of disk space
	CertificateExpired // where the certificate is, and when it expired or will become valid
	NeedsRoot
	FilesInTheWay  // of home-manager; the subject is the profile
	BackupInTheWay // of an earlier backup of such a file
	UnknownMachine // nothing shows that a host is its node's, so it gets no flake
	BootedAnother  // after our own reboot
	StoppedGuests  // containers or guests have not come back after a restart of their engine
	RefusedReload  // nginx has refused a reload, and nothing else is wrong
	NoBootPartition
	LoaderNotInstalled
	NoEFIVariable // the firmware has refused the loader's entry
	NoGRUBDevice  // grub-install has failed on a disk
	BootVariable  // the command that clears the variable which overrides the boot loader's default entry
	NoSystemBus   // the switch can't reach D-Bus or logind
	// These are failures of a rollback's target, which nobody can edit.
	TargetLoaderFailed
	TargetSwitchFailed
	TargetLockedOut
	TargetRescued
	RefusedDanger      // the dangers, as --accept-danger takes them
	RefusedRollback    // the same
	FatalDanger        // the names of those dangers with which the deploy would fail
	SwitchLeftRunning  // the operator has interrupted the deploy
	BackupBlocksRepair // the names of all steps
	BuildRootRefused   // USER@NAME of the build host, with the user that the operator's ssh configuration has for it
	RootRefused        // USER@HOST, with the user that the operator's ssh configuration has for the host
	UnderSudo          // the user who has started us with sudo
	NoAgent            // the socket of the ssh agent
	Frozen
)

// storedNames are for the causes that a host remembers. The numbers of the kinds differ between releases.
var storedNames = map[Kind]string{
	LoaderLacksRoom: "boot-full", NoBootPartition: "no-boot-partition", LoaderNotInstalled: "no-loader",
	NoEFIVariable: "no-efi-variable", NoGRUBDevice: "no-grub-device",
}

// StoredName is empty for a kind that hosts don't remember.
func (k Kind) StoredName() string { return storedNames[k] }

// Stored returns the kind with this name, or 0.
func Stored(name string) Kind {
	for kind, stored := range storedNames {
		if stored == name {
			return kind
		}
	}
	return 0
}

// Cause is why a node failed.
type Cause struct {
	Kind    Kind
	Subject string
	// Tool is for [RootRefused] and [BuildRootRefused]. It names the tool whose settings choose the login user, if that isn't our node map.
	Tool string
	// Target is for [BuildRootRefused]. It is USER@HOST for the node, if that would log in to the same host as root.
	Target string
}

// Mark returns an error that reads like err and has the cause.
func (c Cause) Mark(err error) error { return marked{err, c} }

type marked struct {
	error
	cause Cause
}

func (m marked) Unwrap() error { return m.error }
func (m marked) Why() Cause    { return m.cause }

// Of returns the first cause that a method Why in the error's chain names.
func Of(err error) Cause {
	var known interface {
		error
		Why() Cause
	}
	switch {
	case !errors.As(err, &known):
		return Cause{}
	case known.Why().Kind == 0:
		return Of(errors.Unwrap(known))
	}
	return known.Why()
}
