package ssh

// AttachArgs returns the arguments of an ssh that opens a session on this connection for a person: the login shell, or a
// command for it. That ssh reads no configuration. If the master is gone, ssh would connect by itself, without the node's
// pin and options; the ProxyCommand makes that fail.
func (c *Connection) AttachArgs(command string, tty bool) []string {
	request := "-T"
	if tty {
		request = "-t"
	}
	args := []string{
		"-F", "/dev/null", "-S", c.controlPath, "-o", "ControlMaster=no", "-o", "ProxyCommand=false", "-o", "BatchMode=yes", "-o", "LogLevel=ERROR",
		request, "--", c.destination,
	}
	if command != "" {
		args = append(args, command)
	}
	return args
}
