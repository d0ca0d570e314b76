package probe

import "testing"

func TestNixOSInstaller(t *testing.T) {
	const booted, running = "/run/booted-system/etc/os-release", "/run/current-system/etc/os-release"
	const installer, installed, found = "ID=nixos\nVARIANT_ID=installer\n", "ID=nixos\nVARIANT_ID=\"\"\n", "nixos-installer yes"
	check(t, "observe.sh", example{call: "say_nixos_installer"}, []example{
		{name: "the installer", files: tree{booted: installer, running: installer}, want: found},
		{name: "after a deploy", files: tree{booted: installer, running: installed}, want: found},
		{name: "with quotes", files: tree{running: "VARIANT_ID=\"installer\"\n"}, want: found},
		{name: "an installed system", files: tree{booted: installed, running: installed}},
		{name: "another variant", files: tree{running: "VARIANT_ID=installer-cache\n"}},
		{name: "no such files"},
	})
}
