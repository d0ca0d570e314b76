package danger

import "testing"

func tmpfiles(line string) edit {
	return func(c *Change) { c.New.System.Files["etc/tmpfiles.d/a.conf"] += line + "\n" }
}

func tmpfsRoot(options string) edit { return add(fstab, "tmpfs / tmpfs "+options) }

func keepsState(c *Change) {
	service("StateDirectory=a", "StateDirectory=a")(c)
	onlyOldState(c)
}

// keyToEtc moves the trusted host key from a disk to a copy in /etc/ssh.
func keyToEtc(c *Change) {
	c.Old.Files[sshdConfig] += "HostKey /data/key\n"
	c.New.Files[sshdConfig] += "HostKey /etc/ssh/key\n"
	c.Login.HostKeys = []string{"ssh-ed25519 A"}
	c.Host.HostKeys = map[string]string{"/data/key": "ssh-ed25519 A", "/etc/ssh/key": "ssh-ed25519 A"}
}

var onTmpfs = both(tmpfsRoot("mode=755"))

var wipedCases = []ruleCase{
	{"state emptied", "state-directory", []edit{keepsState, tmpfiles("D /var/lib/a 0750")}},
	{"state removed at boot", "state-directory", []edit{keepsState, tmpfiles("'R!' '/var/lib/a/*' '-'")}},
	{"state folder created", "", []edit{keepsState, tmpfiles("d /var/lib/a 0750")}},
	{"state emptied before, too", "", []edit{keepsState, both(tmpfiles("D /var/lib/a"))}},
	{"empty state emptied", "", []edit{keepsState, tmpfiles("D /var/lib/a"), folders("", "/var/lib/a")}},
	{"part of the state removed", "state-directory", []edit{keepsState, tmpfiles("R /var/lib/a/old"), folders("/var/lib/a/old", "")}},
	{"the service changes too", "state-directory", []edit{keepsState, unit("app.service", "StateDirectory=a\nExecStart=/new"), tmpfiles("R /var/lib/a/old"), folders("/var/lib/a/old", "")}},
	{"state replaced by a copy", "", []edit{keepsState, tmpfiles("R /var/lib/a\nC /var/lib/a - - - - /x")}},
	{"a retired service's state removed", "", []edit{keepsState, unit("app.service", ""), tmpfiles("R /var/lib/a")}},
	{"a dynamic user's link removed", "", []edit{onlyOldState, both(unit("app.service", "StateDirectory=a\nDynamicUser=yes")), tmpfiles("R /var/lib/a"), kind("/var/lib/a", isLink)}},
	{"any folder emptied", "state-directory: in /srv/photos", []edit{tmpfiles("D /srv/photos"), folders("/srv/photos", "")}},
	{"any folder removed", "state-directory", []edit{tmpfiles("R /home/ann"), folders("/home/ann", "")}},
	{"part of the state emptied", "state-directory", []edit{keepsState, tmpfiles("D /var/lib/a/files"), folders("/var/lib/a/files", "")}},
	{"an empty folder emptied", "", []edit{tmpfiles("D /srv")}},
	{"temporary files removed", "", []edit{
		tmpfiles("D /var/cache/a\nD /run/a\nD /var/tmp/a\nR! /etc/group.lock\nD! /var/lib/cni/networks"),
		folders("/var/cache/a /run/a /var/tmp/a /etc/group.lock /var/lib/cni/networks", ""),
	}},

	{"a file removed", "state-directory: the content of /srv/db", []edit{tmpfiles("r /srv/db"), kind("/srv/db", isFile)}},
	{"a file emptied", "state-directory", []edit{tmpfiles("f+ /srv/db 0600 a a - -"), kind("/srv/db", isFile)}},
	{"a file emptied in the old spelling", "state-directory", []edit{tmpfiles("F /srv/db"), kind("/srv/db", isFile)}},
	{"a path with a space", "state-directory: /srv/my db", []edit{tmpfiles("'r' '/srv/my db' '-'"), kind("/srv/my db", isFile)}},
	{"a file created", "", []edit{tmpfiles("f /srv/db"), kind("/srv/db", isFile)}},
	{"a file rewritten", "", []edit{tmpfiles("f+ /srv/db - - - - text"), kind("/srv/db", isFile)}},
	{"a file removed and written", "", []edit{tmpfiles("r /srv/db\nf /srv/db - - - - text"), kind("/srv/db", isFile)}},
	{"an empty file removed", "", []edit{tmpfiles("r /srv/db"), kind("/srv/db", isFile, isEmpty)}},
	{"a link to a file removed", "", []edit{tmpfiles("r /srv/db"), kind("/srv/db", isLink, isFile)}},
	{"r leaves a folder with files alone", "", []edit{tmpfiles("r /srv/a"), folders("/srv/a", "")}},
	{"a folder emptied through a link", "state-directory", []edit{tmpfiles("R /srv/a/*"), kind("/srv/a", isLink)}},
	{"a lock removed", "", []edit{tmpfiles("r /srv/a/LOCK\nr /srv/a/a.pid"), kind("/srv/a/LOCK", isFile), kind("/srv/a/a.pid", isFile)}},
	{"another type for the same path", "", []edit{both(tmpfiles("r /srv/db")), tmpfiles("F /srv/db"), kind("/srv/db", isFile)}},
	{"a rule moves with the data", "", []edit{
		both(tmpfiles("R /var/lib/a/old")), stateMoved, tmpfiles("R /var/lib/b/old"), folders("/var/lib/a /var/lib/b /var/lib/b/old", ""),
	}},

	{"a link replaces a folder", "state-directory: in /srv/a by a link to /mnt/a, which has none", []edit{tmpfiles("L+ /srv/a - - - - /mnt/a"), folders("/srv/a", "/mnt/a")}},
	{"a folder is removed for a link", "state-directory", []edit{tmpfiles("R /srv/a\n'L' '/srv/a' '-' '-' '-' '-' /mnt/a/"), folders("/srv/a", "/mnt/a")}},
	{"a link to an outdated copy", "state-directory", []edit{tmpfiles("L+ /srv/a - - - - /mnt/a"), copied("/srv/a", "/mnt/a", outdated)}},
	{"a link to the copied files", "", []edit{tmpfiles("L+ /srv/a - - - - /mnt/a"), folders("/srv/a /mnt/a", "")}},
	{"a link replaces a file", "", []edit{tmpfiles("L+ /srv/a - - - - /mnt/a"), kind("/srv/a", isFile), folders("", "/mnt/a")}},
	{"a link that replaces nothing", "", []edit{tmpfiles("L /srv/a - - - - /mnt/a"), folders("/srv/a", "/mnt/a")}},
	{"a link gets another target", "", []edit{both(tmpfiles("L+ /srv/a - - - - /mnt/b")), tmpfiles("L+ /srv/a - - - - /mnt/a"), folders("/srv/a", "/mnt/a")}},
	{"a link replaces a cache", "", []edit{tmpfiles("L+ /var/cache/a - - - - /mnt/a"), folders("/var/cache/a", "/mnt/a")}},
	{"links to what the deploy brings", "", []edit{
		tmpfiles("L+ /srv/a - - - - /nix/store/a\nL+ /srv/b - - - - /run/b\nL+ /srv/c"), folders("/srv/a /srv/b /srv/c", "/nix/store/a /run/b"),
	}},

	{"host key on tmpfs", "host-key", []edit{onTmpfs, keyToEtc}},
	{"host key on another disk", "", []edit{keyToEtc}},
	{"host key on tmpfs and a disk", "", []edit{onTmpfs, keyToEtc, add(sshdConfig, "HostKey /data/key")}},
	{"host key persisted", "", []edit{onTmpfs, both(persist("/etc/ssh")), keyToEtc}},
	{"host key linked by tmpfiles", "", []edit{onTmpfs, keyToEtc, tmpfiles("L /etc/ssh/key - - - - /data/key")}},
	{"host key linked by environment.etc", "", []edit{onTmpfs, keyToEtc, func(c *Change) { c.New.sshFiles = []string{"key"} }}},
	{"host key copied by the activation", "", []edit{onTmpfs, keyToEtc, func(c *Change) { c.New.activation = "cp /data/* /etc/ssh/" }}},

	{"root loses its mode", "login-key", []edit{onTmpfs, tmpfsRoot("size=2G")}},
	{"root writable by its group", "login-key", []edit{onTmpfs, tmpfsRoot("mode=775")}},
	{"root keeps its mode", "", []edit{onTmpfs, tmpfsRoot("size=2G,mode=0755")}},
	{"root never had a mode", "", []edit{both(tmpfsRoot("size=1G")), tmpfsRoot("size=2G")}},
	{"root gets its mode from tmpfiles", "", []edit{onTmpfs, tmpfsRoot("size=2G"), tmpfiles("z / 755")}},
	{"writable root without StrictModes", "", []edit{onTmpfs, tmpfsRoot("size=2G"), add(sshdConfig, "StrictModes no")}},
	{"writable root, key at home", "", []edit{onTmpfs, tmpfsRoot("size=2G"), func(c *Change) { c.Host.KeyFiles["%h/.ssh/authorized_keys"] = []string{myKey} }}},

	{"a new service empties existing files", "state-directory", []edit{service("", "StateDirectory=a"), onlyOldState, tmpfiles("D /var/lib/a")}},
	{"state emptied beside a dynamic user", "state-directory", []edit{
		both(unit("b.service", "StateDirectory=b\nDynamicUser=yes")), keepsState, tmpfiles("D /var/lib/a"),
	}},
	{"host key copied by a service", "", []edit{onTmpfs, keyToEtc, unit("a.service", "ExecStart=cp /data/key /etc/ssh/key")}},
	{"sshd would generate a new host key", "host-key", []edit{onTmpfs, keyToEtc, unit("sshd-keygen.service", "ExecStart=ssh-keygen -f /etc/ssh/key")}},
	{"host key in another folder on tmpfs", "", []edit{
		onTmpfs, keyToEtc, replace(sshdConfig, "/etc/ssh/key", "/run/key"), func(c *Change) { c.Host.HostKeys["/run/key"] = "ssh-ed25519 A" },
	}},
	{"the host key on tmpfs was in use before", "", []edit{onTmpfs, keyToEtc, formerly(sshdConfig, "HostKey /etc/ssh/key")}},
	{"root writable by others", "login-key", []edit{onTmpfs, tmpfsRoot("mode=757")}},
	{"root gets its mode from mount", "", []edit{onTmpfs, tmpfsRoot("X-mount.mode=755")}},
	{"root moves from tmpfs to a disk", "", []edit{formerly(fstab, "tmpfs / tmpfs mode=755")}},
	{"writable root in a container", "", []edit{onTmpfs, tmpfsRoot("size=2G"), inContainer}},
	{"writable root, over Tailscale SSH", "", []edit{onTmpfs, tmpfsRoot("size=2G"), overTailscaleSSH}},
	{"writable root, and no log", "login-key", []edit{onTmpfs, tmpfsRoot("size=2G"), noLog}},
	{"writable root, and a certificate", "", []edit{onTmpfs, tmpfsRoot("size=2G"), byCertificate}},
	{"writable root, and an unreadable home", "", []edit{onTmpfs, tmpfsRoot("size=2G"), func(c *Change) { delete(c.Host.KeyFiles, homeKeys) }}},
	{"writable root, a colleague's key at home", "login-key", []edit{onTmpfs, tmpfsRoot("size=2G"), keysIn(homeKeys, otherKey)}},
}

func TestWipedRules(t *testing.T) { check(t, wipedCases) }
