package danger

import "testing"

func overLease(c *Change) {
	both(networkd("[Network]\nDHCP=yes"))(c)
	c.Host.Leased = true
}

func openHostKey(c *Change) {
	c.Host.SSHDFault = "Permissions 0644 for '/etc/ssh/ssh_host_ed25519_key' are too open."
}

var (
	onOurAddress = add(sshdConfig, "ListenAddress 192.0.2.10")
	newSSHD      = add(unitsFolder+"sshd.service", "ExecStart=/new/sshd")
)

var sshdStartCases = []ruleCase{
	{"a broken sshd restarts", "sshd: chmod 600 /etc/ssh/ssh_host_ed25519_key", []edit{openHostKey, newSSHD}},
	{"with the rule that broke it", "sshd", []edit{openHostKey, both(tmpfiles("Z /etc/ssh 0755")), newSSHD}},
	{"it keeps running", "", []edit{openHostKey, add(hostname, "")}},
	{"a rule repairs the key", "", []edit{openHostKey, both(tmpfiles("z /etc/ssh/ssh_host_ed25519_key 0600")), newSSHD}},
	{"a new rule may", "", []edit{openHostKey, tmpfiles("z /etc/ssh/*_key 0600"), newSSHD}},
	{"so may a new unit", "", []edit{openHostKey, unit("fix.service", "Before=sshd.service"), newSSHD}},
	{"it gets another key", "", []edit{openHostKey, add(sshdConfig, "HostKey /persist/key"), newSSHD}},
	{"a fault that a new sshd may not have", "", []edit{func(c *Change) { c.Host.SSHDFault = "Bad configuration option: X" }, newSSHD}},

	{"sshd listens on a lease", "ssh-port: before the host has that address", []edit{overLease, onOurAddress}},
	{"so does its socket", "ssh-port", []edit{overLease, sshdSocket("192.0.2.10:22")}},
	{"it did so before", "", []edit{overLease, both(onOurAddress), newSSHD}},
	{"it waits for the network", "", []edit{overLease, onOurAddress, unit("sshd.service", "After=network.target network-online.target")}},
	{"it keeps trying", "", []edit{overLease, onOurAddress, unit("sshd.service", "RestartSec=5")}},
	{"it may bind any address", "", []edit{overLease, onOurAddress, add(sysctlConf, "net.ipv4.ip_nonlocal_bind=1")}},
	{"it listens everywhere too", "", []edit{overLease, onOurAddress, add(sshdConfig, "ListenAddress 0.0.0.0")}},
	{"the lease becomes static", "", []edit{overLease, onOurAddress, networkd("[Network]\nDHCP=yes\nAddress=192.0.2.10/24")}},
}

func TestSSHDStartRules(t *testing.T) { check(t, sshdStartCases) }
