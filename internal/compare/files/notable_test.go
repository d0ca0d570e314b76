package files

import (
	"slices"
	"strings"
	"testing"
)

func TestNotableFirst(t *testing.T) {
	sorted := strings.Fields("audit.service boot.mount dhcpcd.service nix-serve.service sshd.service systemd-udevd.service usermin.service zigbee2mqtt.service")
	want := strings.Fields("nix-serve.service usermin.service zigbee2mqtt.service sshd.service dhcpcd.service audit.service boot.mount systemd-udevd.service")
	if got := NotableFirst(sorted); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
