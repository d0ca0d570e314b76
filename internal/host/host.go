// Package host has the one description of a host, with everything that a probe found.
//
// It is pure. The scripts of package probe read a host, [Parse] reads the answer by one table,
// package verdict judges the result, and package report shows parts of it.
package host

import (
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/host/moves"
)

// Systems are the systems that a host runs and boots.
type Systems struct {
	// Generation is the number of the system profile's generation; 0 when unknown.
	Generation int `json:"generation,omitempty"`
	// Running and Profile are the toplevels to which /run/current-system and
	// /nix/var/nix/profiles/system lead; empty when there is none.
	Running string `json:"running,omitempty"`
	Profile string `json:"profile,omitempty"`
	// BootEntry is the toplevel that the boot loader starts by default;
	// empty when it could not be read.
	BootEntry string `json:"bootEntry,omitempty"`
	// Specialisation is the name of the running system if it is a specialisation, and Base the toplevel that has it.
	Specialisation string `json:"specialisation,omitempty"`
	Base           string `json:"base,omitempty"`
}

// State is what people want to know about a host.
type State struct {
	Systems
	// Label is the running system's nixos-version; empty when it has none or was not asked for.
	Label string `json:"label,omitempty"`
	// Booted is the toplevel to which /run/booted-system leads.
	Booted string `json:"booted,omitempty"`
	// FailedUnits are the units that have failed, or that wait for their next restart after
	// a failure, sorted.
	FailedUnits []string `json:"failedUnits"`
	// Restarting are the other services that systemd has restarted by itself in the last five minutes, as in a crash loop, sorted.
	Restarting []string `json:"restarting,omitempty"`
	// Lists are the files in /run/nixos that an unfinished switch left, such as "start-list".
	Lists []string `json:"lists"`
	// LockHolder is who holds the lock of switch-to-configuration; empty when nobody does.
	LockHolder string `json:"lockHolder,omitempty"`
	// Hold is the deploy that holds the lock; nil when none does.
	Hold *Hold `json:"hold,omitempty"`
	// Freeze keeps deploys from changing the host; nil if it isn't frozen.
	Freeze *Freeze `json:"freeze,omitempty"`
	// OpenSteps are the steps of deploys that were begun and are neither done nor undone.
	OpenSteps []OpenStep `json:"openSteps,omitempty"`
	// Origins say where the running system, that of the profile and that of a switch under way came from, as far as
	// the host remembers.
	Origins []Origin `json:"origins,omitempty"`
	// Profiles are those of the node beside its NixOS system, if the host was asked for them.
	Profiles []Profile `json:"profiles,omitempty"`
	// NoSystem says that the reading has left out the NixOS system, because the job is about none.
	NoSystem bool `json:"-"`
}

// Failing names the failed units, and the services that may be in a crash loop.
func (s State) Failing() []string { return slices.Concat(s.FailedUnits, s.Restarting) }

// OpenStep is a step that a deploy has begun and neither done nor undone. Only its name is certain.
type OpenStep struct {
	Name string `json:"name"`
	// Part is "before" or "after" the activation, or "again" if a failed deploy has taken its own step of that name since.
	Part string `json:"part,omitempty"`
	// Run is the deploy of the node, and System the toplevel that it wanted.
	Run    string `json:"run,omitempty"`
	System string `json:"system,omitempty"`
}

// Again is the part of an open step whose work another deploy has overwritten.
const Again = "again"

// Line is the step as the host has noted it.
func (s OpenStep) Line() string {
	if s.Run == "" {
		return s.Name // a crash has torn it
	}
	return strings.Join([]string{s.Run, s.Part, s.System, s.Name}, " ")
}

// Identity says which machine answered, and since which boot it runs.
type Identity struct {
	// BootID is /proc/sys/kernel/random/boot_id: another one means that the host rebooted.
	BootID string `json:"bootId,omitempty"`
	// MachineID is /etc/machine-id.
	MachineID string `json:"machineId,omitempty"`
}

