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
}

func TestHostKeyRules(t *testing.T) { check(t, hostKeyCases) }
