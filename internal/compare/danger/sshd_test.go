package danger

import "testing"

func withCipher(c *Change) { c.Login.Ciphers = []string{"aes256-ctr"} }

var sshdCases = []ruleCase{
	{"sshd disabled", "sshd", []edit{remove(unitsFolder + "sshd.service"), remove(sshdConfig), remove(keysFolder + "ann"), iptables("")}},
	{"sshd started by a socket", "", []edit{remove(unitsFolder + "sshd.service"), add(unitsFolder+"sshd.socket", "ListenStream=22")}},
	{"another sshd serves us", "", []edit{both(replace(sshdConfig, "Port 22", "Port 2222")), remove(unitsFolder + "sshd.service")}},
	{"port moved", "ssh-port", []edit{replace(sshdConfig, "Port 22", "Port 2222"), iptables("")}},
	{"only localhost", "ssh-port", []edit{add(sshdConfig, "ListenAddress 127.0.0.1:22")}},
	{"only IPv6", "ssh-port", []edit{add(sshdConfig, "AddressFamily inet6")}},
	{"IPv4 still listens", "ssh-port?", []edit{overIPv6, add(sshdConfig, "ListenAddress 192.0.2.10")}},
	{"second port", "", []edit{add(sshdConfig, "Port 2222")}},
	{"our address", "", []edit{add(sshdConfig, "ListenAddress 192.0.2.10")}},

	{"root forbidden", "ssh-settings", []edit{asRoot, replace(sshdConfig, "prohibit-password", "no")}},
	{"root forbidden, and we are not root", "", []edit{replace(sshdConfig, "prohibit-password", "no")}},
	{"root allowed from our network", "", []edit{asRoot, replace(sshdConfig, "prohibit-password", "no"), add(sshdConfig, "Match Address 198.51.100.*\n PermitRootLogin yes")}},
	{"root allowed by name of host", "ssh-settings?", []edit{asRoot, replace(sshdConfig, "prohibit-password", "no"), add(sshdConfig, "Match Host ci\n PermitRootLogin yes")}},
	{"other users allowed", "ssh-settings", []edit{add(sshdConfig, "AllowUsers bob ann@10.*")}},
	{"we are allowed", "", []edit{add(sshdConfig, "AllowUsers bob\nAllowUsers a*@198.51.100.0/24")}},
	{"other groups allowed", "ssh-settings", []edit{add(sshdConfig, "AllowGroups ssh")}},
	{"our group allowed", "", []edit{add(sshdConfig, "AllowGroups wheel")}},
	{"an undeclared user joins the allowed group", "", []edit{
		both(replace(accountsFile, `"name":"ann"`, `"name":"bob"`)), replace(accountsFile, wheel, `{"name":"ssh","members":["ann"]}`), add(sshdConfig, "AllowGroups ssh"),
	}},
	{"second factor", "ssh-settings", []edit{add(sshdConfig, "AuthenticationMethods publickey,password")}},
	{"second factor for others", "", []edit{add(sshdConfig, "Match User *,!ann\nAuthenticationMethods publickey,password")}},
	{"only sftp", "ssh-settings", []edit{add(sshdConfig, "Match Group wheel\nForceCommand internal-sftp")}},
	{"an include", "ssh-settings?", []edit{add(sshdConfig, "Include /etc/more\nAllowUsers bob")}},

	{"no common cipher", "ssh-settings", []edit{withCipher, add(sshdConfig, "Ciphers 3des-cbc")}},
	{"a common cipher", "", []edit{withCipher, add(sshdConfig, "Ciphers 3des-cbc,aes256-ctr")}},
	{"no PAM and no password", "ssh-settings", []edit{add(sshdConfig, "UsePAM no"), func(c *Change) { c.Host.Locked = true }}},
	{"no PAM", "", []edit{add(sshdConfig, "UsePAM no")}},
}

func TestSSHDRules(t *testing.T) { check(t, sshdCases) }