// Host is everything that one probe found. Its JSON form is what a status shows.
type Host struct {
	// IsDeployer says that this run is on the host itself, even if it has logged in over SSH. A session's readings set it.
	IsDeployer bool `json:"-"`
	// DeployerService is the host's service that such a run belongs to, such as a CI runner.
	DeployerService string `json:"-"`

	State
	Identity `json:"-"`

	// HostName is the host's own name for itself.
	HostName string `json:"-"`
	// SystemHostName is the one that the running system sets, which the kernel may learn only at the next boot; empty if it sets none.
	SystemHostName string `json:"-"`
	// UID is the login user's id on the host.
	UID int `json:"-"`
	// Account is "USER:GROUP" for whoever runs our scripts there. It is read only where we deploy no NixOS system.
	Account string `json:"-"`
	// Machine is the kernel's machine name, such as "x86_64"; see uname(2).
	Machine string `json:"-"`
	// Container is the container manager's name; empty on a machine or VM.
	Container string `json:"container,omitempty"`
	// NixOS says that the host has /etc/NIXOS or an os-release of NixOS: switch-to-configuration
	// demands one of them.
	NixOS bool `json:"-"`
	// RunsInstaller says that the host has booted or runs the NixOS installer.
	RunsInstaller bool `json:"-"`
	// Darwin says that the host is a Mac.
	Darwin bool `json:"-"`
	// Systemd says that systemd runs the host.
	Systemd bool `json:"-"`
	// Tools has the paths of tools on the host, by name.
	Tools map[string]string `json:"-"`

	// Valid says that the host's store has the wanted toplevel and so its closure.
	Valid bool `json:"-"`
	// Interface and Inhibitors are the running system's init-interface-version and
	// switch-inhibitors (a JSON object); empty when it has none.
	Interface, Inhibitors string `json:"-"`
	// BootedParts are those of the booted system.
	BootedParts BootParts `json:"-"`
	// NeedsReboot are the parts of the new system that take effect only after a reboot, such as
	// "kernel"; empty while the host doesn't have the system.
	NeedsReboot []string `json:"-"`
	// RebootPending are the parts of the running system that run only after a reboot; only a
	// status asks for them.
	RebootPending []string `json:"needsReboot"`

	// Wrapped says that the profile leads to deploy-rs's wrapper. Profile is then the system inside it.
	Wrapped bool `json:"-"`

	// Loader names the boot loader whose default entry was read, such as "systemd-boot";
	// empty when none was recognised.
	Loader string `json:"-"`
	// UnmountedBoot is the mount point of the boot partition if that is not mounted. No entry is read then.
	UnmountedBoot string `json:"-"`
	// BootsOnce says that BootEntry was chosen for the next boot only, as with bootctl set-oneshot or grub-reboot.
	BootsOnce bool `json:"-"`
	// BootVariable names the variable of the firmware or of GRUB that has chosen BootEntry; empty if the loader's configuration has.
	BootVariable string `json:"-"`
	// SpentEntry is the file of the entry that would be the default if it had any boot
	// tries left; empty when the loader skips none.
	SpentEntry string `json:"-"`
	// UnmadeEntry is the toplevel for which the boot loader was last installed, if that
	// has not ended well since the host booted; empty when it has.
	UnmadeEntry string `json:"-"`

	Trial Trial `json:"-"`
	// BootLayout is read only where the boot loader's installer may have to run.
	BootLayout bootmenu.Layout `json:"-"`

	// Secrets are the wanted secrets and those that are there, if the host was asked for them.
	Secrets []Secret `json:"secrets,omitempty"`
	// SecretsOpen says that a deploy has placed secrets and not ended well since: the host keeps the old
	// ones, and units may still use them.
	SecretsOpen bool `json:"-"`
	// SecretsUnproven says that a way back would leave a secret with which no deploy has ended well.
	SecretsUnproven bool `json:"-"`

	// LastHold is empty if no deploy has noted one.
	LastHold LastHold `json:"-"`
	// Runs are the host's records of deploys since it booted.
	Runs []Run `json:"-"`
	// Guards are those that wait or act.
	Guards []Guard `json:"-"`
	// TimerLeft is about how many seconds a waiting rollback timer has left after its activation; 0 if that was not read.
	TimerLeft int `json:"-"`
	// FaultyActivations are the ids of those in which more than units has failed, although the exit status doesn't show it.
	FaultyActivations []string `json:"-"`
	// SwitchJobs are the jobs that a running or interrupted switch waits for, each as "start of UNIT".
	SwitchJobs []string `json:"-"`
	Rescue     Rescue   `json:"-"`
	// Generations are those of the system profile, the oldest first; only some probes ask for them.
	Generations []Generation `json:"generations"`
	// Specialisations are those of the profile's system, then those of the wanted one and of the bases of the running
	// and the booted one.
	Specialisations []Specialisation `json:"-"`
	// Changes are the lines of the host's history, the oldest first. They are read with Generations.
	Changes   []Change  `json:"-"`
	LinkOrder LinkOrder `json:"-"`
	// Outcomes are the lines of the history that say how a deploy or rollback has failed.
	Outcomes []Change `json:"-"`
	// ActivatedAt and ProfileSetAt are the Unix times of the links to the running system and to the profile's generation.
	ActivatedAt, ProfileSetAt int64 `json:"-"`
	// Failure is that of the last deploy or rollback; nil if the history shows none.
	Failure *Failure `json:"-"`
	// Stranded is what the last outcome in the history says about services that fail since a downgrade; nil if it names none.
	Stranded *Stranded `json:"-"`
	// Tried are the base systems that the host has begun to run, or to roll back from, since its last boot entry or good outcome.
	Tried []string `json:"-"`
	// OtherProfiles has the generations in system-profiles, each with its profile's name as its label. They are read with Generations.
	OtherProfiles []Generation `json:"-"`
	// Chosen is the toplevel that the probe of a rollback has examined; empty when there is none or the host was not asked.
	Chosen string `json:"-"`
	// ChosenInterface and ChosenInhibitors are to Chosen what Interface and Inhibitors are to the running system.
	ChosenInterface, ChosenInhibitors string `json:"-"`

	// Unproven is the first activation that has not ended well, since the host booted or since the
	// last one that did; nil when there is none.
	Unproven *Activation `json:"-"`

	// FailedBeforeSteps are the units whose failure is older than the open steps.
	FailedBeforeSteps []string `json:"-"`
	// OldSecrets is the system whose secrets the host has kept, because a deploy that replaced them has not ended well.
	OldSecrets string `json:"-"`
	// SecretUnits have restarted for a change of secrets that has not ended well.
	SecretUnits []string    `json:"-"`
	SecretFacts SecretFacts `json:"-"`
	// Needs are those of the running system, and ChosenNeeds those of Chosen.
	Needs, ChosenNeeds Needs `json:"-"`

	// Stale are the running services whose secrets, files or units have changed since they started. StaleUnread says that there may
	// be more. They are read after a switch, by a status, and by the probe of an up-to-date host.
	Stale       Stale `json:"stale,omitempty"`
	StaleUnread bool  `json:"staleUnread,omitempty"`
	// Guests is about the containers of Docker and podman, and the guests of libvirt.
	Guests guests.Reading `json:"-"`
	// Moves has the copies that moveData and postgresUpgrade have made, and the units that they keep stopped.
	Moves moves.Records `json:"-"`
	// ClosedPorts are read only after an activation.
	ClosedPorts []ClosedPort `json:"-"`
	// JournalHasNews says that the journal of an activation or of our restarts is worth reading.
	JournalHasNews bool `json:"-"`
	// Reloaded are the units that systemd has reloaded during an activation, and RefusedReloads those whose nginx has kept its old workers.
	Reloaded       []string     `json:"-"`
	RefusedReloads []LoggedLine `json:"-"`

	// UnitsUnread is why the failed units could not be listed; empty when they were.
	UnitsUnread string `json:"unitsError,omitempty"`
	// Units are read in full only after an activation or a reboot, or if asked for. Other readings explain the failed ones.
	Units Units `json:"-"`
	// Compared says that Units have their state before the activation.
	Compared bool `json:"-"`
	// AcrossBoot says that this earlier state is from before a reboot.
	AcrossBoot bool `json:"-"`
	// FailedOfUsers are the failed services of lingering users that no deploy has broken. Only probes that wait for services read them.
	FailedOfUsers []string `json:"-"`
	SSHD          SSHD     `json:"-"`
	// BootLog is read only after our own reboot, and until an activation since the boot has succeeded.
	BootLog BootLog `json:"-"`
	// HostKeys are the public keys in /etc/ssh, if the probe has asked for them.
	HostKeys []string `json:"-"`
}

