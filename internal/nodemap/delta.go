package nodemap

import "cmp"

// Delta says when a copy sends patches against the host's old paths.
type Delta string

const (
	// DeltaAuto sends patches over a link that is slow enough for them to pay. It is the built-in value.
	DeltaAuto Delta = "auto"
	// DeltaAlways sends them over any link.
	DeltaAlways Delta = "always"
	// DeltaNever sends whole paths.
	DeltaNever Delta = "never"
)

// Set implements pflag.Value.
func (d *Delta) Set(text string) error { return setChoice(d, text, DeltaAuto, DeltaAlways, DeltaNever) }

// UnmarshalText refuses other words than the three.
func (d *Delta) UnmarshalText(text []byte) error { return d.Set(string(text)) }

// String implements pflag.Value.
func (d *Delta) String() string { return string(*d) }

// Type implements pflag.Value.
func (*Delta) Type() string { return "WHEN" }

// DeltaWhen says when the host gets patches.
func (d Deploy) DeltaWhen() Delta { return *cmp.Or(d.Delta, new(DeltaAuto)) }
