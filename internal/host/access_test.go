package host

import "testing"

func TestUnitsThatALoginMayNeed(t *testing.T) {
	for unit, want := range map[string]struct{ isNetwork, isNeeded bool }{
		"nebula@home.service":            {true, true},
		"br0-netdev.service":             {true, true},
		"sshd.socket":                    {false, true},
		"frpc.service":                   {false, true},
		"wireguard.service":              {false, true},
		"wg-quick@wg0.service":           {false, true},
		"tailscaled-autoconnect.service": {false, true},
		"birdnet.service":                {false, false},
		"sshguard.service":               {false, false},
		"torrents.service":               {false, false},
	} {
		if IsNetworkService(unit) != want.isNetwork || LoginMayNeed(unit) != want.isNeeded {
			t.Errorf("%s: expected %+v, got %t and %t", unit, want, IsNetworkService(unit), LoginMayNeed(unit))
		}
	}
}