// UpdatedBy combines a full reading with a later one by the watch, which reads only a part of what a result shows.
func (h Host) UpdatedBy(later Host) Host {
	if h.Running != later.Running {
		h.Running, h.Specialisation, h.Base = later.Running, "", ""
	}
	h.BootID, h.Booted = later.BootID, later.Booted
	h.FailedUnits = later.FailedUnits
	return h
}

// Activation is what the host noted when an activation began.
type Activation struct {
	// Before is the toplevel that ran until then.
	Before string
	// Systems are those whose activation has begun since, the first one first.
	Systems []string
	// FailedBefore are the units that had failed before it. The units that fail now may be its own
	// doing, so a second try is not compared with those.
	FailedBefore []string
}

// Secret is a secret as a host has it. The host compares it with the one in the map, and sends back none of its contents.
type Secret struct {
	Name string `json:"name"`
	// State is "same", "changed", "missing", "late" if only owner, group or mode differ, "unproven" if a failed deploy has left
	// it, or "extra" if the map doesn't have it.
	State SecretState `json:"state"`
}

// SecretsIn names the secrets that are in one of these states.
func (h Host) SecretsIn(states ...SecretState) (names []string) {
	for _, s := range h.Secrets {
		if slices.Contains(states, s.State) {
			names = append(names, s.Name)
		}
	}
	return names
}

