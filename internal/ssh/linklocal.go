package ssh

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
)

// lacksInterface returns the address that ssh connects to, without its zone, if that is a link-local one for which this
// machine knows no interface; otherwise "". Behind a jump host or a proxy, the interfaces are another machine's.
func (id *Identity) lacksInterface() string {
	address, err := netip.ParseAddr(id.Effective.Get("hostname"))
	direct := len(id.Hops) == 0 && id.Effective.Given("proxycommand") == ""
	if err != nil || !direct || address.Unmap().Is4() || !address.IsLinkLocalUnicast() || hasInterface(address.Zone()) {
		return ""
	}
	return address.WithZone("").String()
}

// hasInterface reports whether this machine has a network interface of this name or number.
func hasInterface(zone string) bool {
	interfaces, _ := net.Interfaces() // without them no zone works
	return slices.ContainsFunc(interfaces, func(known net.Interface) bool { return zone == known.Name || zone == strconv.Itoa(known.Index) })
}
