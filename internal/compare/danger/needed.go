package danger

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// essentials are patterns for the units without which a host doesn't boot, has no network, or lets nobody in.
var essentials = slices.Concat([]string{
	"sysinit.target", "basic.target", "local-fs.target", "remote-fs.target", "network*.target", "nss-*.target",
	"systemd-*", "dbus*", "sshd*", "dropbear*", "nscd.service", "sssd.service", "nslcd.service", "kanidm-unixd*", "userborn.service", wrappersUnit,
	"firewall*.service", "nftables.service", "dhcpcd.service", "resolvconf.service", "*-netdev.service", "wpa_supplicant*", "iwd.service", "pppd-*",
	"openvpn-*", "strongswan*", "ipsec.service", "tinc.*", "yggdrasil.service", "headscale.service", "tailscaled-*",
	"cloudflared*", "autossh-*", "frp*.service", "rathole.service", "tor.service", "sslh.service", "teleport.service",
	"ModemManager.service", "openconnect-*", "mycelium.service", "easytier-*", "xl2tpd.service", "cloudflare-warp.service",
}, vpnUnits(), routingDaemons, addressUnits, networkManagers)

// Needed returns those of some units that the boot, the network or a login may need. That is any unit that isn't an ordinary service.
func (s System) Needed(units []string) (needed []string) {
	g := s.bootGraph()
	names := slices.Concat(slices.Sorted(maps.Keys(s.Units)), slices.Sorted(maps.Keys(g.linked)), units)
	var roots []string
	earlier := map[string][]string{}
	for _, name := range names {
		if matchesAny(essentials, name) {
			roots = append(roots, name)
		}
		for _, later := range g.unit(name)["Before"] {
			earlier[g.realName(later)] = append(earlier[g.realName(later)], name)
		}
	}
	vital := g.reach(roots, func(name string, u unitFile) []string {
		return slices.DeleteFunc(slices.Concat(u.pulls(), u["After"], earlier[name]), func(other string) bool {
			return g.realName(other) == g.defaultTarget() || other == "multi-user.target" // they wait for every service
		})
	})
	required := g.reach([]string{g.defaultTarget()}, func(name string, u unitFile) []string {
		next := slices.Concat(u["Requires"], u["BindsTo"])
		for link, unit := range s.Links {
			if strings.HasPrefix(link, name+".requires/") {
				next = append(next, unit)
			}
		}
		return next
	})
	for _, name := range units {
		isOrdinary := path.Ext(name) == ".service" && g.unit(name).hasDefaults()
		if !isOrdinary || vital[name] || required[name] {
			needed = append(needed, name)
		}
	}
	return needed
}
