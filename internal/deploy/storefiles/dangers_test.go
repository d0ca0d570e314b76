package storefiles

import (
	"context"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// withoutNix knows the closure of a system, but not which path refers to which.
type withoutNix struct {
	files.Store
	closure []string
}

func (s withoutNix) References(context.Context, []string) (map[string][]string, error) {
	all := map[string][]string{}
	for _, p := range s.closure {
		all[p] = nil
	}
	return all, nil
}

// models reads the new system first, as a deploy does.
func models(t *testing.T, old, new files.System) (before, after *system.System) {
	t.Helper()
	r := system.NewReader(danger.Wanted("root"))
	for _, s := range []files.System{new, old} {
		if err := r.Read(t.Context(), withoutNix{s.Store, append(s.Closure, s.Toplevel)}, s.Toplevel); err != nil {
			t.Fatal(err)
		}
	}
	return r.Systems[old.Toplevel], r.Systems[new.Toplevel]
}

func pair(t *testing.T, old, new files.System) (before, after danger.System, err error) {
	was, is := models(t, old, new)
	return danger.Pair(t.Context(), was, is)
}

// compareWithUnits lets the comparison predict a switch. It counts only the exchanges of the comparison itself.
func compareWithUnits(t *testing.T, old, new files.System) (*files.Comparison, error) {
	uncounted := old
	uncounted.Store = new.Store
	was, is := models(t, uncounted, new)
	old.Switch, new.Switch = was.ForSwitch(), is.ForSwitch()
	return files.Compare(t.Context(), old, new, packages.Diff(old.Closure, new.Closure).Changed)
}

func TestReadingForDangers(t *testing.T) {
	dir := storeDir(t)
	system := func(greeting, port string) files.System {
		d := newDraft(t, dir)
		d.users("root")
		d.inEtc("greeting", greeting)
		d.unit("app.service", greeting)
		d.unit("firewall.service", "ExecStart=@"+d.path("firewall-start", map[string]string{"bin/firewall-start": "open " + port})+"/bin/firewall-start x\n")
		d.unit("dhcpcd.service", "ExecStart=@dhcpcd --quiet --config "+d.file("dhcpcd.conf", "allowinterfaces ens3")+"\n")
		d.units["sshd.service"] = "->" + d.path("unit-sshd.service-disabled", map[string]string{"sshd.service": "->/dev/null"}) + "/sshd.service"
		s := d.system("1")
		s.Store = Here{Dir: dir}
		return s
	}
	for port, differs := range map[string]bool{"22": false, "80": true} {
		old, exchanges := system("hello", "22"), 0
		old.Store = There{Host: countingShell{&exchanges}, Dir: dir}
		before, after, err := pair(t, old, system("bye", port))
		if err != nil {
			t.Fatal(err)
		}
		if c := (danger.Change{Old: before, New: after}); c.Differs() != differs || (!differs && exchanges > 3) {
			t.Errorf("port %s: differs is %v after %d exchanges", port, c.Differs(), exchanges)
		}
		if len(after.Files) != 3 || !strings.Contains(after.Files["etc/systemd/system/dhcpcd.service"], "ens3") ||
			!strings.Contains(after.Files["etc/systemd/system/firewall.service"], "open "+port) || after.Files["users-groups.json"] == "" {
			t.Errorf("%q", after.Files)
		}
	}
}

func TestFactsScript(t *testing.T) {
	tooltest.CheckScript(t, "facts", factsText("root", danger.Questions{}))
	dir := storeDir(t)
	me, err := user.Current()
	if err != nil {
		t.Skip(err)
	}
	keys := filepath.Join(dir, me.Username)
	if err := os.WriteFile(keys, []byte("private text\n# ssh-rsa AAAAold\nrestrict ssh-ed25519 AAAAnew me\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	q := danger.Questions{Paths: []string{keys, dir + "/missing"}, KeyFiles: []string{dir + "/%u", dir + "/missing", dir, "%k"}}
	if err := os.MkdirAll(dir+"/empty/inner", 0o755); err != nil {
		t.Fatal(err)
	}
	q.Folders, q.HostKeys = []string{dir, dir + "/empty", dir + "/missing"}, []string{keys, dir + "/missing"}
	h, err := There{Host: localShell{}, Dir: dir}.Facts(t.Context(), me.Username, q)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string]string{keys: keys}, h.Paths); diff != "" || !slices.Contains(h.Mounted, "/proc") {
		t.Errorf("mounted: %q; -want +got\n%s", h.Mounted, diff)
	}
	if info, err := os.Stat(keys); err != nil || len(h.Modified) != 1 || !h.Modified[keys].Equal(info.ModTime()) {
		t.Errorf("modified: %v, %v", h.Modified, err)
	}
	if diff := cmp.Diff(map[string]bool{dir: true, dir + "/empty": false, dir + "/missing": false}, h.HasFiles); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	if diff := cmp.Diff(map[string]string{dir + "/missing": ""}, h.HostKeys); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	if diff := cmp.Diff(map[string][]string{dir + "/%u": {"ssh-ed25519 AAAAnew"}, dir + "/missing": nil}, h.KeyFiles); diff != "" && h.Groups != nil {
		t.Errorf("-want +got\n%s", diff)
	}
}

func TestParseFacts(t *testing.T) {
	const answer = `server sshd
accepted Accepted publickey for ann from fe80::2%eth0 port 5 ssh2: ED25519 SHA256:abc
connection [fe80::1]%eth0:22 [fe80::2]:5
via eth0
via eth0
gateway fe80::9
leased yes
interface eth0
mac 02:00
altname ens3
driver /	ext4
driver /	nvme
block sda2 sda crypto_LUKS
block dm-0 sda2 ext4
block sdb  LVM2_member
mounted /my\040data
`
	want := danger.Host{
		Server: "sshd", Key: "SHA256:abc", Local: netip.MustParseAddrPort("[fe80::1]:22"), Peer: netip.MustParseAddrPort("[fe80::2]:5"),
		Via: []string{"eth0"}, Encrypted: true, Closed: true, Mounted: []string{"/my data"},
		Gateway: netip.MustParseAddr("fe80::9"), Leased: true, Interfaces: []string{"eth0", "ens3"},
		Cards: map[string]danger.Card{"eth0": {MAC: "02:00", AltNames: []string{"ens3"}}}, Drivers: map[string][]string{"/": {"ext4", "nvme"}},
	}
	got, err := parseFacts(answer + "end\n")
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty(), cmpopts.EquateComparable(netip.AddrPort{}, netip.Addr{})); diff != "" || err != nil {
		t.Errorf("%v; -want +got\n%s", err, diff)
	}
	if _, err := parseFacts(answer); err == nil {
		t.Error("half an answer was accepted")
	}
}

