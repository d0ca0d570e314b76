package danger

import "testing"

func hostKeys(lines string) edit {
	return func(c *Change) {
		c.Old.Files[sshdConfig] += "HostKey /etc/ssh/ed\nHostKey /etc/ssh/rsa\n"
		add(sshdConfig, lines)(c)
		c.Login.HostKeys = []string{"ssh-ed25519 A"}
		c.Host.HostKeys = map[string]string{"/etc/ssh/ed": "ssh-ed25519 A", "/copy": "ssh-ed25519 A", "/etc/ssh/rsa": "ssh-rsa B", "/data/etc/ssh/ed": "", "/run/key": ""}
	}
}

var hostKeyCases = []ruleCase{
	{"our host key dropped", "host-key", []edit{hostKeys("HostKey /etc/ssh/rsa")}},
	{"the other host key dropped", "", []edit{hostKeys("HostKey /etc/ssh/ed")}},
	{"the host key moved", "host-key", []edit{hostKeys("HostKey /data/etc/ssh/ed")}},
	{"the host key copied", "", []edit{hostKeys("HostKey /copy")}},
	{"the host key covered", "host-key hidden-files", []edit{hostKeys("HostKey /etc/ssh/ed"), persist("/etc/ssh"), folders("/etc/ssh", "/data/etc/ssh")}},
	{"the host key becomes a secret", "host-key?", []edit{hostKeys("HostKey /run/key")}},
	{"the host key's algorithm forbidden", "host-key", []edit{hostKeys("HostKey /etc/ssh/ed\nHostKeyAlgorithms -ssh-ed*")}},

	{"only the algorithms change", "host-key: now in /etc/ssh/ed", []edit{hostKeys("HostKey /etc/ssh/ed\nHostKey /etc/ssh/rsa\nHostKeyAlgorithms rsa-sha2-512")}},
	{"an algorithm added", "", []edit{hostKeys("HostKey /etc/ssh/ed\nHostKeyAlgorithms +ssh-rsa")}},
	{"an algorithm preferred", "", []edit{hostKeys("HostKey /etc/ssh/ed\nHostKeyAlgorithms ^ssh-rsa")}},
	{"we trust the RSA key too", "", []edit{
		hostKeys("HostKey /etc/ssh/rsa\nHostKeyAlgorithms rsa-sha2-256"), func(c *Change) { c.Login.HostKeys = []string{"ssh-ed25519 A", "ssh-rsa B"} },
	}},
	{"we accept any host key", "", []edit{hostKeys("HostKey /etc/ssh/rsa"), func(c *Change) { c.Login.HostKeys = nil }}},
	{"a second host key after Match all", "", []edit{hostKeys("HostKey /etc/ssh/ed\nMatch all\nHostKey /etc/ssh/rsa")}},
	{"host key dropped, over Tailscale SSH", "", []edit{overTailscaleSSH, hostKeys("HostKey /etc/ssh/rsa")}},
	{"host key of another sshd dropped", "", []edit{foreignSSHD, hostKeys("HostKey /etc/ssh/rsa")}},
	{"host key dropped with sshd", "sshd", []edit{noSSHD, hostKeys("HostKey /etc/ssh/rsa")}},
	{"host keys may be in an include", "ssh-settings?", []edit{hostKeys("Include /etc/more")}},
	{"an unreadable host key", "host-key?: in /mnt/key", []edit{hostKeys("HostKey /mnt/key")}},
	{"a secret with another host key", "host-key", []edit{hostKeys("HostKey /run/key"), func(c *Change) { c.Host.HostKeys["/run/key"] = "ssh-ed25519 C" }}},
	{"a host key in the store", "host-key?", []edit{hostKeys("HostKey " + inStore("a", "key")), func(c *Change) { c.Host.HostKeys[inStore("a", "key")] = "" }}},
	{"sshd's default host keys", "", []edit{hostKeys(""), func(c *Change) { c.Host.HostKeys["/etc/ssh/ssh_host_ed25519_key"] = "ssh-ed25519 A" }}},
	{"only an untrusted host key survives a boot", "host-key: from /data/key to /etc/ssh", []edit{
		onTmpfs, keyToEtc, add(sshdConfig, "HostKey /data/rsa"), func(c *Change) { c.Host.HostKeys["/data/rsa"] = "ssh-rsa B" },
	}},
	{"the host key was on a tmpfs before", "", []edit{replace(fstab, dataLine, ""), onTmpfs, keyToEtc}},
	{"a container's root is not what fstab says", "", []edit{inContainer, onTmpfs, keyToEtc}},
	{"our ssh doesn't list its ciphers", "", []edit{add(sshdConfig, "Ciphers 3des-cbc")}},
}

func TestHostKeyRules(t *testing.T) { check(t, hostKeyCases) }
