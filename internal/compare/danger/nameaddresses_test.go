package danger

import (
	"net/netip"
	"strings"
	"testing"
)

func TestAddressAlerts(t *testing.T) {
	resolved := []netip.Addr{netip.MustParseAddr("::ffff:192.0.2.10"), netip.MustParseAddr("2001:db8::1")}
	typo := replace(addresses, "192.0.2.10", "192.0.3.10")
	const lan = "[Match]\nName=eth0\n[Network]\n"
	leased := both(networkd(lan + "DHCP=yes\n"))
	for _, tt := range []struct {
		name, want string
		edits      []edit
	}{
		{"a typo in the other family", "192.0.2.10", []edit{overIPv6, typo}},
		{"IPv6 goes away", "2001:db8::1", []edit{formerly(addresses, "\nip addr replace 2001:db8::1/64 dev eth0")}},
		{"a lease becomes another address", "192.0.2.10", []edit{overIPv6, leased, networkd(lan + "Address=192.0.3.10/24\n")}},
		{"a lease becomes static", "", []edit{overIPv6, leased, networkd(lan + "Address=192.0.2.10/24\n")}},
		{"a lease stays", "", []edit{overIPv6, leased, networkd(lan + "DHCP=ipv4\n")}},
		{"it moves to networkd", "", []edit{overIPv6, networkd(lan + "Address=192.0.2.10/24\n")}},
		{"the name doesn't have it", "", []edit{formerly(addresses, "\nip addr replace 10.0.0.1/8 dev eth0")}},
		{"a danger says it", "", []edit{typo}},
	} {
		c := changed(tt.edits...)
		dangers, _ := c.Find()
		got := strings.Join(AddressAlerts("web", resolved, c.DroppedAddresses(dangers)), "\n")
		if !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: expected an alert about %q, got %q", tt.name, tt.want, got)
		}
	}
}
