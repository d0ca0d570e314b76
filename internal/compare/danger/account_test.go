package danger

import "testing"

func wrapper(program, group, mode string) edit {
	file := ` "$wrapperDir/` + program + `"`
	return add(unitsFolder+wrappersUnit, "chown root:"+group+file+"\n\nchmod \"u+s,g-s,u+rx,"+mode+`"`+file)
}

func annHas(field string) edit { return replace(accountsFile, `"shell"`, field+`,"shell"`) }
func forwardsAgent(c *Change)  { c.Login.ForwardsAgent = true }
func knowsPassword(c *Change)  { c.Login.HasPassword = true }

var (
	undeclared   = replace(accountsFile, `"name":"ann"`, `"name":"bob"`)
	immutable    = replace(accountsFile, "true", "false")
	outOfWheel   = replace(accountsFile, `["ann"]`, "[]")
	sudoAsks     = replace(sudoers, "NOPASSWD:", "")
	sudoIncludes = add(sudoers, "@includedir /etc/sudoers.d")
	noPrivileges = add(unitsFolder+"sshd.service", "NoNewPrivileges=true")
)

var accountCases = []ruleCase{
	{"user removed", "login-user", []edit{replace(accountsFile, `"name":"ann"`, `"name":"bob"`), remove(keysFolder + "ann")}},
	{"no shell", "login-user", []edit{replace(accountsFile, "/bin/bash", "/bin/nologin")}},
	{"another shell", "", []edit{replace(accountsFile, "/bin/bash", "/bin/fish")}},
	{"undeclared user and immutable users", "login-user", []edit{both(replace(accountsFile, `"name":"ann"`, `"name":"bob"`)), replace(accountsFile, "true", "false")}},
	{"declared user and immutable users", "", []edit{replace(accountsFile, "true", "false")}},

	{"out of wheel", "root-access", []edit{replace(accountsFile, `["ann"]`, "[]")}},
	{"a rule of her own", "", []edit{replace(accountsFile, `["ann"]`, "[]"), add(sudoers, "bob, ann ALL=(root) NOPASSWD: ALL")}},
	{"password needed", "root-access", []edit{replace(sudoers, "NOPASSWD:", "")}},
	{"password needed and known", "", []edit{replace(sudoers, "NOPASSWD:", ""), func(c *Change) { c.Login.HasPassword = true }}},
	{"sudo asks our agent", "", []edit{replace(sudoers, "NOPASSWD:", ""), add(sudoers, "Defaults env_keep+=SSH_AUTH_SOCK"), forwardsAgent}},
	{"sudo asks an agent that we don't forward", "root-access", []edit{replace(sudoers, "NOPASSWD:", ""), add(sudoers, "Defaults env_keep+=SSH_AUTH_SOCK")}},
	{"sudo doesn't ask our agent", "root-access", []edit{replace(sudoers, "NOPASSWD:", ""), forwardsAgent}},
	{"sudo removed", "root-access", []edit{remove(sudoers)}},
	{"sudo replaced by a shim", "", []edit{remove(sudoers), add(sudoProgram, "")}},
	{"sudo removed, and we are root", "", []edit{asRoot, remove(sudoers)}},
	{"doas for others", "root-access", []edit{
		both(add(doasConf, "permit nopass setenv { A B } :wheel")), replace(doasConf, ":wheel", "bob"), func(c *Change) { c.Login.Elevation = "doas" },
	}},

	{"sudo only for another group", "root-access", []edit{wrapper("sudo", "admin", "g+x")}},
	{"sudo only for our group", "", []edit{wrapper("sudo", "wheel", "g+x")}},
	{"sudo for all", "", []edit{wrapper("sudo", "root", "g+x,o+x")}},
	{"another program only for a group", "", []edit{wrapper("ping", "admin", "g+x")}},
	{"no new privileges", "root-access", []edit{add(unitsFolder+"sshd.service", "NoNewPrivileges=true")}},
	{"no new privileges for root", "", []edit{asRoot, add(unitsFolder+"sshd.service", "NoNewPrivileges=true")}},
	{"no new privileges in an unused unit", "", []edit{add(unitsFolder+"sshd@.service", "NoNewPrivileges=true")}},

	{"our user expired", "login-user", []edit{replace(accountsFile, `"shell"`, `"expires":"2026-06-30","shell"`)}},
	{"our user expires later", "", []edit{replace(accountsFile, `"shell"`, `"expires":"2026-07-02","shell"`)}},
	{"sudo needs a terminal", "root-access", []edit{add(sudoers, "Defaults requiretty")}},
	{"sudo needs a terminal of others", "", []edit{add(sudoers, "Defaults requiretty\nDefaults:ann !requiretty")}},
	{"sudo with an alias", "root-access?", []edit{add(sudoers, "User_Alias ADMINS = bob")}},
	{"sudo's password lost", "root-access", []edit{both(replace(sudoers, "NOPASSWD:", "")), replace(accountsFile, "true", "false"), func(c *Change) { c.Login.HasPassword = true }}},

	{"our user expires today", "login-user: expired on 2026-07-01", []edit{annHas(`"expires":"2026-07-01"`)}},
	{"seemed expired before, too", "", []edit{both(annHas(`"expires":"2020-01-01"`))}},
	{"the expiry date removed", "", []edit{both(annHas(`"expires":"2027-01-01"`)), replace(accountsFile, `"2027-01-01"`, "null")}},
	{"false as a shell", "login-user: the shell false", []edit{replace(accountsFile, "/bin/bash", "/bin/false")}},
	{"seemed to have no shell before, too", "", []edit{both(replace(accountsFile, "/bin/bash", "/bin/nologin"))}},
	{"user removed, over Tailscale SSH", "login-user", []edit{overTailscaleSSH, undeclared}},
	{"user removed with her sudo rule", "login-user", []edit{undeclared, remove(sudoers)}},
	{"user removed, and no known login", "", []edit{unknownConnection, undeclared}},
	{"users managed in a way that we can't read", "", []edit{remove(accountsFile)}},
	{"users were managed in such a way", "", []edit{undeclared, immutable, func(c *Change) { delete(c.Old.Files, accountsFile) }}},
	{"a user from LDAP and immutable users", "", []edit{both(undeclared), immutable, func(c *Change) { c.Host.LocalUser = false }}},
	{"an undeclared user has survived immutable users", "", []edit{undeclared, both(immutable)}},
	{"an undeclared user and userborn", "", []edit{both(undeclared), replace(accountsFile, `"mutableUsers":true,`, "")}},

	{"the group wheel removed", "root-access: sudo would no longer let ann", []edit{replace(accountsFile, wheel, "")}},
	{"wheel as the primary group", "", []edit{outOfWheel, replace(accountsFile, `"group":"users"`, `"group":"wheel"`)}},
	{"a rule for a group from LDAP", "", []edit{replace(sudoers, "%wheel", "%ops"), func(c *Change) { c.Host.Groups = []string{"ops"} }}},
	{"an undeclared user stays in wheel", "", []edit{both(undeclared), outOfWheel}},
	{"an undeclared user is not in the new group", "root-access", []edit{both(undeclared), replace(sudoers, "%wheel", "%ops")}},
	{"an undeclared user's groups are unknown", "root-access?", []edit{
		both(undeclared), replace(sudoers, "%wheel", "%ops"), func(c *Change) { c.Host.Groups = nil },
	}},
	{"a declared user's groups are known", "root-access", []edit{outOfWheel, func(c *Change) { c.Host.Groups = nil }}},
	{"sudo seemed to refuse us before, too", "", []edit{both(outOfWheel), remove(sudoers)}},
	{"sudo with includes removed", "root-access: sudo would be removed", []edit{both(sudoIncludes), remove(sudoers)}},
	{"sudo with unchanged includes", "", []edit{both(sudoIncludes)}},
	{"out of wheel, with includes", "root-access?", []edit{both(sudoIncludes), outOfWheel}},
	{"the includes removed", "", []edit{formerly(sudoers, "@includedir /etc/sudoers.d")}},
	{"the includes removed, and sudo asks", "root-access?", []edit{formerly(sudoers, "@includedir /etc/sudoers.d"), sudoAsks}},
	{"out of wheel, which alone may run sudo", "root-access: no longer let ann", []edit{both(wrapper("sudo", "wheel", "g+x")), outOfWheel}},
	{"no new privileges before, too", "", []edit{both(noPrivileges)}},
	{"no new privileges for root's sudo", "", []edit{noPrivileges, func(c *Change) { c.Login.User = "root" }}},
	{"no new privileges, over Tailscale SSH", "", []edit{overTailscaleSSH, noPrivileges}},
	{"no new privileges for another sshd", "", []edit{foreignSSHD, noPrivileges}},
	{"no new privileges behind a socket", "root-access: sshd@.service", []edit{sshdSocket("22"), add(unitsFolder+"sshd@.service", "NoNewPrivileges=yes")}},
	{"requiretty before, too", "", []edit{both(add(sudoers, "Defaults requiretty"))}},
	{"sudo seemed to ask before, too", "", []edit{both(sudoAsks), immutable}},
	{"an unneeded password lost", "", []edit{knowsPassword, immutable}},
	{"sudo's password declared", "", []edit{knowsPassword, sudoAsks, immutable, annHas(`"hashedPassword":"$y$x"`)}},
	{"sudo's password locked", "root-access: ann would lose the password", []edit{knowsPassword, sudoAsks, immutable, annHas(`"hashedPassword":"!"`)}},
	{"sudo's password comes from PAM", "", []edit{knowsPassword, sudoAsks, both(immutable)}},
	{"sudo's password comes from LDAP", "", []edit{knowsPassword, sudoAsks, both(undeclared), immutable, func(c *Change) { c.Host.LocalUser = false }}},
	{"sudo's password and userborn", "", []edit{knowsPassword, sudoAsks, replace(accountsFile, `"mutableUsers":true,`, "")}},

	{"root without a shell", "login-user", []edit{asRoot, replace(accountsFile, `"root"`, `"root","shell":"/bin/nologin"`)}},
}

