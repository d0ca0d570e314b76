package nodemap

import (
	"cmp"
	"encoding/json"
	"strconv"
)

// TrialMode says whether a deploy that reboots a host boots the new system once before making it the default.
type TrialMode string

const (
	// TrialNever makes the new system the default before the reboot. It is the built-in value.
	TrialNever TrialMode = "never"
	// TrialAuto uses a trial boot on hosts that support one, and reboots the others as usual.
	TrialAuto TrialMode = "auto"
	// TrialRequired refuses to reboot a host that doesn't support a trial boot.
	TrialRequired TrialMode = "required"
)

// Set implements pflag.Value. True means auto, and false means never.
func (m *TrialMode) Set(text string) error {
	if yes, err := strconv.ParseBool(text); err == nil {
		text = string(map[bool]TrialMode{true: TrialAuto, false: TrialNever}[yes])
	}
	return setChoice(m, text, TrialAuto, TrialRequired, TrialNever)
}

// UnmarshalJSON accepts a boolean or the name of a mode.
func (m *TrialMode) UnmarshalJSON(data []byte) error {
	var name string
	if json.Unmarshal(data, &name) != nil {
		name = string(data)
	}
	return m.Set(name)
}

// String implements pflag.Value.
func (m *TrialMode) String() string { return string(*m) }

// Type implements pflag.Value.
func (*TrialMode) Type() string { return "MODE" }

// TrialMode says whether a reboot of the host is a trial boot.
func (d Deploy) TrialMode() TrialMode { return *cmp.Or(d.TrialBoot, new(TrialNever)) }
