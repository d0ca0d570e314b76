package host

// SSHD says whether OpenSSH could start again, with the host keys that it had. It is read after an activation, if OpenSSH serves our login.
type SSHD struct {
	// Broken is why it couldn't after the activation, although it could before.
	Broken string
	// Restored are the files whose owners and modes the host has restored because of that.
	Restored []string
	// Fault is why it can't now.
	Fault string
}
