package remote

// HostKey is the key that the host has shown on the present connection, as "type base64"; empty if that is not known.
func (r *Runner) HostKey() string {
	if c, ok := r.connection.(interface{ HostKey() string }); ok {
		return c.HostKey()
	}
	return ""
}
