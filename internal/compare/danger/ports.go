package danger

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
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

// closedPorts are a service's ports, by the way in which the firewall closes them.
type closedPorts map[closing][]uint16

type closing struct {
	udp bool
	// except lists the interfaces on which the port stays open.
	except string
}

// PortAlerts has a line for each service that will still run although the firewall closes ports on which it listens.
func (c *Change) PortAlerts() (alerts []string) {
	if len(c.Host.Listeners) == 0 {
		return nil
	}
	edit := c.firewallEdit()
	byUnit := map[string]closedPorts{}
	for _, l := range c.Host.Listeners {
		isOurs := !l.UDP && l.Address.Port() == c.Host.Local.Port() // the rule "firewall" says more about that one
		if isOurs || l.Address.Addr().IsLoopback() || c.New.Units.Text(l.Unit) == "" {
			continue
		}
		closes, open := edit.closes(l, edit.old, edit.new)
		unitChanges := c.Old.Units.Text(l.Unit) != c.New.Units.Text(l.Unit)
		if !closes || (unitChanges && edit.opensUnusedPort(l)) { // then the service seems to move there
			continue
		}
		if byUnit[l.Unit] == nil {
			byUnit[l.Unit] = closedPorts{}
		}
		how := closing{l.UDP, lists.Some(open, 4, 3)}
		byUnit[l.Unit][how] = append(byUnit[l.Unit][how], l.Address.Port())
	}
	for _, unit := range slices.Sorted(maps.Keys(byUnit)) {
		alerts = append(alerts, fmt.Sprintf("the firewall closes %s, on which %s listens", byUnit[unit], unit))
	}
	return alerts
}

func (c closedPorts) String() string {
	var parts []string
	for how, ports := range c {
		numbers := lists.Map(slices.Compact(slices.Sorted(slices.Values(ports))), func(port uint16) string { return fmt.Sprint(port) })
		text := "port " + numbers[0]
		if len(numbers) > 1 {
			text = "ports " + lists.Some(numbers, 4, 3)
		}
		if how.udp {
			text = "UDP " + text
		}
		if how.except != "" {
			text += " (except on " + how.except + ")"
		}
		parts = append(parts, text)
	}
	slices.Sort(parts)
	slices.Reverse(parts) // TCP comes first
	return strings.Join(parts, " and ")
}

// firewallEdit has what the questions about all listeners share.
type firewallEdit struct {
	old, new firewallRules
	// interfaces are the host's, in groups that no rule tells apart.
	interfaces map[string][]string
	// unused are the numbers in the new rules that may be ports, and on which nothing listens.
	unused map[uint16]bool
	// opensUnused caches [firewallEdit.opensUnusedPort] by address and protocol.
	opensUnused map[Listener]bool
}

var number = regexp.MustCompile(`\b\d{2,5}\b`)

func (c *Change) firewallEdit() firewallEdit {
	e := firewallEdit{
		old: parseFirewall(c.Old), new: parseFirewall(c.New),
		interfaces: map[string][]string{}, unused: map[uint16]bool{}, opensUnused: map[Listener]bool{},
	}
	for _, name := range c.Host.Interfaces {
		way := Host{Via: []string{name}}
		patterns := slices.Concat(e.old.interfaces(), e.new.interfaces())
		group := fmt.Sprint(slices.DeleteFunc(patterns, func(pattern string) bool { return way.usesInterface(pattern) == no }))
		if name != "lo" {
			e.interfaces[group] = append(e.interfaces[group], name)
		}
	}
	for _, text := range number.FindAllString(c.New.firewall(), -1) {
		if port, err := strconv.ParseUint(text, 10, 16); err == nil {
			e.unused[uint16(port)] = true
		}
	}
	for _, l := range c.Host.Listeners {
		delete(e.unused, l.Address.Port())
	}
	return e
}

// closes reports whether only the second firewall surely blocks a listener on some interface. On those in open it surely doesn't.
func (e firewallEdit) closes(l Listener, first, second firewallRules) (closes bool, open []string) {
	for _, names := range e.interfaces {
		way := &Host{Local: l.Address, UDP: l.UDP, Via: names[:1]}
		switch second.filter(way).blocks {
		case no:
			open = append(open, names...)
		case yes:
			closes = closes || first.filter(way).blocks != yes
		}
	}
	slices.Sort(open)
	return closes, open
}

// opensUnusedPort reports whether the edit opens a port to which a listener could move.
func (e firewallEdit) opensUnusedPort(l Listener) bool {
	at := func(port uint16) Listener {
		return Listener{Address: netip.AddrPortFrom(l.Address.Addr(), port), UDP: l.UDP}
	}
	if _, known := e.opensUnused[at(0)]; !known {
		e.opensUnused[at(0)] = slices.ContainsFunc(slices.Collect(maps.Keys(e.unused)), func(port uint16) bool {
			opens, _ := e.closes(at(port), e.new, e.old)
			return opens
		})
	}
	return e.opensUnused[at(0)]
}