func TestHostKeyOnTmpfs(t *testing.T) {
	dir := storeDir(t)
	system := func(key string, edit func(*draft)) files.System {
		d := newDraft(t, dir)
		d.unit("sshd.service", "")
		d.inEtc("fstab", "tmpfs / tmpfs mode=755\n/dev/sda /persist ext4 defaults\n")
		d.inEtc("ssh/sshd_config", "HostKey "+key)
		edit(d)
		s := d.system("1")
		s.Store = There{Host: localShell{}, Dir: dir}
		return s
	}
	for name, edit := range map[string]func(*draft){
		"lost":     func(*draft) {},
		"linked":   func(d *draft) { d.etc["etc/ssh/key"] = "->/persist/key" },
		"tmpfiles": func(d *draft) { d.inEtc("tmpfiles.d/key.conf", "C /etc/ssh/key - - - - /persist/key") },
	} {
		before, after, err := pair(t, system("/persist/key", edit), system("/etc/ssh/key", edit))
		if err != nil {
			t.Fatal(err)
		}
		c := danger.Change{Old: before, New: after, Login: danger.Login{HostKeys: []string{"A"}}, Host: danger.Host{
			Server: "sshd", Local: netip.MustParseAddrPort("192.0.2.1:22"), Via: []string{"eth0"},
			HostKeys: map[string]string{"/persist/key": "A", "/etc/ssh/key": "A"},
		}}
		if found, _ := c.Find(); slices.ContainsFunc(found, danger.Danger.StopsBoot) != (name == "lost") {
			t.Errorf("%s: %v", name, found)
		}
	}
}
