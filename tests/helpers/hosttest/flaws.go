package hosttest

// Quirks are what is wrong with a machine, whatever it runs.
type Quirks struct {
	// LoaderFails with an exit code; LoaderLies says that it ends well and makes no entry.
	LoaderFails, LoaderLies, ProfileFails bool
	// StartsNewest says that the loader is like lanzaboote, so that an earlier system needs a new generation.
	StartsNewest bool
	// LoginFails keeps out only the fresh logins.
	LoginFails                                         bool
	BuildFails, Unscheduled, RebootFails, UnitsUnknown bool
	// Hangs names a script that never ends there.
	Hangs string
	// LockHolder holds the lock of switch-to-configuration for good.
	LockHolder string
	// Crashes says that it reboots during the activation, into the new system.
	Crashes bool
	// CrashesLater says that it reboots before the login that follows, into what it boots.
	CrashesLater bool
	// Collects is how often it has lost a new system by the time it should start it.
	Collects int
	// Busy is how often it will still be seen while another deploy activates busyWith, with which that ends.
	Busy     int
	BusyWith string
	// ExtraFacts are more lines of its probe, and BuiltFacts those about a system that it has built.
	ExtraFacts, BuiltFacts string
}

// Flaw is what goes wrong when a system is activated or booted.
type Flaw string

const (
	FlawUnit     Flaw = "a unit fails"
	FlawLateUnit Flaw = "a unit fails late"
	FlawStops    Flaw = "a unit stops"
	FlawJob      Flaw = "a timer's job fails, as it may in any system"
	FlawSnippet  Flaw = "a snippet fails"
	FlawSecret   Flaw = "a snippet fails, and so does the unit that needs it"
	FlawEarly    Flaw = "the activation stops before it moves /run/current-system"
	FlawCheck    Flaw = "a pre-switch check fails"
	FlawHangs    Flaw = "the switch takes an hour"
	FlawKilled   Flaw = "the switch is killed"
	FlawLocksOut Flaw = "nobody can log in"
	FlawSlowBoot Flaw = "its boot never finishes"
	FlawNoBoot   Flaw = "it does not boot"
	FlawPanics   Flaw = "its kernel panics"
	FlawFallback Flaw = "the loader falls back"
)

// These flaws show only when a system is booted.
const (
	FlawOffline Flaw = "its network breaks at boot"
	FlawLoader  Flaw = "its boot loader doesn't start"
	// FlawUpgrades also has FlawOffline, after the host has switched to the same system by itself.
	FlawUpgrades Flaw = "it upgrades itself at boot, and then loses its network"
)

// What goes wrong when a profile's package is activated. FlawHangs, FlawKilled and FlawLocksOut apply to packages, too.
const (
	FlawExits Flaw = "the activation fails"
	FlawIdle  Flaw = "the activation succeeds and does nothing"
)
