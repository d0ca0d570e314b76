package danger

import (
	"slices"
	"strings"
	"testing"
)

func TestWhatOurRebootErases(t *testing.T) {
	const ledger, home = "/var/lib/ledger", "%h/.ssh/authorized_keys"
	const keepsState = "[Service]\nStateDirectory=ledger\n"
	onTmpfs := func(paths ...string) edit { return func(c *Change) { c.Host.Volatile = paths } }
	tmpfsRoot := both(replace(fstab, "/dev/disk/by-label/nixos / ext4 defaults", "tmpfs / tmpfs mode=755"))
	data := func(edits ...edit) []edit {
		return slices.Concat([]edit{tmpfsRoot, onTmpfs(ledger)}, edits, []edit{unit("ledger.service", keepsState)})
	}
	key := func(edits ...edit) []edit {
		byHand := func(c *Change) { c.Host.KeyFiles[home] = []string{myKey} }
		return append([]edit{both(replace(keysFolder+"ann", myKey, otherKey)), byHand, onTmpfs(home)}, edits...)
	}
	tunnel := func(secret string, edits ...edit) []edit {
		through := func(c *Change) { c.Host.Tunnels = []string{"door.service"} }
		return append([]edit{through, unit("door.service", "[Service]\nEnvironmentFile="+secret+"\n")}, edits...)
	}
	const ours = "/run/deploy-ssh-secrets/door"
	for _, tt := range []ruleCase{
		{"a new service", "state-directory:" + ledger, data()},
		{"on a tmpfs that somebody has mounted", "state-directory:" + ledger, data()[1:]},
		{"its folder is empty, or on a disk", "", data(onTmpfs())},
		{"it has been through a boot", "", data(both(unit("ledger.service", "[Service]\n")))},
		{"under another name", "", data(both(unit("books.service", keepsState)))},
		{"the new system persists it", "", data(add(fstab, "/data/lib /var/lib none bind"))},
		{"or a part of it", "", data(add(fstab, "/data/db "+ledger+"/db none bind"))},
		{"a service of NixOS itself", "", []edit{tmpfsRoot, onTmpfs(ledger), unit("systemd-ledger.service", keepsState)}},
		{"a cache", "", []edit{tmpfsRoot, onTmpfs("/var/cache/ledger"), unit("ledger.service", "[Service]\nCacheDirectory=ledger\n")}},

		{"a key that was added by hand", "login-key:ann", key()},
		{"the booted system had other key files", "login-key:ann", key(func(c *Change) { delete(c.Old.Files, sshdConfig) })},
		{"on a disk", "", key(onTmpfs())},
		{"the new system declares it", "", key(add(keysFolder+"ann", myKey))},
		{"in a file of its own in /etc", "", key(both(replace(sshdConfig, home, "/etc/keys")), onTmpfs("/etc/keys"), func(c *Change) { c.Host.KeyFiles["/etc/keys"] = []string{myKey} })},
		{"cloud-init puts it back", "", key(unit("cloud-init.service", "[Service]\nExecStart=/bin/true\n"))},
		{"so does a unit of one's own", "", key(unit("keys.service", "[Service]\nExecStart=cp /data/keys /home/ann/.ssh/authorized_keys\n"))},
		{"a command may know it", "", key(add(sshdConfig, "AuthorizedKeysCommand /bin/keys"))},
		{"we have a certificate", "", key(func(c *Change) { c.Host.Key = CertificateLogin })},
		{"the log doesn't say which key is ours", "", key(func(c *Change) { c.Host.Key = "" })},
		{"Tailscale has let us in", "", key(overTailscaleSSH)},

		{"our tunnel needs one of our secrets", "vpn:" + usual().Host.Local.Addr().String(), tunnel(ours)},
		{"one of agenix", "", tunnel("/run/agenix/door")},
		{"we come another way", "", tunnel(ours, func(c *Change) { c.Host.Tunnels = nil })},
		{"or could", "", tunnel(ours, func(c *Change) { c.Login.HasFallback = true })},
	} {
		c := usual()
		for _, e := range tt.edits {
			e(c)
		}
		c.Old.reread()
		c.New.reread()
		q := c.RebootQuestions()
		c.Host.Volatile = slices.DeleteFunc(slices.Clone(c.Host.Volatile), func(path string) bool { return !slices.Contains(append(q.Volatile, q.KeyFiles...), path) })
		var got []string
		for _, d := range c.ErasedByReboot() {
			got = append(got, d.Acceptance())
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: expected %q, got %q", tt.name, tt.want, got)
		}
	}
}
