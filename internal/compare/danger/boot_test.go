package danger

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

const noDefaults = "DefaultDependencies=no\n"

func usualUnits() units.Folder {
	texts := map[string]string{
		"multi-user.target": "Requires=basic.target\nWants=remote-fs.target network.target\nAfter=basic.target\n",
		"basic.target":      "Requires=sysinit.target\nWants=sockets.target timers.target\nAfter=sysinit.target sockets.target\n" + noDefaults,
		"sysinit.target":    "Wants=local-fs.target\nAfter=local-fs.target\n",
		"local-fs.target":   noDefaults, "remote-fs.target": noDefaults, "timers.target": noDefaults,
		"sockets.target": "", "network.target": "", "rescue.target": "", "network-online.target": "After=network.target\n",
		"sshd.service": "After=network.target\n",
	}
	return folderOf(texts, map[string]string{"default.target": "multi-user.target", "multi-user.target.wants/sshd.service": "sshd.service"})
}

func folderOf(texts, links map[string]string) units.Folder {
	all := map[string]units.File{}
	for name, text := range texts {
		all[name] = units.File{Text: text}
	}
	for name, target := range links {
		all[name] = units.File{Alias: target}
	}
	return units.NewFolder(all)
}

// setUnit keeps the links of the unit.
func (s System) setUnit(name, text string) {
	u := s.Units[name]
	u.Text, u.NoFile = text, false
	s.Units[name] = u
}

func unit(name, text string, wantedBy ...string) edit {
	return func(c *Change) {
		c.New.setUnit(name, text+"\n")
		for _, owner := range wantedBy {
			u, exists := c.New.Units[owner]
			u.Wants, u.NoFile = u.Wants+name+" ", u.NoFile || !exists
			c.New.Units[owner] = u
		}
	}
}

func mask(name string) edit {
	return func(c *Change) { c.New.Units[name] = units.Unit{File: units.File{Masked: true}} }
}

func unwanted(name string) edit {
	return func(c *Change) {
		u := c.New.Units["multi-user.target"]
		u.Wants = strings.ReplaceAll(u.Wants, name+" ", "")
		c.New.Units["multi-user.target"] = u
	}
}

func autoUpgrade(arguments string) edit {
	return func(c *Change) {
		unit("nixos-upgrade.timer", "", "timers.target")(c)
		unit("nixos-upgrade.service", "")(c)
		add(unitsFolder+"nixos-upgrade.service", "Environment=\"NIX_PATH=nixos-config=/etc/nixos/configuration.nix\"\n/bin/nixos-rebuild switch "+arguments)(c)
	}
}

