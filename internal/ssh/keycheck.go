package ssh

import "errors"

// HostKeyCheck says what happens to a host whose key is neither pinned nor saved. Empty accepts its key, unless the
// user's own ssh is strict. It is the value of a flag.
type HostKeyCheck string

const (
	// Strict refuses the host, whatever else sets StrictHostKeyChecking.
	Strict HostKeyCheck = "strict"
	// AcceptNew saves its key, even if ~/.ssh/config is strict.
	AcceptNew HostKeyCheck = "accept-new"
)

func (c *HostKeyCheck) Set(text string) error {
	if *c = HostKeyCheck(text); *c != Strict && *c != AcceptNew {
		return errors.New("write strict or accept-new; deploy-ssh never asks, and never accepts a changed key")
	}
	return nil
}

func (c *HostKeyCheck) String() string { return string(*c) }
func (*HostKeyCheck) Type() string     { return "string" }
