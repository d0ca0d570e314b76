package nodemap

import (
	"cmp"
	"errors"
)

// Reboot says when a deploy reboots a host.
type Reboot string

const (
	// RebootNever is the built-in value.
	RebootNever Reboot = "never"
	// RebootNeeded reboots a host if a switch can't bring all of the wanted system.
	RebootNeeded Reboot = "needed"
	// RebootAlways brings each new system by a reboot.
	RebootAlways Reboot = "always"
)

// Set implements pflag.Value.
func (r *Reboot) Set(text string) error { return r.UnmarshalText([]byte(text)) }

// UnmarshalText refuses other words than the three.
func (r *Reboot) UnmarshalText(text []byte) error {
	switch mode := Reboot(text); mode {
	case RebootNever, RebootNeeded, RebootAlways:
		*r = mode
		return nil
	}
	return errors.New("write always, needed or never")
}

// String implements pflag.Value.
func (r *Reboot) String() string { return string(*r) }

// Type implements pflag.Value.
func (*Reboot) Type() string { return "WHEN" }

// RebootWhen says when to reboot the host.
func (d Deploy) RebootWhen() Reboot { return *cmp.Or(d.Reboot, new(RebootNever)) }
