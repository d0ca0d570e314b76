package danger

import "testing"

func keyWith(options string) edit { return replace(keysFolder+"ann", myKey, options+" "+myKey) }

const (
	homeKeys    = "%h/.ssh/authorized_keys"
	trustsCA    = "TrustedUserCAKeys /etc/ca"
	keysCommand = "AuthorizedKeysCommand /bin/keys"
)

func loggedInWith(key string) edit { return func(c *Change) { c.Host.Key = key } }
func keysIn(file string, lines ...string) edit {
	return func(c *Change) { c.Host.KeyFiles[file] = lines }
}

// keysMoveTo makes sshd read a file that now has these lines.
func keysMoveTo(file string, lines ...string) edit {
	return func(c *Change) {
		replace(sshdConfig, "/etc/ssh/authorized_keys.d/%u", file)(c)
		keysIn(file, lines...)(c)
	}
}

var (
	noKeys        = remove(keysFolder + "ann")
	noLog         = loggedInWith("")
	byCertificate = loggedInWith(CertificateLogin)
)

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

	{"our key expired at midnight", "login-key: as ann from 198.51.100.7, because of expiry-time", []edit{keyWith(`expiry-time="20260701"`)}},
	{"our key expires tonight", "", []edit{keyWith(`expiry-time="202607012359"`)}},
	{"our key commented out", "login-key: the key that you logged in with", []edit{keyWith("#")}},
	{"our key without its type", "login-key", []edit{replace(keysFolder+"ann", "ssh-ed25519 ", "")}},
	{"our key with a new comment", "", []edit{replace(keysFolder+"ann", " me", " laptop")}},
	{"our key after a colleague's", "", []edit{keyWith(otherKey + "\n")}},
	{"ours of two keys removed", "login-key", []edit{both(add(keysFolder+"ann", otherKey)), replace(keysFolder+"ann", myKey, "")}},
	{"one of two options refuses", "login-key: because of FROM=", []edit{keyWith(`FROM="10.*",environment="A=b"`)}},
	{"our key twice, once restricted", "", []edit{keyWith(`from="10.*"`), add(keysFolder+"ann", myKey)}},
	{"our key with its old wrapper", "", []edit{both(keyWith(`command="/bin/audit"`))}},
	{"our key seemed refused before, too", "", []edit{both(keyWith(`from="10.*"`)), noKeys}},
	{"the old name of the setting for algorithms", "login-key", []edit{add(sshdConfig, "PubkeyAcceptedKeyTypes -ssh-ed25519")}},
	{"keys removed, over Tailscale SSH", "", []edit{overTailscaleSSH, noKeys}},
	{"the host still shows the removed key", "login-key", []edit{keysIn("/etc/ssh/authorized_keys.d/%u", myKey), noKeys}},
	{"a handmade key file replaced", "login-key", []edit{keysIn("/etc/ssh/authorized_keys.d/%u", myKey), both(noKeys), add(keysFolder+"ann", otherKey)}},
	{"the home can't be read", "login-key?", []edit{noKeys, func(c *Change) { delete(c.Host.KeyFiles, homeKeys) }}},
	{"the key file is too large to read", "login-key?", []edit{
		keysIn(homeKeys, myKey), both(func(c *Change) { c.New.Files[keysFolder+"ann"] = "" }), replace(sshdConfig, homeKeys, ""),
	}},
	{"keys removed beside an include", "login-key?", []edit{both(add(sshdConfig, "Include /etc/more")), noKeys}},
	{"sshd's default key files", "login-key?", []edit{replace(sshdConfig, "AuthorizedKeysFile", "#"), noKeys}},
	{"keys from an empty file", "login-key", []edit{keysMoveTo("/srv/keys")}},
	{"keys from a copy", "", []edit{keysMoveTo("/srv/keys", myKey)}},
	{"keys from a new file in /etc", "login-key?", []edit{keysMoveTo("/etc/keys")}},
	{"keys from a new secret", "login-key?", []edit{keysMoveTo("/run/secrets/keys")}},
	{"keys from the store", "login-key?", []edit{keysMoveTo(inStore("a", "keys"))}},
	{"the home moved, and our key is declared", "", []edit{both(annHas(`"home":"/a"`)), replace(accountsFile, `"/a"`, `"/b"`)}},
	{"the home with our key stays", "", []edit{both(annHas(`"home":"/a"`)), keysIn(homeKeys, myKey), noKeys}},
	{"the home becomes declared", "", []edit{annHas(`"home":"/a"`), keysIn(homeKeys, myKey), noKeys}},
	{"the command with our key removed", "login-key", []edit{both(noKeys), formerly(sshdConfig, keysCommand), add(sshdConfig, "AuthorizedKeysCommand none")}},
	{"the command with our key stays", "", []edit{noKeys, both(add(sshdConfig, keysCommand))}},
	{"the command may apply to us", "login-key?", []edit{noKeys, add(sshdConfig, "Match Host ci\n"+keysCommand)}},
	{"the command replaced by our key", "", []edit{both(noKeys), formerly(sshdConfig, keysCommand), add(keysFolder+"ann", myKey)}},
	{"the command removed, and we use Kerberos", "", []edit{loggedInWith(OtherLogin), formerly(sshdConfig, keysCommand)}},
	{"the command removed, and no log", "", []edit{noLog, both(noKeys), formerly(sshdConfig, keysCommand)}},
	{"keys replaced, and no log", "login-key: all keys", []edit{noLog, replace(keysFolder+"ann", myKey, otherKey)}},
	{"keys and command removed, and no log", "login-key?", []edit{noLog, noKeys, formerly(sshdConfig, keysCommand)}},
	{"keys removed beside an authority, and no log", "login-key?", []edit{noLog, both(add(sshdConfig, trustsCA)), noKeys}},
	{"our authority stays", "", []edit{byCertificate, both(add(sshdConfig, trustsCA)), noKeys}},
	{"our authority moves to the key file", "", []edit{byCertificate, formerly(sshdConfig, trustsCA), keyWith("cert-authority")}},
	{"our authority may come from a command", "", []edit{byCertificate, formerly(sshdConfig, trustsCA), noKeys, add(sshdConfig, keysCommand)}},
	{"there was no authority to lose", "", []edit{byCertificate, both(noKeys), formerly(sshdConfig, "TrustedUserCAKeys none")}},

	{"the home moved, and sshd reads it last", "login-key", []edit{
		noKeys, replace(sshdConfig, homeKeys, "/srv/keys "+homeKeys), both(annHas(`"home":"/a"`)), replace(accountsFile, `"/a"`, `"/b"`),
		keysIn(homeKeys, myKey), keysIn("/srv/keys"), keysIn("/b/.ssh/authorized_keys"),
	}},
	{"the home is no longer declared", "", []edit{both(annHas(`"home":"/a"`)), replace(accountsFile, `"/a"`, "null"), keysIn(homeKeys, myKey), noKeys}},
	{"our key with a stray character", "login-key", []edit{replace(keysFolder+"ann", " me", "; me")}},
	{"the command may be in an include", "ssh-settings?", []edit{both(noKeys), formerly(sshdConfig, keysCommand), add(sshdConfig, "Include /etc/more")}},
	{"an authority that may be for others removed", "", []edit{byCertificate, both(noKeys), formerly(sshdConfig, "Match Host ci\n"+trustsCA)}},
}

func TestKeyRules(t *testing.T) { check(t, keyCases) }

func TestAnotherKeyMayStillGetIn(t *testing.T) {
	replaced := replace(keysFolder+"ann", myKey, otherKey)
	for name, tt := range map[string]struct {
		edits []edit
		fails bool
	}{
		"the key is replaced":        {[]edit{replaced}, false},
		"no key is left":             {[]edit{replace(keysFolder+"ann", myKey, "")}, true},
		"the node names the old one": {[]edit{replaced, func(c *Change) { c.Login.HasOneKey = true }}, true},
	} {
		if dangers, _ := changed(tt.edits...).Find(); len(dangers) != 1 || dangers[0].FailsDeploy(true, false) != tt.fails || dangers[0].FailsDeploy(false, false) {
			t.Errorf("%s: %+v", name, dangers)
		}
	}
}
