package probe

import "testing"

func TestWhichHostsAreNixOS(t *testing.T) {
	const release = "/etc/os-release"
	check(t, "isnixos.sh", example{call: "! is_nixos || echo yes"}, []example{
		{name: "the marker", files: tree{"/etc/NIXOS": ""}, want: "yes"},
		{name: "an overlay", files: tree{release: "NAME=NixOS\nID=nixos\n"}, want: "yes"},
		{name: "one with a name of its own", files: tree{release: "ID=appliance\nID_LIKE=\"nixos\"\n"}, want: "yes"},
		{name: "Debian", files: tree{release: "ID=debian\nVARIANT_ID=nixos\n"}},
		{name: "a Mac"},
	})
}
