package danger

import "testing"

func TestAMachineThatWeDontKnow(t *testing.T) {
	stranger := func(c *Change) { c.IsStranger = true }
	called := func(name string) edit { return func(c *Change) { c.Old.Files[hostname] = name + "\n" } }
	check(t, []ruleCase{
		{"it has a name of its own", `host-name: called "mail" and was never deployed as web`, []edit{stranger, called("mail")}},
		{"which begins like an image's", "host-name", []edit{stranger, called("nixos-mail")}},
		{"and gets another node's system", "host-name: of node db", []edit{stranger, called("mail"), replace(hostname, "web", "db")}},
		{"we know it", "", []edit{called("mail")}},
		{"it has the same name", "", []edit{stranger, called("Web")}},
		{"it has the default name", "", []edit{stranger, called("nixos")}},
		{"it runs an installer", "", []edit{stranger, called("nixos-installer")}},
		{"its provider names it", "", []edit{stranger, called("")}},
		{"the new system has no name", "", []edit{stranger, called("mail"), remove(hostname)}},
		{"a rollback", "", []edit{stranger, called("mail"), func(c *Change) { c.Rollback = true }}},
	})
}

func TestALocalDeployInAnSSHSession(t *testing.T) {
	local := func(c *Change) { c.Login.Local = true }
	movesPort, removesAnn := replace(sshdConfig, "Port 22", "Port 2222"), replace(accountsFile, `{"name":"ann","group"`, `{"name":"bob","group"`)
	check(t, []ruleCase{
		{"sshd moves", "ssh-port: no guard", []edit{local, movesPort}},
		{"the firewall closes", "firewall", []edit{local, iptables("")}},
		{"at the console", "", []edit{local, unknownConnection, movesPort, iptables("")}},
		{"root may not log in, but sudo hides the user", "", []edit{asRoot, local, replace(sshdConfig, "prohibit-password", "no")}},
		{"a key goes", "", []edit{local, replace(keysFolder+"ann", myKey, otherKey)}},
		{"a user goes", "", []edit{asRoot, local, removesAnn}},
		{"our own sudo goes", "root-access", []edit{local, replace(sudoers, "%wheel  ALL", "%admin  ALL")}},
	})
	if dangers, _ := changed(local, movesPort).Find(); dangers[0].FailsDeploy(true, false) {
		t.Error("the refusal would not offer to accept the danger, although no test login follows")
	}
}