// HasOldSecrets reports whether the host can return to earlier secrets without a change of its system.
func (h Host) HasOldSecrets() bool { return h.OldSecrets != "" && h.OldSecrets == h.Running }

// LacksSecrets reports whether the host should have secrets and has none, as after a reboot.
func (h Host) LacksSecrets() bool {
	return len(h.Secrets) > 0 && len(h.SecretsIn(SecretMissing)) == len(h.Secrets)
}

// SecretState is how a host's secret differs from the wanted one.
type SecretState string

const (
	SecretSame SecretState = "same"
	// SecretChanged is one with another text.
	SecretChanged SecretState = "changed"
	SecretMissing SecretState = "missing"
	// SecretLate has the wanted text, but its owner, group or mode are not as wanted yet.
	SecretLate SecretState = "late"
	// SecretUnproven has the wanted text, but a failed deploy has left it, so its units might not use it.
	SecretUnproven SecretState = "unproven"
	// SecretExtra is one that is not declared any more.
	SecretExtra SecretState = "extra"
)

// Run is the host's record of one part of a deploy that ran under its systemd.
type Run struct {
	// ID begins with the time of the deploy.
	ID string `json:"id"`
	// Name is the run's part of the deploy: test, boot, dry-activate or back.
	Name string `json:"name"`
	// State is "running", "ended", or "cut" if a crash or reboot ended it. The guard is "waiting"
	// for a login, and "confirmed" when it isn't needed.
	State string `json:"state"`
	// ExitStatus is systemd's word for how an ended run ended, such as "0" or "KILL".
	ExitStatus string `json:"exitStatus,omitempty"`
	// System is the toplevel of the run.
	System string `json:"system,omitempty"`
}

// Activating is the name of a run that activates a system.
const Activating = "test"

// Describe says what became of the run.
func (r Run) Describe() string {
	switch {
	case r.State == "waiting":
		return "the host rolls back to " + r.System + " unless a test login confirms the new system in time"
	case r.State == "running":
		return "is running"
	case r.State == "cut":
		return "was cut off"
	case r.GoesBack() && (r.ExitStatus == "0" || r.ExitStatus == "4"):
		return "the host rolled back to " + r.System + ", since no test login had confirmed the new system in time"
	}
	return "ended with " + r.ExitStatus
}

