package nodemap

import (
	"cmp"
	"fmt"
	"slices"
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
func (r *Reboot) Set(text string) error {
	return setChoice(r, text, RebootAlways, RebootNeeded, RebootNever)
}

// setChoice sets a value to a text that must be one of three words.
func setChoice[T ~string](value *T, text string, a, b, c T) error {
	if !slices.Contains([]T{a, b, c}, T(text)) {
		return fmt.Errorf("write %s, %s or %s", a, b, c)
	}
	*value = T(text)
	return nil
}

// UnmarshalText refuses other words than the three.
func (r *Reboot) UnmarshalText(text []byte) error { return r.Set(string(text)) }

// String implements pflag.Value.
func (r *Reboot) String() string { return string(*r) }

// Type implements pflag.Value.
func (*Reboot) Type() string { return "WHEN" }

// RebootWhen says when to reboot the host.
func (d Deploy) RebootWhen() Reboot { return *cmp.Or(d.Reboot, new(RebootNever)) }
