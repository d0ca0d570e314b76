package settings

import (
	"strings"
	"testing"
)

// A mistyped address must not lead to another machine.
func TestMistypedAddresses(t *testing.T) {
	for host, want := range map[string]string{
		"192.000.002.010":          `would connect to 192.0.2.8; write "192.0.2.10"`,
		"ssh://192.000.002.010:22": `write "192.0.2.10"`,
		"192.0.2.09":               `write "192.0.2.9"`,
		"192.0.2.0300":             "is not an IPv4 address",
		"192.0.2.":                 "is not an IPv4 address",
		"web.example/":             `as "web.example"`,
		"web.example:":             `as "web.example"`,
		"web.example:/etc/nixos":   `as "web.example"`,
		"web.example:2222":         "ssh.port = 2222",
	} {
		if err := CheckDestination(host); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", host, err, want)
		}
	}
}

// These have always worked, as a shorthand or as an ssh alias.
func TestAddressesWithThreeNumbers(t *testing.T) {
	for _, host := range []string{"10.0.1", "24.05.1"} {
		if err := CheckDestination(host); err != nil {
			t.Errorf("%s: %v", host, err)
		}
	}
}
