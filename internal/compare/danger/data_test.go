package danger

import (
	"path"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// folders tells the host which places have files, and which have none.
func folders(full, empty string) edit {
	return func(c *Change) {
		for has, list := range map[bool]string{true: full, false: empty} {
			for _, folder := range strings.Fields(list) {
				c.Host.HasFiles[folder] = has
			}
		}
	}
}

func kind(file string, kinds ...string) edit {
	return func(c *Change) { c.Host.Kinds[file], c.Host.HasFiles[file] = kinds, true }
}

// factsOf returns what a host lists for a copy in some state.
func factsOf(state CopyState, from string) CopyFacts {
	early, late := File{Size: 9, Modified: time.Unix(1, 0)}, File{Size: 9, Modified: time.Unix(2, 0)}
	return map[CopyState]CopyFacts{
		unseen:   {IsSample: true},
		complete: {Original: map[string]File{"a": late}, Copied: map[string]File{"a": late}},
		outdated: {Original: map[string]File{"a": late}, Copied: map[string]File{"a": early}},
		nested:   {Original: map[string]File{"a": late}, Copied: map[string]File{path.Base(from) + "/a": late}},
		partial:  {Original: map[string]File{"a": late, "b": late}, Copied: map[string]File{"a": late}},
	}[state]
}

func copied(from, to string, state CopyState) edit {
	return func(c *Change) {
		folders(from+" "+to, "")(c)
		c.Host.Copies[Copy{from, to}] = factsOf(state, from)
	}
}

// persist adds a mount unit, as impermanence does.
func persist(folder string) edit {
	return add(unitsFolder+system.Mount{Point: folder}.Unit(), "What=/data"+folder+"\nWhere="+folder+"\nType=none\nOptions=bind")
}

func noLongerPersist(folder string) edit {
	return func(c *Change) {
		both(persist(folder))(c)
		remove(unitsFolder + system.Mount{Point: folder}.Unit())(c)
		c.Host.Mounted, c.Host.HasFiles[folder] = append(c.Host.Mounted, folder), true
	}
}

func service(before, after string) edit {
	return func(c *Change) {
		c.Old.setUnit("app.service", before+"\n")
		c.New.setUnit("app.service", after+"\n")
	}
}

// replacedService removes a service with its state in /var/lib/a, and adds another.
func replacedService(command, state string) edit {
	return func(c *Change) {
		c.Old.setUnit("a.service", "ExecStart=/bin/db /run/a/conf\nStateDirectory=a\n")
		unit("b.service", "ExecStart="+command+"\nStateDirectory="+state)(c)
		onlyOldState(c)
	}
}

var onlyOldState = folders("/var/lib/a", "/var/lib/b /var/lib/private/b")

var (
	stateMoved = service("StateDirectory=a", "StateDirectory=b")
	noData     = replace(fstab, dataLine, "")
)

var undeclaredRoot = both(replace(fstab, "/dev/disk/by-label/nixos / ext4 defaults 0 1\n", ""))

const persistUnit = unitsFolder + "persist-file.service"

func persistFile(file string) edit {
	return add(persistUnit, "Description=Bind mount or link /data"+file+" to "+file)
}

func hasHome(user string) edit {
	return replace(accountsFile, `"users":[`, `"users":[{"name":"`+user+`","home":"/home/`+user+`"},`)
}

var dataCases = []ruleCase{
	{"unmounted", "unmount", []edit{replace(fstab, dataLine, "")}},
	{"moved", "", []edit{replace(fstab, " /data ", " /srv ")}},
	{"mounted by a unit", "", []edit{replace(fstab, dataLine, ""), add(unitsFolder+"data.mount", "What=LABEL=data\nWhere=/data")}},
	{"not in use", "", []edit{replace(fstab, dataLine, ""), func(c *Change) { c.Host.Mounted = nil }}},
	{"an export removed", "", []edit{both(replace(fstab, dataLine, "/srv /data none bind\n")), replace(fstab, "/srv /data none bind\n", "")}},
	{"envfs removed", "", []edit{both(replace(fstab, dataLine, "none /data envfs nofail\n")), replace(fstab, "none /data envfs nofail\n", "")}},
	{"tmpfs removed", "", []edit{replace(fstab, "tmpfs /scratch tmpfs defaults 0 0", "")}},
	{"another disk", "other-device", []edit{replace(fstab, "disk/by-label/data", "sdc")}},
	{"another subvolume", "other-device", []edit{both(replace(fstab, "/data ext4 defaults", "/data btrfs subvol=a")), replace(fstab, "subvol=a", "subvol=b")}},
	{"another name of the disk", "", []edit{replace(fstab, "/dev/disk/by-label/data", "UUID=2")}},

	{"a folder covered", "hidden-files", []edit{persist("/srv"), folders("/srv", "/data/srv")}},
	{"copied first", "", []edit{persist("/srv"), folders("/srv /data/srv", "")}},
	{"an empty folder covered", "", []edit{persist("/srv"), folders("", "/srv /data/srv")}},
	{"a cache covered", "", []edit{persist("/var/cache"), folders("/var/cache", "/data/var/cache")}},
	{"covered by an empty disk", "hidden-files", []edit{add(fstab, "/dev/sdc /srv ext4 nofail"), folders("/srv", "/dev/sdc")}},
	{"covered by an unread disk", "hidden-files: mount /dev/sdc at /mnt/new", []edit{add(fstab, "/dev/sdc /srv xfs defaults"), folders("/srv", "")}},
	{"covered from a disk that isn't mounted yet", "hidden-files: cp -a /srv/. /mnt/new/a", []edit{add(fstab, "/dev/sdc /x xfs defaults\n/x/a /srv none bind"), folders("/srv", "/x/a")}},
	{"covered by tmpfs", "hidden-files", []edit{add(fstab, "tmpfs /srv tmpfs defaults"), folders("/srv", "")}},
	{"covered only by hand", "", []edit{add(fstab, "tmpfs /srv tmpfs noauto"), folders("/srv", "")}},
	{"bound onto itself", "", []edit{add(fstab, "/srv /srv none bind,noexec"), folders("/srv", "")}},
	{"moved, and bound to the old place", "", []edit{replace(fstab, dataLine, "UUID=2 /x ext4 defaults\n/x /data none bind\n")}},
	{"moved, and an empty part bound", "other-device", []edit{replace(fstab, " /data ", " /x "), add(fstab, "/x/a /data none bind"), folders("", "/data/a")}},
	{"moved from under a service's second setting", "unmount", []edit{both(unit("app.service", "ExecStart=/bin/app\nEnvironment=DIR=/data/app")), replace(fstab, " /data ", " /x ")}},
	{"moved from under a service", "unmount", []edit{both(unit("app.service", "WorkingDirectory=/data/app")), replace(fstab, " /data ", " /x ")}},

	{"no longer persisted", "unmount", []edit{noLongerPersist("/srv")}},
	{"no longer persisted, and / is not declared", "unmount", []edit{undeclaredRoot, noLongerPersist("/srv")}},
	{"unmounted, and / is not declared", "unmount", []edit{undeclaredRoot, noData, folders("/data", "")}},
	{"no longer persisted on a disk that was mounted by hand", "unmount", []edit{
		noLongerPersist("/x/a"), add(fstab, "/dev/sdc /x ext4"), mountedAt("/dev/sdc", View{"/", "/x"}), func(c *Change) { c.Host.Mounted = append(c.Host.Mounted, "/x") },
	}},
	{"copied first, and / is not declared", "", []edit{undeclaredRoot, persist("/srv"), folders("/srv /data/srv", "")}},
	{"no longer persisted, and empty", "", []edit{noLongerPersist("/srv"), folders("", "/srv")}},
	{"its parent persisted instead", "", []edit{noLongerPersist("/srv/a"), persist("/srv"), folders("/srv /data/srv", "")}},
	{"removed with its service", "", []edit{noLongerPersist("/var/lib/a"), service("StateDirectory=a", "")}},
	{"removed without its service", "unmount", []edit{noLongerPersist("/var/lib/a"), service("StateDirectory=a", "StateDirectory=a")}},
	{"a file no longer persisted", "unmount", []edit{
		both(add(unitsFolder+"persist-key.service", "Description=Bind mount or link /data/etc/key to '/etc/key'")), remove(unitsFolder + "persist-key.service"), folders("/etc/key", ""),
	}},

	{"state moved", "state-directory", []edit{service("StateDirectory=a", "StateDirectory=b"), onlyOldState}},
	{"state moved by an argument", "state-directory", []edit{service("ExecStart=db --datadir=/var/lib/a", "ExecStart=db --datadir=/var/lib/b"), onlyOldState}},
	{"state copied for a dynamic user", "", []edit{service("StateDirectory=a", "StateDirectory=b"), onlyOldState, folders("/var/lib/private/b", "")}},
	{"state bound to the new place", "", []edit{service("StateDirectory=a", "StateDirectory=b"), onlyOldState, add(fstab, "/var/lib/a /var/lib/b none bind")}},
	{"state of a dynamic user moved", "state-directory: cp -a /var/lib/a/. /var/lib/private/b", []edit{
		kind("/var/lib/a", isLink),
		service("StateDirectory=a\nDynamicUser=yes", "StateDirectory=b\nDynamicUser=yes"), onlyOldState,
	}},
	{"service renamed", "state-directory", []edit{replacedService("/bin/db /run/b/conf", "b")}},
	{"service renamed, same state", "", []edit{replacedService("/bin/db /run/a/conf", "a")}},
	{"service renamed, state copied", "", []edit{replacedService("/bin/db /run/b/conf", "b"), folders("/var/lib/b", "")}},
	{"service renamed, state still used", "", []edit{replacedService("/bin/db /run/b/conf", "b"), keepsState}},
	{"service replaced by another program", "", []edit{replacedService("/bin/web /run/b/conf", "b")}},
	{"service replaced, other arguments", "", []edit{replacedService("/bin/db other", "b")}},
	{"no state yet", "", []edit{service("StateDirectory=a", "StateDirectory=b"), onlyOldState, folders("", "/var/lib/a")}},
	{"a second state folder", "", []edit{service("StateDirectory=a", "StateDirectory=a b"), onlyOldState}},
	{"the service moves its state", "state-directory?", []edit{service("StateDirectory=a", "StateDirectory=b\nExecStartPre=cp -a /var/lib/a/. ."), onlyOldState}},

	{"the second new mount covers files", "hidden-files: in /srv would be hidden by a mount of /data/srv", []edit{
		persist("/backup"), persist("/srv"), folders("/srv", "/data/srv"),
	}},
	{"covered on first use", "hidden-files", []edit{add(fstab, "tmpfs /srv tmpfs noauto,x-systemd.automount"), folders("/srv", "")}},
	{"an unreadable folder covered", "hidden-files?", []edit{add(fstab, "tmpfs /opt tmpfs")}},
	{"an unreadable folder bound onto itself", "", []edit{add(fstab, "/opt /opt none bind")}},
	{"covered by an overlay", "", []edit{add(fstab, "overlay /srv overlay lowerdir=/srv"), folders("/srv", "")}},
	{"mounted by hand already", "", []edit{add(fstab, "/dev/sdc /srv ext4"), folders("/srv", ""), func(c *Change) { c.Host.Mounted = []string{"/srv"} }}},
	{"a missing disk covers nothing", "", []edit{add(fstab, "/dev/sdz /srv ext4 nofail"), folders("/srv", "")}},
	{"swap and single files cover nothing", "", []edit{add(fstab, "/dev/sdc none swap"), persistFile("/etc/key")}},
	{"a first fstab", "", []edit{both(remove(fstab)), add(fstab, "/dev/sdc / ext4"), func(c *Change) { c.Host.Mounted = nil }}},

	{"unmounted beside another change", "unmount: /data (/dev/disk/by-label/data)", []edit{noData, add(fstab, "/dev/sdc /backup ext4")}},
	{"an empty disk unmounted", "unmount", []edit{noData, folders("", "/data")}},
	{"a disk removed with its service", "", []edit{
		formerly(fstab, "/dev/sdc /var/lib/a ext4"), service("StateDirectory=a", ""), func(c *Change) { c.Host.Mounted = []string{"/var/lib/a"} },
	}},
	{"another subvolume mounted elsewhere", "unmount", []edit{noData, formerly(fstab, "/dev/sdc /data btrfs subvol=a"), add(fstab, "/dev/sdc /x btrfs subvol=b")}},
	{"unmounted in a container", "", []edit{inContainer, noData}},
	{"no longer persisted in a container", "unmount", []edit{inContainer, noLongerPersist("/srv/a")}},
	{"no fstab any more", "", []edit{remove(fstab)}},
	{"ZFS mounts the dataset itself", "", []edit{pool("/data"), formerly(fstab, "tank/data /data zfs"), noData}},
	{"a legacy dataset unmounted", "unmount", []edit{pool("legacy"), formerly(fstab, "tank/data /data zfs"), noData}},
	{"/home is more than one service's state", "unmount", []edit{noLongerPersist("/home"), service("WorkingDirectory=/home/app", "")}},
	{"removed with its dynamic user's service", "", []edit{noLongerPersist("/var/lib/private/a"), service("StateDirectory=a", "")}},
	{"a missing file no longer persisted", "", []edit{both(persistFile("/etc/key")), remove(persistUnit), folders("", "/etc/key")}},
	{"a log no longer persisted", "", []edit{both(persistFile("/var/log/a")), remove(persistUnit), folders("/var/log/a", "")}},
	{"host keys read from the disk instead", "", []edit{noLongerPersist("/etc/ssh"), add(sshdConfig, "HostKey /data/etc/ssh/key")}},
	{"host keys no longer persisted", "unmount", []edit{noLongerPersist("/etc/ssh")}},
	{"/srv is more than the host keys", "unmount", []edit{noLongerPersist("/srv"), add(sshdConfig, "HostKey /data/srv/key")}},

	{"a disk replaced by tmpfs", "other-device: from tmpfs, but its files are on /dev/disk/by-label/data", []edit{
		add(fstab, "tmpfs /backup tmpfs\ntmpfs /data tmpfs"),
	}},
	{"/tmp moves to tmpfs", "", []edit{
		formerly(fstab, "/dev/sdc /tmp ext4"), add(fstab, "tmpfs /tmp tmpfs"), func(c *Change) { c.Host.Mounted = []string{"/tmp"} },
	}},
	{"an unused disk replaced", "", []edit{formerly(fstab, "UUID=2 /x ext4"), add(fstab, "/dev/sdc /x ext4")}},
	{"the default subvolume named", "", []edit{formerly(fstab, "/dev/sdc /data btrfs"), add(fstab, "/dev/sdc /data btrfs subvol=a")}},
	{"the default subvolume no longer named", "", []edit{formerly(fstab, "/dev/sdc /data btrfs subvol=a"), add(fstab, "/dev/sdc /data btrfs")}},
	{"a subvolume replaced", "other-device: from subvolume b of /dev/sdc", []edit{
		formerly(fstab, "/dev/sdc /data btrfs subvol=a"), add(fstab, "/dev/sdc /data btrfs subvol=b"),
	}},
	{"the old name of the disk is gone", "", []edit{formerly(fstab, "LABEL=old /data ext4")}},
	{"a bind mount replaced by an unread disk", "other-device?", []edit{noLongerPersist("/srv"), add(fstab, "/dev/sdc /srv xfs")}},
	{"a bind mount replaced by a copy", "", []edit{noLongerPersist("/srv"), add(fstab, "/dev/sdc /srv ext4"), folders("/dev/sdc", "")}},

	{"state moved to an unreadable folder", "state-directory: in /var/lib/b, and the host has not shown", []edit{stateMoved, folders("/var/lib/a", "")}},
	{"unreadable state moved", "state-directory", []edit{stateMoved, folders("", "/var/lib/b /var/lib/private/b")}},
	{"a script may move the state", "state-directory?", []edit{
		service("StateDirectory=a", "StateDirectory=b\nExecStart=/etc/start"), onlyOldState, func(c *Change) { c.New.System.Files["etc/start"] = "mv /var/lib/a ." },
	}},
	{"state moved into a subfolder", "state-directory: empty /srv/v2; its files are in /srv", []edit{
		service("ExecStart=db --dbpath /srv", "ExecStart=db --dbpath /srv/v2"), folders("/srv", "/srv/v2"),
	}},
	{"state moved to a longer name", "state-directory", []edit{service("ExecStart=db --dbpath /srv", "ExecStart=db --dbpath /srv2"), folders("/srv", "/srv2")}},
	{"two services share the moved state", "state-directory", []edit{
		both(unit("b.service", "StateDirectory=a")), unit("b.service", "StateDirectory=b"), stateMoved, onlyOldState,
	}},
	{"only the second service has state", "state-directory: app.service", []edit{
		both(unit("a.service", "StateDirectory=c")), unit("a.service", "StateDirectory=b"), stateMoved, onlyOldState, folders("", "/var/lib/c"),
	}},
	{"PostgreSQL's state has its own rule", "", []edit{
		both(unit("db.service", "StateDirectory=a\nEnvironment=PGDATA=/var/lib/a")), unit("db.service", "StateDirectory=b\nEnvironment=PGDATA=/var/lib/b"), onlyOldState,
	}},
	{"a second instance beside the old one", "", []edit{replacedService("/bin/db /run/b/conf", "b"), unit("a.service", "ExecStart=/bin/db")}},
	{"renamed, with a second folder", "state-directory", []edit{replacedService("/bin/db /run/b/conf", "b c")}},
	{"renamed, and another service removed", "state-directory", []edit{
		replacedService("/bin/db /run/b/conf", "b"), func(c *Change) { c.Old.setUnit("0.service", "ExecStart=/bin/x") },
	}},

	{"the advice for a move", "state-directory: run `systemctl stop app.service app.socket`. Then run `mkdir -p /data/var/lib/b && cp -a /var/lib/a/. /data/var/lib/b`", []edit{
		both(unit("app.socket", "ListenStream=1")), stateMoved, persist("/var/lib/b"), onlyOldState, folders("", "/data/var/lib/b"),
	}},
	{"copied one level too deep", "state-directory: all that is in /var/lib/b/a up one level", []edit{stateMoved, copied("/var/lib/a", "/var/lib/b", nested)}},
	{"moved one level too deep", "state-directory", []edit{stateMoved, copied("/var/lib/a", "/var/lib/b", nested), folders("", "/var/lib/a")}},
	{"copied too early", "state-directory: outdated copy", []edit{stateMoved, copied("/var/lib/a", "/var/lib/b", outdated)}},
	{"a copy that is too large to judge", "state-directory", []edit{stateMoved, copied("/var/lib/a", "/var/lib/b", "")}},
	{"an outdated copy mounted", "hidden-files: outdated copy", []edit{persist("/srv"), copied("/srv", "/data/srv", outdated)}},
	{"a copy mounted one level too high", "hidden-files: one level too deep", []edit{persist("/srv"), copied("/srv", "/data/srv", nested)}},
	{"a bind mount gets an outdated source", "other-device: outdated copy", []edit{
		noLongerPersist("/srv"), add(fstab, "/data/b /srv none bind"), copied("/srv", "/data/b", outdated),
	}},
	{"another file for a setting", "", []edit{service("Environment=DB=/srv/a", "Environment=DB=/srv/b"), kind("/srv/a", isFile), folders("", "/srv/b")}},
	{"another database file", "state-directory", []edit{service("Environment=DB=/srv/a.db", "Environment=DB=/srv/b.db"), kind("/srv/a.db", isFile), folders("", "/srv/b.db")}},
	{"a folder that may have no data", "state-directory?", []edit{service("Environment=X=/srv/a", "Environment=X=/srv/b"), folders("/srv/a", "/srv/b")}},
	{"removed with a service that only names it", "", []edit{noLongerPersist("/srv/a"), service("ExecStart=/bin/cat /srv/a/notes", "")}},
	{"another service still names it", "unmount", []edit{noLongerPersist("/srv/a"), service("ExecStart=/bin/cat /srv/a/notes", ""), unit("b.service", "Environment=A=/srv/a")}},
	{"it is inside the state of a service that stays", "unmount", []edit{noLongerPersist("/var/lib/a/b"), service("StateDirectory=a a/b", "StateDirectory=a")}},
	{"it is the source of a mount that stays", "unmount", []edit{both(persist("/srv")), noData, service("WorkingDirectory=/data/a", "")}},
	{"removed with its user", "", []edit{both(hasHome("bob")), noLongerPersist("/home/bob"), replace(accountsFile, `"home":"/home/bob"`, `"home":""`)}},
	{"removed without its user", "unmount", []edit{both(hasHome("bob")), noLongerPersist("/home/bob")}},

	{"copied to a newly persisted parent", "", []edit{noLongerPersist("/srv/a"), add(fstab, "/data/new /srv none bind"), folders("/data/new /data/new/a", "")}},
	{"a swap file covers nothing", "", []edit{add(fstab, "/swap none swap"), folders("/swap", "")}},
	{"state moved beside an unchanged service", "state-directory", []edit{both(unit("a.service", "")), stateMoved, onlyOldState}},
	{"renamed beside an unchanged service", "state-directory", []edit{both(unit("0.service", "")), replacedService("/bin/db /run/b/conf", "b")}},
	{"a doubt doesn't hide the next service", "state-directory state-directory?", []edit{
		both(unit("a.service", "Environment=A=/srv/c")), unit("a.service", "Environment=A=/srv/d"), stateMoved, onlyOldState,
	}},
	{"a service moves its state up", "state-directory?", []edit{
		service("WorkingDirectory=/srv/a/b", "WorkingDirectory=/srv/a\nExecStartPre=mv /srv/a/b/db ."), folders("/srv/a/b", "/srv/a"),
	}},
}

func TestDataRules(t *testing.T) { check(t, dataCases) }

func TestMovedMounts(t *testing.T) {
	moves := replace(fstab, " /data ", " /x ")
	names := func(line string) edit { return unit("app.service", line) }
	check(t, []ruleCase{
		{"a command stays behind", "unmount: app.service still uses /data/app", []edit{moves, names("ExecStart=a --profile=/data/app")}},
		{"a variable does", "unmount", []edit{moves, names(`Environment="LIBRARY=/data"`)}},
		{"the service moves too", "", []edit{moves, names("ExecStart=a /x/data /database")}},
		{"only its description stays", "", []edit{moves, names("Description=Serves /data")}},
		{"a link leads to the new place", "", []edit{moves, names("ExecStart=a /data/app"), tmpfiles("L+ /data - - - - /x")}},
		{"both move into the old place", "", []edit{replace(fstab, " /data ", " /data/a "), folders("", "/data/a"), names("ExecStart=a /data/a/b")}},
	})
}
