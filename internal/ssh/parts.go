package ssh

// An [Identity] is the data about one way to a node. The work on it is divided among these parts, which have no state of their own.
type (
	// configurer writes the generated ssh_config, and asks ssh how it reads that and the user's files.
	configurer struct{ *Identity }
	// keyChecker decides which known host keys count for the node and its jump hosts, and saves first keys.
	keyChecker struct{ *Identity }
	// revokedKeys makes a revocation in any known_hosts file count for every host on the way.
	revokedKeys struct{ *Identity }
	// dialer starts logins, and paces them so that sshd doesn't block us.
	dialer struct{ *Identity }
	// witness reads which keys the hosts have shown to ssh, and explains a failed connection from that.
	witness struct{ *Identity }
)

func (id *Identity) config() configurer       { return configurer{id} }
func (id *Identity) keys() keyChecker         { return keyChecker{id} }
func (id *Identity) revokedKeys() revokedKeys { return revokedKeys{id} }
func (id *Identity) dialer() dialer           { return dialer{id} }
func (id *Identity) witness() witness         { return witness{id} }
