package host

import (
	"strings"
	"testing"
)

func TestUnbooted(t *testing.T) {
	const booted = "booted-kernel /k\nbooted-initrd /i\nbooted-kernel-modules /m\nbooted-kernel-params quiet \n"
	for _, tt := range []struct {
		name, answer string
		wanted       BootParts
		want         string
	}{
		{"the same", booted, BootParts{"/k", "/i", "/m", "quiet"}, ""},
		{"another kernel", booted, BootParts{"/k2", "/i", "/m2", "quiet"}, "kernel kernel-modules"},
		{"no initrd any more", booted, BootParts{"/k", "", "/m", "quiet"}, "initrd"},
		{"other parameters", booted, BootParts{"/k", "/i", "/m", "quiet nosmt"}, "kernel-params"},
		{"a container", booted + "container lxc\n", BootParts{Kernel: "/k2"}, ""},
		{"a host without a kernel", "", BootParts{Kernel: "/k2"}, ""},
		{"a system without a kernel", booted, BootParts{}, ""},
	} {
		h, err := Parse([]byte(tt.answer + "observed yes\n"))
		if got := strings.Join(h.Unbooted(tt.wanted), " "); err != nil || got != tt.want {
			t.Errorf("%s: %q, %v; want %q", tt.name, got, err, tt.want)
		}
	}
}