// Generation is a generation of a host's system profile.
type Generation struct {
	Number int `json:"number"`
	// Time is when it was made.
	Time time.Time `json:"time"`
	// System is its toplevel, Label that one's nixos-version; empty when it has none.
	System string `json:"system"`
	Label  string `json:"label,omitempty"`

	Details GenerationDetails `json:"-"`
}

// NextBoot is the system that a reboot starts; empty if nobody can tell. Without a readable entry that is the profile's, unless the
// loader has failed on it.
func (h Host) NextBoot() string {
	switch {
	case h.Container == "" && h.Loader != "":
		return h.BootEntry
	case h.UnmadeEntry != "", h.UnmountedBoot != "":
		return ""
	}
	return h.Profile
}

// Boots reports whether the next boot starts toplevel, and whether that is proven.
//
// A container has no loader, so its profile decides. If we can't read the loader's entry, boots
// follows the profile and proven is false. Both are false while the loader's last installation has
// not ended well: the entry may be right and its kernel missing.
func (h Host) Boots(toplevel string) (boots, proven bool) {
	switch {
	case h.NoSystem:
		return true, true
	case h.Profile != toplevel:
		return false, true
	case h.Loader != "" && h.Container == "" && h.BootEntry != toplevel:
		return false, true
	case h.UnmadeEntry == toplevel, h.UnmountedBoot != "":
		return false, false
	}
	return true, h.Container != "" || h.Loader != ""
}

func (h Host) findRun(matches func(Run) bool) *Run {
	if i := slices.IndexFunc(h.Runs, matches); i >= 0 {
		return &h.Runs[i]
	}
	return nil
}

// WayBack returns the run that takes the host back if nobody confirms a deploy; nil without one.
func (h Host) WayBack(id string) *Run {
	return h.findRun(func(r Run) bool { return r.ID == id && r.Name == "back" })
}

// LastRollback returns the run in which the host's rollback timer has undone the last activation. It is nil unless that run
// has ended and the host still runs the system that it restored.
func (h Host) LastRollback() *Run {
	for _, r := range slices.Backward(h.Runs) {
		if r.Name != Activating {
			continue
		}
		back := h.WayBack(r.ID)
		if back.GoesBack() && back.State == "ended" && back.System == h.Running && r.System != h.Running {
			return back
		}
		break
	}
	return nil
}

// ActiveRun returns the run of that name that works on toplevel right now; nil when there is none.
func (h Host) ActiveRun(name, toplevel string) *Run {
	return h.findRun(func(r Run) bool { return r.State == "running" && r.Name == name && r.System == toplevel })
}

// GoesBack reports whether this run takes its host back to the old system, or has done so.
func (r *Run) GoesBack() bool {
	return r != nil && r.Name == "back" && r.State != "waiting" && r.State != "confirmed"
}

// machines are the kernels' machine names that run a Nix system beside the one in its own name: a
// 64-bit kernel runs 32-bit programs of its kind.
var machines = map[string][]string{
	"i686-linux":   {"i386", "i486", "i586", "x86_64"},
	"armv6l-linux": {"armv7l", "armv8l", "aarch64"},
	"armv7l-linux": {"armv8l", "aarch64"},
}

// CanRun reports whether the host's kernel runs programs of a Nix system, such as
// "x86_64-linux". It is true where either of the two is not known.
func (h Host) CanRun(system string) bool {
	if system == "" || h.Machine == "" {
		return true
	}
	cpu, _, _ := strings.Cut(system, "-")
	return cpu == h.Machine || slices.Contains(machines[system], h.Machine)
}

// BootLog is what the journal says of the activation in this boot.
type BootLog struct {
	// Snippets are those that have failed.
	Snippets []string
	// Missing says that the journal lacks the line before the activation.
	Missing bool
}

// Needs are the secrets without which services of a system don't start, and those of them that the host lacks.
type Needs struct{ All, Missing []string }