func TestAccountRules(t *testing.T) { check(t, accountCases) }

func TestSudoPermission(t *testing.T) {
	const free = "ann ALL=(ALL) NOPASSWD: ALL\n"
	for want, texts := range map[permission][]string{
		withoutPassword: {
			free, "ALL ALL=NOPASSWD: ALL", "%users ALL=(bob, root) \\\n NOPASSWD: ALL", "ann ALL=NOPASSWD: /bin/ls, /bin/sh", "ann ALL=NOPASSWD: /bin/*",
			"ann ALL=ALL\n" + free, free + "ann ALL=/bin/ls", free + "bob ALL=ALL", "\n# a comment\n" + free, free + "#bob ALL=ALL", free + "Defaults:bob,ann editor=/bin/sh",
		},
		withPassword: {"ann ALL=(ALL:ALL) ALL", free + "%wheel ALL=ALL", "ann ALL=NOPASSWD: /bin/ls, PASSWD: ALL", "ann ALL=ALL, NOPASSWD: /bin/ls"},
		denied:       {"", "#1001 ALL=(ALL) /bin/backup", "# " + free, "wheel ALL=ALL", "%ann ALL=ALL", "ALL, !ann ALL=ALL", "ann ALL=(postgres:ALL) ALL", "ann ALL=NOPASSWD: /bin/ls", free + "ann ALL=(ALL) !ALL"},
		unknownPermission: {
			"#includedir /etc/sudoers.d", "Cmnd_Alias SHELLS = /bin/sh", "Defaults:ann !authenticate", "Defaults exempt_group=wheel",
			"#1000 ALL=(ALL:ALL) NOPASSWD: ALL", "%#1 ALL=ALL", "+admins ALL=ALL",
		},
	} {
		for _, text := range texts {
			c := usual()
			c.New.Files[sudoers] = text
			if got := c.sudoPermission(c.New); got != want {
				t.Errorf("%q: expected %v, got %v", text, want, got)
			}
		}
	}
}

func TestDoasPermission(t *testing.T) {
	for want, texts := range map[permission][]string{
		withoutPassword:   {"# a comment\npermit nopass ann", "permit keepenv nopass :wheel as root", "permit nopass ann cmd /bin/sh", "deny ann\npermit nopass ann\ndeny bob"},
		withPassword:      {"permit persist ann", "permit nopass ann\npermit :wheel", "permit ann\npermit nopass ann cmd reboot"},
		denied:            {"", "permit wheel", "permit ann as postgres", "permit :wheel\ndeny ann"},
		unknownPermission: {"permit 1000", "permit :1"},
	} {
		for _, text := range texts {
			c := usual()
			c.New.Files[doasConf] = text
			if got := c.doasPermission(c.New); got != want {
				t.Errorf("%q: expected %v, got %v", text, want, got)
			}
		}
	}
}

func (p permission) String() string {
	return []string{"unknown", "denied", "with a password", "without a password"}[p]
}
