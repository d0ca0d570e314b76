package danger

import "testing"

func wrapper(program, group, mode string) edit {
	file := ` "$wrapperDir/` + program + `"`
	return add(unitsFolder+wrappersUnit, "chown root:"+group+file+"\n\nchmod \"u+s,g-s,u+rx,"+mode+`"`+file)
}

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
}

func TestAccountRules(t *testing.T) { check(t, accountCases) }
