package danger

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file compares how two systems configure the network with the interfaces and the address that the host has.

var (
	// addressUnits give interfaces static addresses.
	addressUnits = []string{"network-addresses-*.service", "network-local-commands.service", "wireguard-*.service", "wg-quick-*.service"}
	// networkManagers have settings that we don't read, so they may configure any interface with any address.
	networkManagers = []string{"NetworkManager.service", "connman.service", "cloud-init.service", "ifstate.service"}
	// overlays are interfaces that need another one to reach anything.
	overlays = []string{"lo", "wg*", "tailscale*", "zt*", "tun*", "tap*", "docker*", "podman*", "veth*", "ve-*", "vb-*", "virbr*"}
	// hardware are the names that the kernel and udev give to network cards.
	hardware = []string{"en*", "eth*", "wl*"}
)

// link is a piece of network configuration.
type link struct {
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
		l := link{addresses: assignedAddresses(s.Files[file]), names: []string{someTunnel}}
		if name, ok := strings.CutPrefix(strings.TrimSuffix(path.Base(file), ".service"), "network-addresses-"); ok {
			l.names = []string{strings.ReplaceAll(name, `\x2d`, "-")}
		}
		all = append(all, l)
	}
	for _, file := range s.matching(networkFolder, "*.network") {
		text := s.Files[file]
		section, _, _ := strings.Cut(text, "[Network]")
		l := link{names: strings.Fields(strings.Join(values(section, "Name"), " ")), addresses: assignedAddresses(text)}
		if len(l.names) == 0 || strings.HasPrefix(l.names[0], "!") {
			l.names = nil
		}
		l.dynamic = slices.ContainsFunc(values(text, "DHCP"), func(value string) bool { return value != "no" && value != "false" })
		all = append(all, l)
	}
	if s.hasUnit("dhcpcd.service") {
		l := link{dynamic: true}
		for line := range strings.Lines(s.Files[unitsFolder+"dhcpcd.service"]) {
			switch keyword, names, _ := strings.Cut(strings.TrimSpace(line), " "); keyword {
			case "allowinterfaces":
				l.names = append(l.names, strings.Fields(names)...)
			case "denyinterfaces":
				l.denied = append(l.denied, strings.Fields(names)...)
			}
		}
		all = append(all, l)
	}
	if len(s.matching(unitsFolder, networkManagers...)) > 0 {
		all = append(all, link{dynamic: true})
	}
	return all
}

// assigning returns the links that have a static address.
func (s System) assigning(address netip.Addr) []link {
	return slices.DeleteFunc(s.links(), func(l link) bool { return !slices.Contains(l.addresses, address) })
}

func removesAddress(c *Change) []finding {
	ours := c.Host.Local.Addr()
	if !c.Host.overSSHD() || len(c.Old.assigning(ours)) == 0 || len(c.New.assigning(ours)) > 0 || len(c.New.matching(unitsFolder, networkManagers...)) > 0 {
		return nil
	}
	if tunnel, ok := c.New.Files[unitsFolder+"wg-quick-"+c.Host.Via[0]+".service"]; ok && assignedAddresses(tunnel) == nil {
		return nil // its settings are in a file that we can't read
	}
	var instead []string
	dynamic := false
	for _, l := range c.New.links() {
		isOurs := slices.ContainsFunc(c.Host.Via, l.appliesTo)
		dynamic = dynamic || (isOurs && l.dynamic)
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
	case dynamic && !matchesAny(overlays, c.Host.Via[0]): // a DHCP server may hand out the same address
		return nil
	}
	return found(fmt.Sprintf("the address %s on %s, which you are connected to, would be removed", ours, c.Host.Via[0]), advice)
}

func removesVPN(c *Change) []finding {
	for _, vpn := range []struct{ name, service, device string }{{"Tailscale", "tailscaled", "tailscale*"}, {"ZeroTier", "zerotierone", "zt*"}} {
		used := c.Host.Server == vpn.service || c.Host.usesInterface(vpn.device) == yes
		if used && c.Old.hasUnit(vpn.service+".service") && !c.New.hasUnit(vpn.service+".service") {
			return found(vpn.name+" would no longer run, and you are connected through it",
				fmt.Sprintf("First set the node's `host` to an address outside of the VPN, and check it with `deploy-ssh status %s`.", c.Node))
		}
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
	slices.Sort(names)
	return slices.Compact(names)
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
	defines := func(file string) bool {
		return slices.Contains(values(c.New.Files[file], "Name"), name)
	}
	return !slices.Equal(naming(c.Old), naming(c.New)) || strings.Contains(c.New.Files[udevRules], `NAME="`+name+`"`) || c.New.hasUnit(name+"-netdev.service") ||
		slices.ContainsFunc(c.New.matching(networkFolder, "*.link"), renames) || slices.ContainsFunc(c.New.matching(networkFolder, "*.netdev"), defines)
}

func needsMissingInterface(c *Change) []finding {
	names := c.missingInterfaces(c.New)
	if len(c.Host.uplinks()) == 0 || len(names) == 0 || len(c.missingInterfaces(c.Old)) > 0 || slices.ContainsFunc(names, c.mayCreate) {
		return nil
	}
	return found(fmt.Sprintf("the network would be configured for %s, but this host has only %s", strings.Join(names, ", "), strings.Join(c.Host.uplinks(), ", ")), "")
}
