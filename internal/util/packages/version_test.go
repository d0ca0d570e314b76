package packages

import "testing"

func TestVersionOf(t *testing.T) {
	const other = "(another package)"
	for _, tt := range []struct{ path, name, want string }{
		{"openssl-3.0.1", "openssl", "3.0.1"},
		{"openssl-3.0.1-bin", "openssl", "3.0.1"},
		{"openssl-3.0.1-etc", "openssl", "3.0.1"},
		{"openssl-1.1.1w", "openssl", "1.1.1w"},
		{"glibc-2.40-66-getent", "glibc", "2.40-66"},
		{"linux-6.12.1-modules-shrunk", "linux", "6.12.1"},
		{"app-2.0-beta-bin", "app", "2.0-beta"},
		{"app-2.0-rc1", "app", "2.0-rc1"},
		{"app-unstable-2024-01-02", "app", "unstable-2024-01-02"},
		{"app", "app", ""},
		{"ntfs-3g-2022.10.3", "ntfs-3g", "2022.10.3"},
		{"python3-3.13.1", "python3", "3.13.1"},
		{"gtk+3-3.24", "gtk+3", "3.24"},
		{"python3-3.13.1", "python", other},
		{"openssl-python-1.0", "openssl", other},
		{"python3.13-openssl-1.0", "openssl", other},
		{"nginx-10.conf", "nginx", other},
		{"dbus-1", "dbus", other},
	} {
		got, isOutput := VersionOf("/nix/store/00000000000000000000000000000000-"+tt.path, tt.name)
		if !isOutput {
			got = other
		}
		if got != tt.want {
			t.Errorf("%s in %s: expected %q, got %q", tt.name, tt.path, tt.want, got)
		}
	}
}
