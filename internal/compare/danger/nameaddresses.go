package danger

import (
	"fmt"
	"net/netip"
	"slices"
)

// This file finds the addresses of a host's name that go away while our login uses another one. People also remove one on purpose,
// so that is an alert and no danger.

// DroppedAddresses returns those that the old system gives the host and the new one doesn't, unless a danger already says so.
func (c *Change) DroppedAddresses(dangers []Danger) []netip.Addr {
	var had []netip.Addr
	for _, l := range c.Old.links() {
		had = append(had, l.addresses...)
	}
	endsDHCP := len(c.Host.leasing(c.Old)) > 0 && len(c.hostAfter().leasing(c.New)) == 0
	if endsDHCP && c.Host.IPv4.IsValid() {
		had = append(had, c.Host.IPv4)
	}
	losesOurs := slices.ContainsFunc(dangers, func(d Danger) bool { return d.Name == "address" })
	return slices.DeleteFunc(had, func(address netip.Addr) bool {
		stays := len(c.New.assigning(address)) > 0 || c.New.mayAddByHand(address)
		return stays || (losesOurs && address == c.Host.Local.Addr())
	})
}

// AddressAlerts describes each dropped address to which a name resolves.
func AddressAlerts(name string, resolved, dropped []netip.Addr) (alerts []string) {
	for _, address := range dropped {
		if slices.ContainsFunc(resolved, func(other netip.Addr) bool { return other.Unmap() == address }) {
			alerts = append(alerts, fmt.Sprintf("%s resolves to %s, but the new system no longer configures that address", name, address))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(alerts)))
}
