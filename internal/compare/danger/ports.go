package danger

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file finds the ports of other services that the firewall closes. People also close one on purpose, so that is an alert and
// no danger.

// Listener is a socket of a unit.
type Listener struct {
	Unit    string
	Address netip.AddrPort
	UDP     bool
}

func (s System) firewall() string {
	return withoutHashes(s.Files[unitsFolder+"firewall.service"] + s.Files[unitsFolder+"nftables.service"])
}

// PortAlerts describes each port that the firewall closes although its service will still run.
func (c *Change) PortAlerts() []string {
	alerts := map[string]bool{}
	for _, l := range c.Host.Listeners {
		isOurs := !l.UDP && l.Address.Port() == c.Host.Local.Port() // the rule "firewall" says more about that one
		if isOurs || l.Address.Addr().IsLoopback() || c.New.unitText(l.Unit) == "" {
			continue
		}
		closed, open := c.closedInterfaces(l, c.Old, c.New)
		if len(closed) == 0 || c.mayMove(l) {
			continue
		}
		port := fmt.Sprint("port ", l.Address.Port())
		if l.UDP {
			port = "UDP " + port
		}
		if len(open) > 0 {
			port += " (except on " + strings.Join(open, ", ") + ")"
		}
		alerts[fmt.Sprintf("the firewall closes %s, on which %s listens", port, l.Unit)] = true
	}
	return slices.Sorted(maps.Keys(alerts))
}

// unitText returns the text of a unit or of its template; empty if the system has neither.
func (s System) unitText(unit string) string {
	name, _, _ := strings.Cut(unit, "@")
	return s.Units[name+"@.service"] + s.Units[unit]
}

// closedInterfaces returns those on which only the second system surely blocks a listener, and those on which it surely doesn't.
func (c *Change) closedInterfaces(l Listener, first, second System) (closed, open []string) {
	for _, name := range c.Host.Interfaces {
		way := Host{Local: l.Address, UDP: l.UDP, Via: []string{name}}
		switch blocks := way.through(second).blocks; {
		case name == "lo":
		case blocks == no:
			open = append(open, name)
		case blocks == yes && way.through(first).blocks != yes:
			closed = append(closed, name)
		}
	}
	return closed, open
}

var number = regexp.MustCompile(`\b\d{2,5}\b`)

// mayMove reports whether a service seems to move to another port: its unit changes, and the firewall opens a port that is unused.
func (c *Change) mayMove(l Listener) bool {
	if c.Old.unitText(l.Unit) == c.New.unitText(l.Unit) {
		return false
	}
	for _, text := range number.FindAllString(c.New.firewall(), -1) {
		port, err := strconv.ParseUint(text, 10, 16)
		l.Address = netip.AddrPortFrom(l.Address.Addr(), uint16(port))
		isUsed := slices.ContainsFunc(c.Host.Listeners, func(other Listener) bool { return other.Address.Port() == l.Address.Port() })
		if opened, _ := c.closedInterfaces(l, c.New, c.Old); err == nil && !isUsed && len(opened) > 0 {
			return true
		}
	}
	return false
}
