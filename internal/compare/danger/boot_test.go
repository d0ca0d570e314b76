package danger

import (
	"strings"
	"testing"
)

const noDefaults = "DefaultDependencies=no\n"

func usualUnits() (units, links map[string]string) {
	units = map[string]string{
		"multi-user.target": "Requires=basic.target\nWants=remote-fs.target network.target\nAfter=basic.target\n",
		"basic.target":      "Requires=sysinit.target\nWants=sockets.target timers.target\nAfter=sysinit.target sockets.target\n" + noDefaults,
		"sysinit.target":    "Wants=local-fs.target\nAfter=local-fs.target\n",
		"local-fs.target":   noDefaults, "remote-fs.target": noDefaults, "timers.target": noDefaults,
		"sockets.target": "", "network.target": "", "rescue.target": "", "network-online.target": "After=network.target\n",
		"sshd.service": "After=network.target\n",
	}
	return units, map[string]string{"default.target": "multi-user.target", "multi-user.target.wants/sshd.service": "sshd.service"}
}

func unit(name, text string, wantedBy ...string) edit {
	return func(c *Change) {
		c.New.Units[name] = text + "\n"
		for _, owner := range wantedBy {
			c.New.Links[owner+".wants/"+name] = name
		}
	}
}

func unwanted(name string) edit {
	return func(c *Change) { delete(c.New.Links, "multi-user.target.wants/"+name) }
}

func upgrade(arguments string) edit {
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

	{"upgrades from /etc/nixos", "auto-upgrade", []edit{upgrade("--upgrade")}},
	{"upgrades from a flake", "", []edit{upgrade("--refresh --flake /srv/fleet")}},
	{"upgrades from what we deploy", "", []edit{upgrade(""), func(c *Change) { c.New.shipsSource = true }}},
	{"upgrades on the deployer", "", []edit{upgrade(""), func(c *Change) { c.Login.Local = true }}},
	{"a key on a late mount", "late-key", []edit{add(secretKeys, "/data/key")}},
	{"a key on an early mount", "", []edit{add(secretKeys, "/data/key"), replace(fstab, "defaults 0 2", "x-initrd.mount")}},
	{"a second key that is early", "", []edit{add(secretKeys, "/data/key /etc/key")}},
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
