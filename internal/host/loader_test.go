package host

import "testing"

func TestBootLoaderUpdates(t *testing.T) {
	for _, tt := range []struct {
		old, new string
		want     bool
	}{
		{"grub /a-grub-2.12", "grub /a-grub-2.12 ", false},
		{"grub /a-grub-2.12", "grub /b-grub-2.12", true},
		{"grub ", "grub /b-grub-2.12", true},
		{"grub /a-grub-2.12", "grub ", false},
		{"systemd-boot 257.9", "systemd-boot 257.10", true},
		{"systemd-boot 257", "systemd-boot 257.1", true},
		{"systemd-boot 260.2-1~bpo13", "systemd-boot 260.2", false},
		{"systemd-boot 260.2", "systemd-boot 259.7", false},
		{"systemd-boot 260.2", "", false},
		{"", "systemd-boot 260.2", false},
	} {
		if got := ParseBootLoader(tt.new).Updates(ParseBootLoader(tt.old)); got != tt.want {
			t.Errorf("from %q to %q: expected %v, got %v", tt.old, tt.new, tt.want, got)
		}
	}
}
