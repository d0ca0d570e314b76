package danger

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file compares how two systems configure the network with the interfaces and the address that the host has.

var (
	// addressUnits give interfaces static addresses and routes. Older releases of NixOS set the gateway in network-setup.
	addressUnits = []string{"network-addresses-*.service", "network-setup.service", "network-local-commands.service", "wireguard-*.service", "wg-quick-*.service"}
	// networkManagers have settings that we don't read, so they may configure any interface with any address.
	networkManagers = []string{"NetworkManager.service", "connman.service", "cloud-init.service", "ifstate.service"}
	// overlays are interfaces that need another one to reach anything.
	overlays = []string{"lo", "wg*", "tailscale*", "zt*", "tun*", "tap*", "docker*", "podman*", "veth*", "ve-*", "vb-*", "virbr*"}
	// hardware are the names that the kernel and udev give to network cards.
	hardware = []string{"en*", "eth*", "wl*"}
)

const networkdUnit = "systemd-networkd.service"

// link is a piece of network configuration.
type link struct {
	// unit applies it, and text is its script or file.
	unit, text string
	// names are patterns for its interfaces; nil if it may apply to any.
	names     []string
	addresses []netip.Addr
	// dynamic is set for a DHCP client, and denied are patterns for the interfaces that it leaves alone.
	dynamic bool
	denied  []string
}

func (l link) appliesTo(name string) bool {
	return (l.names == nil || matchesAny(l.names, name)) && !matchesAny(l.denied, name)
}

// someTunnel is the name that we use for the interface of a WireGuard unit or of the user's own commands.
const someTunnel = "wg"

// assignedAddress matches where a script of NixOS, networkd or wg-quick assigns addresses.
var assignedAddress = regexp.MustCompile(`(?m)(?:\bip (?:-[46] )?a(?:ddr(?:ess)?)? (?:add|replace) |^\s*Address ?= ?)(.*)`)

func assignedAddresses(text string) (all []netip.Addr) {
	for _, m := range assignedAddress.FindAllStringSubmatch(text, -1) {
		for _, word := range strings.FieldsFunc(m[1], func(r rune) bool { return strings.ContainsRune(` ,"'\/`, r) }) {
			if address, err := netip.ParseAddr(word); err == nil {
				all = append(all, address)
			}
		}
	}
	return all
}

func (s System) links() (all []link) {
	for _, file := range s.matching(unitsFolder, addressUnits...) {
		l := link{unit: path.Base(file), text: s.Files[file], addresses: assignedAddresses(s.Files[file]), names: []string{someTunnel}}
		if name, ok := strings.CutPrefix(strings.TrimSuffix(path.Base(file), ".service"), "network-addresses-"); ok {
			l.names = []string{strings.ReplaceAll(name, `\x2d`, "-")}
		}
		all = append(all, l)
	}
	for _, file := range s.matching(networkFolder, "*.network") {
		if s.Units[networkdUnit].Masked {
			break
		}
		text := s.Files[file]
		section, _, _ := strings.Cut(text, "[Network]")
		l := link{unit: networkdUnit, text: text, names: strings.Fields(strings.Join(values(section, "Name"), " ")), addresses: assignedAddresses(text)}
		if len(l.names) == 0 || strings.HasPrefix(l.names[0], "!") {
			l.names = nil
		}
		l.dynamic = slices.ContainsFunc(values(text, "DHCP"), func(value string) bool { return !isOff(value) && value != "ipv6" })
		all = append(all, l)
	}
	if s.hasUnit("dhcpcd.service") {
		l := link{unit: "dhcpcd.service", dynamic: true}
		for line := range strings.Lines(s.Files[unitsFolder+"dhcpcd.service"]) {
			switch keyword, names, _ := strings.Cut(strings.TrimSpace(line), " "); keyword {
			case "allowinterfaces":
				l.names = append(l.names, strings.Fields(names)...)
			case "ipv6only", "noipv4":
				l.dynamic = strings.Contains(s.Files[unitsFolder+l.unit], "\ninterface ") // then it may be meant for another one
			case "denyinterfaces":
				l.denied = append(l.denied, strings.Fields(names)...)
			}
		}
		all = append(all, l)
	}
	for _, file := range s.matching(unitsFolder, networkManagers...) {
		all = append(all, link{unit: path.Base(file), dynamic: true})
	}
	return all
}

// assigning returns the links that have a static address.
func (s System) assigning(address netip.Addr) []link {
	return slices.DeleteFunc(s.links(), func(l link) bool { return !slices.Contains(l.addresses, address) })
}

