// Package boot decides whether a deploy reboots a host, how that reboot is protected, and whether the boot entry can be made.
// It is pure. README.md has the rules, and says where a new one goes.
package boot

import (
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
)

// Host is what all decisions of this package know about a host.
type Host struct {
	// Running is the system that the host runs, and Booted the one that this boot has started.
	Running, Booted System
	// Profile is the toplevel that the system profile leads to.
	Profile     string
	IsContainer bool
	// IsDeployer says that we run on this machine.
	IsDeployer bool
	// Layout is its boot partition.
	Layout bootmenu.Layout
}

// System is a NixOS system on a host. The zero value is none.
type System struct {
	Toplevel string
	// Base is the system of which this one is a specialisation. For any other, it is Toplevel.
	Base string
}

// isVariantOf reports whether this is that system, or a specialisation of it.
func (s System) isVariantOf(toplevel string) bool {
	return s.Toplevel == toplevel || s.Base == toplevel
}

// Target is the new system, which the host should boot. In a rollback, it is an earlier generation.
type Target struct {
	Toplevel string
	// Generation is that of a rollback's target, and otherwise 0.
	Generation int
	// HasKernel, Loader and Layout are what the deployer has read of the system. They are zero until it is built, and in a rollback.
	HasKernel bool
	Loader    host.BootLoader
	Layout    bootmenu.Layout
}

// layoutOn is the host's layout once it has the new system, and the files of an earlier trial boot are gone.
func (t Target) layoutOn(h Host) bootmenu.Layout {
	return h.Layout.With(t.Layout).Staging(0)
}

// forecastEntry simulates making the new system the default. Its activation comes first, and may create initrd secrets.
func (t Target) forecastEntry(l bootmenu.Layout) bootmenu.Change {
	return l.SetDefault(bootmenu.Run{InstallerOf: t.Toplevel, Default: t.Toplevel, SecretsMayAppear: true}, t.Generation)
}
