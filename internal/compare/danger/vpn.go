package danger

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has the rules about tunnels.

// vpn has patterns for the unit and the interface of a program.
type vpn struct{ name, unit, device string }

var vpns = []vpn{
	{"Tailscale", "tailscaled.service", "tailscale*"},
	{"ZeroTier", "zerotierone.service", "zt*"},
	{"NetBird", "netbird*.service", "wt*"},
	{"Nebula", "nebula@*.service", "nebula.*"},
}

var vpnUnits = lists.Map(vpns, func(v vpn) string { return v.unit })

// vpn is the one that we are connected through, or the zero value.
func (h Host) vpn() vpn {
	for _, v := range vpns {
		if h.Server+".service" == v.unit || h.usesInterface(v.device) == yes {
			return v
		}
	}
	return vpn{}
}

func removesVPN(c *Change) []finding {
	advice := fmt.Sprintf("First set the node's `host` to an address outside of the VPN, and check it with `deploy-ssh status %s`.", c.Node)
	v := c.Host.vpn()
	if len(c.Old.matching(unitsFolder, v.unit)) > 0 && len(c.New.matching(unitsFolder, v.unit)) == 0 {
		return found(v.name+" would no longer run, and you are connected through it", advice)
	}
	if !c.Host.overSSHD() {
		return nil
	}
	name, peer := c.Host.Via[0], c.Host.Peer.Addr()
	was, is := c.Old.wireGuard(name), c.New.wireGuard(name)
	if !admits(was, peer) || len(c.New.assigning(c.Host.Local.Addr())) == 0 || is == "" {
		return nil
	}
	if !admits(is, peer) {
		if addsPeers.MatchString(is) {
			return doubt(fmt.Sprintf("whether %s still has a peer for your address %s: it reads peers from a file", name, peer))
		}
		return found(fmt.Sprintf("WireGuard's %s would no longer have a peer for your address %s", name, peer), advice)
	}
	port := listenPort(was)
	switch {
	case port == 0 || endpoint.MatchString(is): // the host may open the tunnel itself
	case listenPort(is) != port:
		return found(fmt.Sprintf("WireGuard's %s, which you are connected through, would no longer listen on port %d", name, port), advice)
	case blocksUDP(c.New, port) && !blocksUDP(c.Old, port):
		return found(fmt.Sprintf("the firewall would no longer accept UDP port %d of WireGuard's %s, which you are connected through", port, name), advice)
	}
	return nil
}

// These match the settings of WireGuard in the scripts of NixOS, and in the files of wg-quick and networkd.
var (
	allowedIPs = regexp.MustCompile(`(?:allowed-ips |AllowedIPs ?=)(.*)`)
	portNumber = regexp.MustCompile(`(?:listen-port "?|ListenPort ?= ?)(\d+)`)
	endpoint   = regexp.MustCompile(` endpoint |\bEndpoint ?=`)
	addsPeers  = regexp.MustCompile(`\b(?:add|set|sync)conf\b`)
	ownRouting = regexp.MustCompile(`\bip (?:-[46] )?rule |\[RoutingPolicyRule\]|(?m:^Table = )|--set-mark|mark set `)
)

// wireGuard returns all settings of a tunnel.
func (s System) wireGuard(name string) string {
	text := s.netdev(name)
	for _, file := range s.matching(unitsFolder, "wg-quick-"+name+".service", "wireguard-"+name+".service", "wireguard-"+name+"-peer-*") {
		text += s.Files[file]
	}
	return text
}

func allowedNetworks(settings string) (all []netip.Prefix) {
	for _, m := range allowedIPs.FindAllStringSubmatch(settings, -1) {
		all = append(all, prefixes(m[1])...)
	}
	return all
}

func admits(settings string, peer netip.Addr) bool {
	return slices.ContainsFunc(allowedNetworks(settings), func(network netip.Prefix) bool { return network.Contains(peer) })
}

// listenPort is 0 if the settings have none.
func listenPort(settings string) uint16 {
	port, _ := strconv.ParseUint(wordAt(portNumber.FindStringSubmatch(settings), 1), 10, 16)
	return uint16(port)
}

// blocksUDP reports whether a port is closed on all interfaces that aren't tunnels.
func blocksUDP(s System, port uint16) bool {
	return !slices.ContainsFunc([]netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()}, func(address netip.Addr) bool {
		return Host{UDP: true, Local: netip.AddrPortFrom(address, port), Via: []string{anyInterface}}.through(s).blocks != yes
	})
}

// fullTunnel names the unit of wg-quick that takes over the default route to an address; empty if there is none, or if the system has
// routing rules of its own.
func (s System) fullTunnel(peer netip.Addr) string {
	isDefault := func(network netip.Prefix) bool { return network.Bits() == 0 && network.Contains(peer) }
	for _, file := range s.matching(unitsFolder, "wg-quick-*.service") {
		if !slices.ContainsFunc(allowedNetworks(s.Files[file]), isDefault) || !s.bootGraph().started()[path.Base(file)] {
			continue
		}
		for _, text := range s.Files {
			if ownRouting.MatchString(text) {
				return ""
			}
		}
		if !strings.Contains(s.Files[file], "NetworkNamespacePath=") {
			return path.Base(file)
		}
	}
	return ""
}
