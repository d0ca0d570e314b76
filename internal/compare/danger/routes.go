package danger

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// This file asks whether the host's answers would still reach us.

// route leads to a network. It has no gateway if that is attached directly.
type route struct {
	to      netip.Prefix
	gateway netip.Addr
	onLink  bool
}

var (
	routeCommand = regexp.MustCompile(`\bip (?:-[46] )?r(?:oute)? (?:add|replace) +(?:unicast )?(\S+)(.*)`)
	viaArgument  = regexp.MustCompile(`\bvia (?:inet6? )?(\S+)`)
	unquoted     = strings.NewReplacer(`"`, "", "'", "", `\`, "")
	// routingDaemons learn routes that are in no file.
	routingDaemons = []string{"bird.service", "bird2.service", "frr.service", "babeld.service"}
)

// prefixes returns the networks in a text. An address counts as a network of its own.
func prefixes(text string) (all []netip.Prefix) {
	for _, word := range strings.Fields(strings.ReplaceAll(unquoted.Replace(text), ",", " ")) {
		if prefix, err := netip.ParsePrefix(word); err == nil {
			all = append(all, prefix)
		} else if address, err := netip.ParseAddr(word); err == nil {
			all = append(all, netip.PrefixFrom(address, address.BitLen()))
		}
	}
	return all
}

// routes returns the static routes of a system, for the family of an address.
func (s System) routes(like netip.Addr) (all []route) {
	add := func(to, via string, onLink bool) {
		gateway, _ := netip.ParseAddr(via) // one that we can't read may work, like none
		if networks := prefixes(to); networks != nil {
			all = append(all, route{networks[0], gateway, onLink})
		} else if !gateway.IsValid() || gateway.Is4() == like.Is4() {
			all = append(all, route{netip.PrefixFrom(like, 0), gateway, onLink})
		}
	}
	for _, l := range s.links() {
		for _, m := range assignedAddress.FindAllStringSubmatch(l.text, -1) {
			for _, network := range prefixes(m[1] + " " + strings.Join(values(l.text, "Peer"), " ")) {
				all = append(all, route{to: network})
			}
		}
		for _, m := range routeCommand.FindAllStringSubmatch(unquoted.Replace(l.text), -1) {
			if !slices.Contains([]string{"blackhole", "unreachable", "prohibit", "local"}, m[1]) {
				add(m[1], wordAt(viaArgument.FindStringSubmatch(m[2]), 1), strings.Contains(m[2], "onlink"))
			}
		}
		for _, gateway := range values(strings.Join(sections(l.text, "Network"), "\n"), "Gateway") {
			add("default", gateway, false)
		}
		for _, section := range sections(l.text, "Route") {
			add(lastValue(section, "Destination"), lastValue(section, "Gateway"), isOn(lastValue(section, "GatewayOnLink")))
		}
	}
	return all
}

// routesTo returns the most specific routes to an address, without those whose gateway is in none of the host's networks.
func (s System) routesTo(peer netip.Addr) []route {
	all := s.routes(peer)
	usable := slices.DeleteFunc(slices.Clone(all), func(r route) bool {
		isAttached := slices.ContainsFunc(all, func(other route) bool { return !other.gateway.IsValid() && other.to.Contains(r.gateway) })
		works := !r.gateway.IsValid() || r.onLink || r.gateway.IsLinkLocalUnicast() || isAttached
		return !works || !r.to.Contains(peer)
	})
	longest := 0
	for _, r := range usable {
		longest = max(longest, r.to.Bits())
	}
	return slices.DeleteFunc(usable, func(r route) bool { return r.to.Bits() < longest })
}

func losesRoute(c *Change) []finding {
	h, peer := c.Host, c.Host.Peer.Addr()
	if !h.overSSHD() || !peer.IsValid() || matchesAny(overlays, h.Via[0]) || removesAddress(c) != nil {
		return nil
	}
	isOurs := func(r route) bool { return r.gateway == h.Gateway }
	was, is := c.Old.routesTo(peer), c.New.routesTo(peer)
	usesDefault := h.Gateway.IsValid() && (len(is) == 0 || is[0].to.Bits() == 0)
	if tunnel := c.New.fullTunnel(peer); usesDefault && tunnel != "" && c.Old.fullTunnel(peer) == "" {
		return found(fmt.Sprintf("%s would send all traffic into its tunnel, including the answers to your connection", tunnel),
			"Add a route to your network, or a routing rule for traffic from "+h.Local.Addr().String()+".")
	}
	learns := len(c.hostAfter().leasing(c.New)) > 0 || len(c.New.matching(unitsFolder, routingDaemons...)) > 0
	losesLease := h.Leased && len(h.leasing(c.Old)) > 0 && !learns
	if slices.ContainsFunc(is, isOurs) || (!slices.ContainsFunc(was, isOurs) && !losesLease) {
		return nil
	}
	switch {
	case len(is) > 0:
		return doubt(fmt.Sprintf("whether the new route to you (%s) works: it would use %s instead of %s", peer, describeGateway(is[0].gateway), describeGateway(h.Gateway)))
	case learns || peer.Is6() || c.New.mayAddByHand(cmp.Or(h.Gateway, peer)): // routers announce themselves with IPv6
		return doubt(fmt.Sprintf("whether the host still has a route to you (%s): the static one would be removed", peer))
	}
	return found(fmt.Sprintf("the host would have no route to you (%s), whom it now reaches through %s", peer, describeGateway(h.Gateway)),
		"Check networking.defaultGateway, and that the gateway is within the prefix of the host's address.")
}

func describeGateway(gateway netip.Addr) string {
	if gateway.IsValid() {
		return "the gateway " + gateway.String()
	}
	return "its own network"
}

// mayAddByHand reports whether a service of the user's own calls ip with an address.
func (s System) mayAddByHand(address netip.Addr) bool {
	for name := range s.Units {
		text := s.Units.Text(name)
		if !matchesAny(addressUnits, name) && strings.Contains(text, "bin/ip ") && mentions(text, address.String()) {
			return true
		}
	}
	return false
}
