package danger

import "testing"

func TestPreview(t *testing.T) {
	for _, tt := range []struct{ name, before, after, file, want string }{
		{"nothing changes", "", "", "/data/a", "/data/a"},
		{"a name that begins like a mount point", "", "/dev/sdc /x ext4", "/xy", "/xy"},
		{"a bind mount", "", "/data/a /x none bind", "/x/b", "/data/a/b"},
		{"a chain of bind mounts", "", "/data/a /y none bind\n/y/b /x none rbind", "/x/c", "/data/a/b/c"},
		{"a bind mount onto itself", "", "/x /x none bind", "/x/a", "/x/a"},
		{"a disk moves", "/dev/sdc /y ext4", "/dev/sdc /x ext4", "/x/a", "/y/a"},
		{"another name for a disk", "", "UUID=2 /data ext4", "/data/a", "/data/a"},
		{"a subvolume of a mounted disk", "/dev/sdc /y btrfs", "/dev/sdc /x btrfs subvol=s", "/x/a", "/y/s/a"},
		{"a subvolume that isn't mounted", "/dev/sdc /x btrfs subvol=r", "/dev/sdc /x btrfs subvol=s", "/x", ""},
		{"the top of a new disk", "", "/dev/sdc /x ext4", "/x", "/dev/sdc"},
		{"inside a new disk", "", "/dev/sdc /x ext4", "/x/a", ""},
		{"another NFS server", "a:/ /x nfs", "b:/ /x nfs", "/x", ""},
		{"what a mount now covers", "/dev/sdc /x ext4", "", "/x/a", ""},
		{"a second tmpfs", "", "tmpfs /x tmpfs", "/x/a", ""},
		{"another name for a tmpfs", "", "none /scratch tmpfs", "/scratch/a", "/scratch/a"},
		{"ramfs replaces tmpfs", "none /x tmpfs", "none /x ramfs", "/x", ""},
		{"tmpfs replaces ramfs", "none /x ramfs", "none /x tmpfs", "/x", ""},
		{"a swap file", "", "/data/swap none swap", "/data/swap", "/data/swap"},
	} {
		if got := changed(formerly(fstab, tt.before), add(fstab, tt.after)).preview(tt.file); got != tt.want {
			t.Errorf("%s: expected %q, got %q", tt.name, tt.want, got)
		}
	}
}

func TestWillHaveFiles(t *testing.T) {
	c := changed(add(fstab, "/dev/empty /a ext4\n/dev/full /b ext4\ntmpfs /c tmpfs"))
	folders("/dev/full /scratch /c", "/dev/empty")(c)
	for folder, want := range map[string]match{"/a": no, "/a/inner": no, "/b": yes, "/b/inner": maybe, "/c": no, "/scratch": yes} {
		if got := c.willHaveFiles(folder); got != want {
			t.Errorf("%s: expected %v, got %v", folder, want, got)
		}
	}
}