func removesAddress(c *Change) []finding {
	ours := c.Host.Local.Addr()
	switch {
	case !c.Host.overSSHD() || ours.IsUnspecified():
		return nil
	case len(c.New.assigning(ours)) > 0:
		return c.strandsAddress()
	case len(c.Old.assigning(ours)) == 0:
		return c.endsLease()
	}
	dependsOn := func(source string) []finding {
		return doubt(fmt.Sprintf("whether the host keeps the address %s, which you are connected to: it would have to come from %s", ours, source))
	}
	if managers := c.New.matching(unitsFolder, networkManagers...); len(managers) > 0 {
		return dependsOn(path.Base(managers[0]))
	}
	if tunnel, ok := c.New.Files[unitsFolder+"wg-quick-"+c.Host.Via[0]+".service"]; ok && assignedAddresses(tunnel) == nil {
		return dependsOn("the configFile of wg-quick")
	}
	if c.New.mayAddByHand(ours) {
		return dependsOn("a service of your own")
	}
	after := c.hostAfter()
	var instead []string
	for _, l := range c.New.links() {
		isOurs := slices.ContainsFunc(after.Via, l.appliesTo)
		for _, address := range l.addresses {
			if isOurs && address.Is4() == ours.Is4() && len(c.Old.assigning(address)) == 0 && !slices.Contains(instead, address.String()) {
				instead = append(instead, address.String())
			}
		}
	}
	advice := fmt.Sprintf("To change the address safely, first deploy both addresses. Then set the node's `host` to the new one, remove the old one, and run `deploy-ssh apply %s` again.", c.Node)
	switch {
	case len(instead) > 0:
		return found(fmt.Sprintf("the address %s, which you are connected to, would become %s", ours, strings.Join(instead, " and ")), advice)
	case len(after.leasing(c.New)) > 0 && !matchesAny(overlays, c.Host.Via[0]): // a DHCP server may hand out the same address
		return dependsOn("DHCP")
	}
	return found(fmt.Sprintf("the address %s on %s, which you are connected to, would be removed", ours, c.Host.Via[0]), advice)
}

// endsLease looks at an address that the old system gets from DHCP.
func (c *Change) endsLease() []finding {
	h, after := c.Host, c.hostAfter()
	switch {
	case !h.Leased || !h.Local.Addr().Is4() || len(h.leasing(c.Old)) == 0 || needsMissingInterface(c) != nil:
		return nil
	case len(after.leasing(c.New)) == 0 && !c.New.mayAddByHand(h.Local.Addr()):
		return found(fmt.Sprintf("DHCP would be off for %s, and the address %s, which you are connected to, is a lease", h.Via[0], h.Local.Addr()),
			"Keep DHCP on, or configure this address and its gateway as static ones.")
	case after.Via[0] != h.Via[0]:
		return doubt(fmt.Sprintf("whether DHCP hands out %s again when another interface than %s asks", h.Local.Addr(), h.Via[0]))
	}
	return nil
}

// uplinks are the host's interfaces that may lead to a network by themselves.
func (h Host) uplinks() []string {
	return slices.DeleteFunc(slices.Clone(h.Interfaces), func(name string) bool { return matchesAny(overlays, name) })
}

// isMissing reports whether a link is only for network cards that the host doesn't have.
func (h Host) isMissing(l link) bool {
	onlyHardware := !slices.ContainsFunc(l.names, func(name string) bool { return !matchesAny(hardware, name) || strings.Contains(name, ".") })
	return l.names != nil && onlyHardware && !slices.ContainsFunc(h.Interfaces, func(name string) bool { return matchesAny(l.names, name) })
}

// missingInterfaces returns the network cards that a system needs, if the host has none of them. It needs those that get our
// address or, if none does, at least one of those that it configures.
func (c *Change) missingInterfaces(s System) (names []string) {
	links := s.assigning(c.Host.Local.Addr())
	if len(links) == 0 {
		links = s.links()
	}
	for _, l := range links {
		switch {
		case c.Host.isMissing(l):
			names = append(names, l.names...)
		case l.names == nil || slices.ContainsFunc(l.names, func(name string) bool { return !matchesAny(overlays, name) }):
			return nil
		}
	}
	return lists.Union(names)
}

// mayCreate reports whether the new system may give an interface a name that none has now.
func (c *Change) mayCreate(name string) bool {
	naming := func(s System) (words []string) {
		return slices.DeleteFunc(strings.Fields(s.Files[kernelParams]), func(word string) bool { return !strings.HasPrefix(word, "net.") })
	}
	renames := func(file string) bool {
		_, settings, _ := strings.Cut(c.New.Files[file], "[Link]")
		return strings.Contains(settings, "Name") && c.New.Files[file] != c.Old.Files[file]
	}
	return !slices.Equal(naming(c.Old), naming(c.New)) || strings.Contains(c.New.Files[udevRules], `NAME="`+name+`"`) || c.New.netdev(name) != "" ||
		slices.ContainsFunc(c.New.matching(networkFolder, "*.link"), renames)
}

func needsMissingInterface(c *Change) []finding {
	for _, name := range c.Host.Via {
		if c.Host.isEmptyBridge(c.New, name) && !c.Host.isEmptyBridge(c.Old, name) && c.Old.hasPredictableNames() == c.New.hasPredictableNames() {
			return foundAbout(name, fmt.Sprintf("%s, which you are connected through, would have none of this host's interfaces as a port", name), "")
		}
	}
	names := c.missingInterfaces(c.New)
	if len(c.Host.uplinks()) == 0 || len(names) == 0 || len(c.missingInterfaces(c.Old)) > 0 || slices.ContainsFunc(names, c.mayCreate) {
		return nil
	}
	return foundAbout(strings.Join(names, "+"), fmt.Sprintf("the network would be configured for %s, but this host has only %s", strings.Join(names, ", "), strings.Join(c.Host.uplinks(), ", ")), "")
}
