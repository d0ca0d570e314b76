package danger

import (
	"net/netip"
	"strings"
	"testing"
)

func withCipher(c *Change) { c.Login.Ciphers = []string{"aes256-ctr"} }

func noSSHD(c *Change)         { delete(c.New.Files, unitsFolder+"sshd.service") }
func lockedPassword(c *Change) { c.Host.Locked = true }
func sshdSocket(listener string) edit {
	return add(unitsFolder+"sshd.socket", "ListenStream="+listener)
}

var (
	movedPort = replace(sshdConfig, "Port 22", "Port 2222")
	// foreignSSHD means that we are connected to another sshd than the system's.
	foreignSSHD = both(movedPort)
)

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

	{"sshd disabled, over Tailscale SSH", "", []edit{overTailscaleSSH, noSSHD}},
	{"sshd moved and restricted, over Tailscale SSH", "", []edit{overTailscaleSSH, movedPort, add(sshdConfig, "DenyUsers ann")}},
	{"settings of a disabled sshd", "sshd", []edit{noSSHD, movedPort, add(sshdConfig, "DenyUsers ann")}},
	{"the system never had sshd", "", []edit{both(noSSHD)}},
	{"a first sshd on another port", "", []edit{both(noSSHD), sshdSocket("2222")}},
	{"the socket moved", "ssh-port: move to port 2222, but you are connected to port 22", []edit{sshdSocket("2222")}},
	{"the socket moved by a drop-in", "ssh-port: ports = [ 22 2222 ]", []edit{sshdSocket("22"), sshdSocket(""), sshdSocket("2222")}},
	{"one of two ports goes", "ssh-port: already listens on port 2222, so set the node's `ssh.port = 2222`", []edit{both(add(sshdConfig, "Port 2222")), replace(sshdConfig, "Port 22\n", "")}},
	{"a socket for both families", "", []edit{sshdSocket("[::]:22")}},
	{"a socket only for IPv4", "ssh-port?", []edit{overIPv6, sshdSocket("0.0.0.0:22")}},
	{"only IPv4, and we use IPv6", "ssh-port?", []edit{overIPv6, add(sshdConfig, "AddressFamily inet")}},
	{"only IPv4", "", []edit{add(sshdConfig, "AddressFamily inet")}},
	{"the default port", "", []edit{replace(sshdConfig, "Port 22", "")}},
	{"back to the default port", "ssh-port", []edit{
		both(movedPort), replace(sshdConfig, "Port 2222", ""), func(c *Change) { c.Host.Local = netip.MustParseAddrPort("192.0.2.10:2222") },
	}},
	{"our port may be in an include", "ssh-settings?", []edit{
		both(movedPort), add(sshdConfig, "Include /etc/more"), func(c *Change) { c.Host.Local = netip.MustParseAddrPort("192.0.2.10:2222") },
	}},
	{"the old port only in a comment", "ssh-port", []edit{replace(sshdConfig, "Port 22", "Port 2222 # was 22")}},
	{"a second port after Match all", "", []edit{add(sshdConfig, "Match User bob\nX11Forwarding no\nMatch all\nPort 2222")}},
	{"our address with another port", "ssh-port: only on 192.0.2.10:2222, but you are connected to 192.0.2.10:22", []edit{
		add(sshdConfig, "ListenAddress 192.0.2.10:2222"),
	}},
	{"another address of the host", "ssh-port", []edit{add(sshdConfig, "ListenAddress 10.0.0.1")}},
	{"our address second", "", []edit{add(sshdConfig, "ListenAddress 127.0.0.1:22\nListenAddress 192.0.2.10")}},
	{"a name to listen on", "", []edit{add(sshdConfig, "ListenAddress web:22")}},
	{"perhaps the node's other address", "ssh-port?", []edit{withFallback, add(sshdConfig, "ListenAddress 10.0.0.1")}},
	{"localhost is not the node's other address", "ssh-port", []edit{withFallback, add(sshdConfig, "ListenAddress 127.0.0.1")}},

	{"root only for forced commands", `ssh-settings: as root, because of "PermitRootLogin forced-commands-only"`, []edit{
		asRoot, replace(sshdConfig, "prohibit-password", "forced-commands-only"),
	}},
	{"seemed refused before, too", "", []edit{both(add(sshdConfig, "AllowUsers bob")), add(sshdConfig, "DenyUsers ann")}},
	{"keys forbidden, and we use Kerberos", "", []edit{loggedInWith(OtherLogin), add(sshdConfig, "PubkeyAuthentication no\nAuthenticationMethods gssapi-with-mic")}},
	{"no PAM, but a new password", "", []edit{lockedPassword, add(sshdConfig, "UsePAM no"), annHas(`"hashedPassword":"$y$x"`)}},
	{"PAM and no password", "", []edit{lockedPassword, add(sshdConfig, "UsePAM yes")}},
	{"a forced wrapper", `ssh-settings?: "ForceCommand /bin/audit"`, []edit{add(sshdConfig, "ForceCommand /bin/audit")}},
	{"a forced wrapper for others", "", []edit{add(sshdConfig, "Match User bob\nForceCommand /bin/audit")}},
	{"a forced wrapper rebuilt", "", []edit{formerly(sshdConfig, "ForceCommand "+inStore("a", "audit")), add(sshdConfig, "ForceCommand "+inStore("b", "audit"))}},
	{"keys revoked", "ssh-settings?", []edit{add(sshdConfig, "RevokedKeys /etc/revoked")}},
	{"a new setting beside an old include", "ssh-settings?", []edit{both(add(sshdConfig, "Include /etc/more")), add(sshdConfig, "AllowUsers bob")}},

	{"a second address after Match all", "", []edit{add(sshdConfig, "ListenAddress 192.0.2.10\nMatch all\nListenAddress 10.0.0.1")}},
}

