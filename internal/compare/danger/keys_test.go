package danger

import "testing"

func keyWith(options string) edit { return replace(keysFolder+"ann", myKey, options+" "+myKey) }

var keyCases = []ruleCase{
	{"key replaced", "login-key", []edit{replace(keysFolder+"ann", myKey, otherKey)}},
	{"all keys removed, and no log", "login-key", []edit{remove(keysFolder + "ann"), func(c *Change) { c.Host.Key = "" }}},
	{"one of two keys removed, and no log", "", []edit{both(add(keysFolder+"ann", otherKey)), replace(keysFolder+"ann", myKey, ""), func(c *Change) { c.Host.Key = "" }}},
	{"a colleague's key removed", "", []edit{both(add(keysFolder+"ann", otherKey)), replace(keysFolder+"ann", otherKey, "")}},
	{"key also in the home", "", []edit{remove(keysFolder + "ann"), func(c *Change) { c.Host.KeyFiles["%h/.ssh/authorized_keys"] = []string{myKey} }}},
	{"the home no longer counts", "login-key", []edit{
		both(replace(keysFolder+"ann", myKey, otherKey)), replace(sshdConfig, "%h/.ssh/authorized_keys", ""),
		func(c *Change) { c.Host.KeyFiles["%h/.ssh/authorized_keys"] = []string{myKey} },
	}},
	{"keys from a command", "login-key?", []edit{remove(keysFolder + "ann"), add(sshdConfig, "AuthorizedKeysCommand /bin/keys")}},
	{"a certificate", "", []edit{remove(keysFolder + "ann"), func(c *Change) { c.Host.Key = OtherLogin }}},

	{"our key from elsewhere", "login-key", []edit{keyWith(`from="10.0.0.0/8"`)}},
	{"our key from here", "", []edit{keyWith(`no-pty,from="10.*,198.51.100.*"`)}},
	{"our key from a name", "login-key?", []edit{keyWith(`from="*.example.org"`)}},
	{"our key for backups", "login-key", []edit{keyWith(`command="cd /srv && borg serve",restrict`)}},
	{"our key with a wrapper", "login-key?", []edit{keyWith(`command="/bin/audit"`)}},
	{"our key expired", "login-key", []edit{keyWith(`expiry-time="20260630"`)}},
	{"our key expires later", "", []edit{keyWith(`expiry-time="20260702"`)}},
	{"our key's algorithm forbidden", "login-key", []edit{add(sshdConfig, "PubkeyAcceptedAlgorithms sk-*")}},
	{"our authority removed", "login-key", []edit{remove(keysFolder + "ann"), func(c *Change) {
		c.Host.Key = CertificateLogin
		c.Old.Files[sshdConfig] += "TrustedUserCAKeys /etc/ca\n"
	}}},
	{"the home with our key moved", "login-key", []edit{
		remove(keysFolder + "ann"), both(replace(accountsFile, `"shell"`, `"home":"/a","shell"`)), replace(accountsFile, `"/a"`, `"/b"`),
		func(c *Change) {
			c.Host.KeyFiles["%h/.ssh/authorized_keys"], c.Host.KeyFiles["/b/.ssh/authorized_keys"] = []string{myKey}, nil
		},
	}},
}

func TestKeyRules(t *testing.T) { check(t, keyCases) }
