package boot

// LeftoverInput decides what happens to the entries and files of a trial boot that an earlier deploy has not cleaned up.
type LeftoverInput struct {
	Host Host
	// Exist says that the host has some.
	Exist bool
	// NextBoot is the system of the boot loader's default entry; empty if it can't be read.
	NextBoot string
	// ChangesSystem says that the goal is test, boot or switch.
	ChangesSystem bool
	// IsNested says that a step of the deploy that has the host's lock has started this one. The trial is that deploy's then.
	IsNested bool
}

// Leftovers says what happens to the remains of an earlier trial boot.
type Leftovers int

const (
	// LeaveAlone says that there are none, or that they are not this deploy's business.
	LeaveAlone Leftovers = iota
	// Remove has the deploy remove them before it changes anything else.
	Remove
	// OnLastResort says that the host has gone on to that trial's last resort. They must stay until there is a new boot entry,
	// because only they keep the host from booting the failed system in its profile.
	OnLastResort
)

// DecideLeftovers decides what happens to the remains of an earlier trial boot.
func DecideLeftovers(in LeftoverInput) Leftovers {
	bootsSameAgain := in.NextBoot != "" && in.NextBoot == in.Host.Booted.Toplevel
	switch {
	case !in.Exist:
		return LeaveAlone
	case bootsSameAgain && in.NextBoot != in.Host.Profile:
		return OnLastResort
	case in.ChangesSystem && !in.IsNested:
		return Remove
	}
	return LeaveAlone
}