func TestSSHDRules(t *testing.T) { check(t, sshdCases) }

// ann is in the groups users and wheel, and logs in with a key from 198.51.100.7.
func TestSettingsThatRefuseUs(t *testing.T) {
	for _, tt := range []struct{ refuses, admits string }{
		{"DenyUsers bob ann", "DenyUsers anna"},
		{"DenyUsers *@198.51.100.7", "DenyUsers *@192.0.2.10"},
		{"DenyUsers ann@*", "DenyUsers ann@*.example.org"},
		{"AllowUsers bob@198.51.100.7", "AllowUsers ann@*.example.org"},
		{"AllowUsers ann\nDenyUsers ann", "# DenyUsers ann"},
		{"AllowUsers bob # ann has left", "DenyUsers bob # but not ann"},
		{"DenyGroups users", "DenyGroups ann"},
		{"AllowGroups ann", `AllowGroups "wh*"`},
		{"pubkeyauthentication No", "PubkeyAuthentication yes\nPubkeyAuthentication no"},
		{"PubkeyAuthentication=no", "PubkeyAuthentication=yes"},
		{"PubkeyAuthentication = no", "ChrootDirectory = none"},
		{"AuthenticationMethods password", "AuthenticationMethods password publickey"},
		{"AuthenticationMethods publickey,publickey", "AuthenticationMethods any"},
		{"ForceCommand /bin/echo no", "ForceCommand echo hello; $SSH_ORIGINAL_COMMAND"},
		{"ChrootDirectory %h", "ChrootDirectory /"},
		{"\nMaxSessions 0", "MaxSessions 1"},
		{"MaxAuthTries 0", "MaxAuthTries 1"},
		{"RefuseConnection yes", "RefuseConnection no"},
		{"Ciphers -aes*", "Ciphers -3des-cbc"},
		{"KexAlgorithms ecdh-sha2-nistp256", "KexAlgorithms curve25519-sha256"},
		{"AllowUsers ann\nMatch User ann\nAllowUsers bob", "AllowUsers bob\nMatch User ann\nAllowUsers ann"},
		{"Match User bob\nMatch all\nMaxSessions 0", "Match User ann\nMaxSessions 1\nMatch all\nMaxSessions 0"},
	} {
		for config, want := range map[string]bool{tt.refuses: true, tt.admits: false} {
			c := usual()
			c.Login.Ciphers, c.Login.KeyExchanges = []string{"aes256-ctr"}, []string{"curve25519-sha256"}
			c.New.Files[sshdConfig] = config
			if got := c.refusal(c.New); (got != "") != want {
				t.Errorf("%q: expected a refusal: %v, got %q", config, want, got)
			}
		}
	}
}

func TestMatchBlocks(t *testing.T) {
	c := usual()
	for want, blocks := range map[match][]string{
		yes:   {"All", "User bob,a?n", "User *,!bob", "Group wheel", "Address 198.51.100.0/24", "LocalAddress 192.0.2.*", "LocalPort 22", "User ann LocalPort 22"},
		no:    {"User !bob", "User !ann,*", "Group ann", "Address 192.0.2.10", "LocalAddress 198.51.100.7", "LocalPort 50000", "User bob LocalPort 22", "Host ci User bob"},
		maybe: {"Host ci", "User ann Host ci", "Invalid-User", "Address *,!cafe"},
	} {
		for _, criteria := range blocks {
			if got := c.matchesBlock(c.New, strings.Fields(criteria)); got != want {
				t.Errorf("Match %s: expected %v, got %v", criteria, want, got)
			}
		}
	}
}
