package nodemap

// SSHD is what a NixOS configuration says about logins, if it wouldn't let root in on port 22; see nix/contract.nix.
type SSHD struct {
	// Ports are those on which it listens; none if that is unknown.
	Ports       []int
	ForbidsRoot bool
	// Admin is a user with a key who can become root by way of Elevate; empty if there is none.
	Admin, Elevate string
}