var bootCases = []ruleCase{
	{"nothing wants sshd", "not-at-boot", []edit{unwanted("sshd.service")}},
	{"another service wants sshd", "", []edit{unwanted("sshd.service"), unit("a.service", "Wants=sshd.service", "multi-user.target")}},
	{"a socket starts sshd", "", []edit{unwanted("sshd.service"), unit("sshd.socket", "Accept=true", "sockets.target")}},
	{"a device starts sshd", "", []edit{unwanted("sshd.service"), unit("sshd.service", "", "dev-net-tun.device")}},
	{"rescue mode by default", "not-at-boot", []edit{add(kernelParams, "systemd.unit=rescue.target")}},
	{"sshd requires a typo", "not-at-boot", []edit{unit("sshd.service", "Requires=tailscale.service")}},
	{"nothing wants our DHCP client", "not-at-boot", []edit{leased, both(unit("dhcpcd.service", "", "multi-user.target")), unwanted("dhcpcd.service")}},
	{"nothing wants an unused DHCP client", "", []edit{both(unit("dhcpcd.service", "", "multi-user.target")), unwanted("dhcpcd.service")}},

	{"upgrades from /etc/nixos", "auto-upgrade", []edit{autoUpgrade("--upgrade")}},
	{"upgrades from a flake", "", []edit{autoUpgrade("--refresh --flake /srv/fleet")}},
	{"upgrades from what we deploy", "", []edit{autoUpgrade(""), func(c *Change) { c.New.shipsSource = true }}},
	{"upgrades on the deployer", "", []edit{autoUpgrade(""), func(c *Change) { c.Login.Local = true }}},
	{"a key on a late mount", "late-key", []edit{add(secretKeys, "/data/key")}},
	{"a key on an early mount", "", []edit{add(secretKeys, "/data/key"), replace(fstab, "defaults 0 2", "x-initrd.mount")}},
	{"a second key that is early", "", []edit{add(secretKeys, "/data/key /etc/key")}},

	{"sshd is bound to a masked service", "not-at-boot: it requires a.service", []edit{
		unit("sshd.service", "BindsTo=a.service"), unit("a.service", ""), mask("a.service"),
	}},
	{"sshd requires a service that exists", "", []edit{unit("sshd.service", "Requires=a.service"), unit("a.service", "")}},
	{"sshd requires generated units", "", []edit{unit("sshd.service", "Requires=a@b.service systemd-a.service dev-a.device")}},
	{"the requirement seemed missing before", "", []edit{both(unit("sshd.service", "Requires=a.service"))}},
	{"nothing wants sshd's socket", "not-at-boot: needs sshd.socket", []edit{
		unwanted("sshd.service"), both(unit("sshd.socket", "Accept=yes", "multi-user.target")), unwanted("sshd.socket"),
	}},
	{"the socket starts a broken sshd", "not-at-boot", []edit{unit("sshd.socket", "", "sockets.target"), unit("sshd.service", "Requires=a.service")}},
	{"nothing wants sshd, over Tailscale SSH", "", []edit{overTailscaleSSH, unwanted("sshd.service")}},
	{"nothing wants an sshd that we don't use", "", []edit{foreignSSHD, unwanted("sshd.service")}},
	{"a removed sshd is reported once", "sshd", []edit{noSSHD, func(c *Change) { delete(c.New.Units, "sshd.service") }}},
	{"nothing wants our VPN", "not-at-boot: nothing in multi-user.target", []edit{
		over("tailscale0"), both(unit("tailscaled.service", "", "multi-user.target")), unwanted("tailscaled.service"),
	}},
	{"nothing wants our static address", "not-at-boot", []edit{
		both(unit("network-addresses-eth0.service", "", "multi-user.target")), unwanted("network-addresses-eth0.service"),
	}},
	{"a second DHCP client takes over", "", []edit{
		leased, both(unit("dhcpcd.service", "", "multi-user.target")), unwanted("dhcpcd.service"), networkd("[Network]\nDHCP=yes"),
	}},
	{"a cycle with sshd", "ordering-cycle: sshd.service after a.service after b.service after sshd.service", []edit{
		unit("a.service", "Before=sshd.service\nAfter=b.service", "sshd.service"), unit("b.service", "After=sshd.service", "sshd.service"),
	}},
	{"a cycle before, too", "", []edit{both(unit("a.service", "Before=local-fs.target", "multi-user.target"))}},

	{"upgrades before, too", "", []edit{both(autoUpgrade(""))}},
	{"upgrades only by hand", "", []edit{autoUpgrade(""), func(c *Change) { delete(c.New.Units, "nixos-upgrade.timer") }}},
	{"upgrades from another NIX_PATH", "", []edit{autoUpgrade(""), replace(unitsFolder+"nixos-upgrade.service", "/etc/nixos", "/srv")}},
	{"upgrades by another program", "", []edit{autoUpgrade(""), replace(unitsFolder+"nixos-upgrade.service", "nixos-rebuild", "mine")}},
	{"a key's mount is no longer early", "late-key: need /data/key to decrypt secrets before /data is", []edit{
		add(secretKeys, "/data/key"), both(replace(fstab, "defaults 0 2", "x-initrd.mount")), replace(fstab, "x-initrd.mount", "defaults"),
	}},
	{"a late key before, too", "", []edit{both(add(secretKeys, "/data/key"))}},
	{"a late key in a container", "", []edit{inContainer, add(secretKeys, "/data/key")}},
	{"a key that impermanence links", "", []edit{persistFile("/etc/key"), add(secretKeys, "/etc/key")}},

	{"nothing wants DHCP, and our address is no lease", "", []edit{
		leased, both(unit("dhcpcd.service", "", "multi-user.target")), unwanted("dhcpcd.service"), func(c *Change) { c.Host.Leased = false },
	}},
	{"nothing wants DHCP, and the lease made static", "", []edit{
		leased, both(unit("dhcpcd.service", "", "multi-user.target")), unwanted("dhcpcd.service"), addressOn("eth0", "192.0.2.10/24"),
	}},
}

func TestBootRules(t *testing.T) { check(t, bootCases) }

func TestDecryptionKeys(t *testing.T) {
	for _, tt := range [][3]string{
		{"for identity in /a /b; do", "", "/a /b"},
		{"", `{"ageKeyFile":"/a","gnupgHome":null,"ageSshKeyPaths":["/b"],"sshKeyPaths":["/c"]}`, "/a /b /c"},
		{"", "", ""},
	} {
		if got := strings.Join(decryptionKeys(tt[0], tt[1]), " "); got != tt[2] {
			t.Errorf("%q: got %q", tt, got)
		}
	}
}
