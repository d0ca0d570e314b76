package danger

import (
	"strings"
	"testing"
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

// persist adds a mount unit, as impermanence does.
func persist(folder string) edit {
	return add(unitsFolder+mount{point: folder}.unit(), "What=/data"+folder+"\nWhere="+folder+"\nType=none\nOptions=bind")
}

func noLongerPersist(folder string) edit {
	return func(c *Change) {
		both(persist(folder))(c)
		remove(unitsFolder + mount{point: folder}.unit())(c)
		c.Host.Mounted, c.Host.HasFiles[folder] = append(c.Host.Mounted, folder), true
	}
}

func service(before, after string) edit {
	return func(c *Change) { c.Old.Units["app.service"], c.New.Units["app.service"] = before+"\n", after+"\n" }
}

// replacedService removes a service with its state in /var/lib/a, and adds another.
func replacedService(command, state string) edit {
	return func(c *Change) {
		c.Old.Units["a.service"] = "ExecStart=/bin/db /run/a/conf\nStateDirectory=a\n"
		unit("b.service", "ExecStart="+command+"\nStateDirectory="+state)(c)
		onlyOldState(c)
	}
}

var onlyOldState = folders("/var/lib/a", "/var/lib/b /var/lib/private/b")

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
	{"covered by an unread disk", "hidden-files?", []edit{add(fstab, "/dev/sdc /srv xfs defaults"), folders("/srv", "")}},
	{"covered from a disk that isn't mounted yet", "hidden-files?", []edit{add(fstab, "/dev/sdc /x xfs defaults\n/x/a /srv none bind"), folders("/srv", "/x/a")}},
	{"covered by tmpfs", "hidden-files", []edit{add(fstab, "tmpfs /srv tmpfs defaults"), folders("/srv", "")}},
	{"covered only by hand", "", []edit{add(fstab, "tmpfs /srv tmpfs noauto"), folders("/srv", "")}},
	{"bound onto itself", "", []edit{add(fstab, "/srv /srv none bind,noexec"), folders("/srv", "")}},
	{"moved, and bound to the old place", "", []edit{replace(fstab, dataLine, "UUID=2 /x ext4 defaults\n/x /data none bind\n")}},
	{"moved, and an empty part bound", "other-device", []edit{replace(fstab, " /data ", " /x "), add(fstab, "/x/a /data none bind"), folders("", "/data/a")}},
	{"moved from under a service", "unmount", []edit{both(unit("app.service", "WorkingDirectory=/data/app")), replace(fstab, " /data ", " /x ")}},

	{"no longer persisted", "unmount", []edit{noLongerPersist("/srv")}},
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
	{"service renamed", "state-directory", []edit{replacedService("/bin/db /run/b/conf", "b")}},
	{"service renamed, same state", "", []edit{replacedService("/bin/db /run/a/conf", "a")}},
	{"service renamed, state copied", "", []edit{replacedService("/bin/db /run/b/conf", "b"), folders("/var/lib/b", "")}},
	{"service renamed, state still used", "", []edit{replacedService("/bin/db /run/b/conf", "b"), keepsState}},
	{"service replaced by another program", "", []edit{replacedService("/bin/web /run/b/conf", "b")}},
	{"service replaced, other arguments", "", []edit{replacedService("/bin/db other", "b")}},
	{"no state yet", "", []edit{service("StateDirectory=a", "StateDirectory=b"), onlyOldState, folders("", "/var/lib/a")}},
	{"a second state folder", "", []edit{service("StateDirectory=a", "StateDirectory=a b"), onlyOldState}},
	{"the service moves its state", "state-directory?", []edit{service("StateDirectory=a", "StateDirectory=b\nExecStartPre=cp -a /var/lib/a/. ."), onlyOldState}},
}

func TestDataRules(t *testing.T) { check(t, dataCases) }
