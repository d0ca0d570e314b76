package danger

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

// This file follows our network interface into the new system, where it may have another name or be part of a bridge.

// Card describes a network interface.
type Card struct {
	// MAC is empty if the card has been given another one than its own.
	MAC string
	// Module is that of its driver.
	Module string
	// Predictable are the names that udev derives from its place in the machine, the preferred one first.
	Predictable []string
	// AltNames are its alternative names, which only networkd's files match.
	AltNames []string
}

// matches judges the section [Match] of a .network or .link file, for the card with a name.
func (card Card) matches(name, text string) match {
	result := yes
	conditions := units.Parse(strings.Join(sections(text, "Match"), "\n"))
	for key := range conditions {
		words := conditions.Words(key)
		isListed := func(value string) match { return matchIf(matchesAny(words, value)) }
		condition := maybe
		switch {
		case len(words) == 0 || strings.HasPrefix(words[0], "!") || name == anyInterface:
		case key == "Name":
			condition = max(isListed(name), anyOf(card.AltNames, isListed))
		case key == "OriginalName" && strings.HasPrefix(name, "en"): // the kernel has called it ethN, but the initrd may have renamed it
			condition = anyOf(words, func(word string) match {
				if word == "*" || word == "eth*" {
					return yes
				}
				return min(maybe, matchIf(word == name || strings.HasPrefix(word, "eth")))
			})
		case key == "OriginalName":
			condition = isListed(name)
		case strings.HasSuffix(key, "MACAddress") && card.MAC != "":
			condition = anyOf(words, func(word string) match {
				return matchIf(strings.EqualFold(strings.ReplaceAll(word, "-", ":"), card.MAC))
			})
		case key == "Type" && strings.HasPrefix(name, "e"):
			condition = isListed("ether")
		case key == "WLANInterfaceType" && strings.HasPrefix(name, "e"):
			condition = no
		}
		result = min(result, condition)
	}
	return result
}

// sections returns the text of each section with a name.
func sections(text, name string) (all []string) {
	for _, rest := range strings.Split(text, "["+name+"]")[1:] {
		section, _, _ := strings.Cut(rest, "\n[")
		all = append(all, section)
	}
	return all
}

// configuring returns the links that may apply to an interface. networkd uses only the first file that matches.
func (h Host) configuring(s System, name string) (all []link) {
	taken := false
	for _, l := range s.links() {
		applies := matchIf(l.appliesTo(name) || name == anyInterface)
		if l.unit == networkdUnit {
			applies = min(h.Cards[name].matches(name, l.text), matchIf(!taken))
			taken = taken || applies == yes
		}
		if applies != no {
			all = append(all, l)
		}
	}
	return all
}

// leasing returns the links that may get an address for our interface from elsewhere.
func (h Host) leasing(s System) (all []link) {
	for _, name := range h.Via {
		all = append(all, slices.DeleteFunc(h.configuring(s, name), func(l link) bool { return !l.dynamic })...)
	}
	return all
}

// addressSources returns the links that our address may come from.
func (h Host) addressSources(s System) []link {
	if static := s.assigning(h.Local.Addr()); len(static) > 0 || !h.Leased {
		return static
	}
	return h.leasing(s)
}

// assigns reports whether a system may give our address to an interface, as a static one.
func (h Host) assigns(s System, name string) bool {
	return slices.ContainsFunc(h.configuring(s, name), func(l link) bool { return slices.Contains(l.addresses, h.Local.Addr()) })
}

// enslaves matches where a script of NixOS adds a port to a bridge or a bond.
var enslaves = regexp.MustCompile(`ip link set (?:dev )?"?([\w.-]+)"? master "?([\w.-]+)`)

// master returns the bridge or bond that an interface is a port of; empty without one.
func (h Host) master(s System, name string) (string, match) {
	for _, file := range s.matching(unitsFolder, "*-netdev.service") {
		for _, m := range enslaves.FindAllStringSubmatch(s.Files[file], -1) {
			if m[1] == name {
				return m[2], yes
			}
		}
	}
	for _, l := range h.configuring(s, name) {
		if master := cmp.Or(lastValue(l.text, "Bridge"), lastValue(l.text, "Bond")); master != "" {
			return master, h.Cards[name].matches(name, l.text)
		}
	}
	return "", no
}

// netdev returns the definition of a virtual interface; empty if the system has none.
func (s System) netdev(name string) string {
	for _, file := range s.matching(networkFolder, "*.netdev") {
		if slices.Contains(values(s.Files[file], "Name"), name) {
			return s.Files[file]
		}
	}
	return s.Files[unitsFolder+name+"-netdev.service"]
}

// hostAfter is the host with the interfaces that our connection would use in the new system.
func (c *Change) hostAfter() Host {
	h := c.Host
	if len(h.Via) != 1 || h.Via[0] == anyInterface {
		return h
	}
	ours := h.Via[0]
	holders := func(s System) (names []string) {
		for _, l := range s.assigning(h.Local.Addr()) {
			names = append(names, l.names...)
		}
		return names
	}
	moved := holders(c.New)
	moves := len(moved) > 0 && !slices.Equal(moved, holders(c.Old)) && !slices.Contains(moved, someTunnel)
	master, isPort := h.master(c.New, ours)
	if was, _ := h.master(c.Old, ours); was == master || master == ours {
		isPort = no
	}
	renamed, _ := c.nextName(ours)
	switch {
	case moves && !h.assigns(c.New, ours):
		h.Via = moved
	case isPort == yes:
		h.Via = []string{master}
	case isPort == maybe:
		h.Via = []string{ours, master}
	case c.Old.netdev(ours) != "" && c.New.netdev(ours) == "":
		h.Via = []string{anyInterface}
	case renamed != ours:
		h.Via = []string{ours, renamed}
	}
	return h
}

// strandsAddress looks at a static address that stays in the configuration, but would no longer work.
func (c *Change) strandsAddress() []finding {
	h, address := c.Host, c.Host.Local.Addr()
	ours, next := h.Via[0], c.hostAfter().Via[0]
	_, wasPort := h.master(c.Old, ours)
	master, isPort := h.master(c.New, ours)
	renamed, _ := c.nextName(ours)
	switch {
	case len(h.Via) > 1 || wasPort != no || renamed != ours || needsMissingInterface(c) != nil:
	case isPort == yes && h.assigns(c.New, ours) && len(c.New.assigning(address)) == 1:
		return found(fmt.Sprintf("%s would become a port of %s, so its address %s, which you are connected to, would stop working", ours, master, address),
			"Move the address to "+master+".")
	case isPort != no || h.assigns(c.New, ours) || !h.assigns(c.Old, ours) || matchesAny(overlays, ours):
	case h.isEmptyBridge(c.New, next):
		return found(fmt.Sprintf("the address %s, which you are connected to, would move to %s, which has none of this host's interfaces as a port", address, next), "")
	case next != ours && c.Old.netdev(ours) == "":
		return doubt(fmt.Sprintf("whether you can reach %s when it moves from %s to %s", address, ours, next))
	case next == ours && !slices.ContainsFunc(c.New.assigning(address), func(l link) bool { return l.unit != networkdUnit }):
		if len(h.leasing(c.New)) > 0 {
			return doubt(fmt.Sprintf("whether %s keeps the address %s: another .network file would apply to it", ours, address))
		}
		return found(fmt.Sprintf("networkd would no longer apply the file with the address %s, which you are connected to, to %s", address, ours),
			"Check its matchConfig. networkd uses only the first file that matches, in the order of their names.")
	}
	return nil
}

var bridgeKind = regexp.MustCompile(`(?:type |Kind=)(?:bridge|bond)\b`)

// isEmptyBridge reports whether an interface is a bridge or bond whose ports don't exist.
func (h Host) isEmptyBridge(s System, name string) bool {
	ports := slices.Clone(h.Interfaces)
	for _, file := range s.matching(unitsFolder, "*-netdev.service") {
		ports = append(ports, strings.TrimSuffix(path.Base(file), "-netdev.service"))
	}
	for _, file := range s.matching(networkFolder, "*.netdev", "*.link") {
		ports = append(ports, values(s.Files[file], "Name")...)
	}
	return bridgeKind.MatchString(s.netdev(name)) && !slices.ContainsFunc(ports, func(port string) bool {
		master, _ := h.master(s, port)
		return master == name
	})
}

func (s System) hasPredictableNames() bool { return !isOff(s.kernelParam("net.ifnames")) }

var udevName = regexp.MustCompile(`(?:^|[\s,])NAME:?="([\w.-]+)"`)

// chosenName returns the name that a udev rule or a .link file gives to a card. pinnedBy is a file that applies to the card and has
// no name, so that the card keeps the one that it has.
func (card Card) chosenName(s System, current string) (name, pinnedBy string, applies match) {
	for line := range strings.Lines(s.Files[udevRules]) {
		m := udevName.FindStringSubmatch(line)
		if m == nil || strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		switch {
		case !strings.Contains(line, "{address}") && !strings.Contains(line, `KERNEL=="`+current+`"`):
			name, applies = m[1], maybe
		case !strings.Contains(line, "{address}"), strings.Contains(line, `"`+card.MAC+`"`):
			return m[1], "", yes
		}
	}
	if applies == maybe {
		return name, "", maybe
	}
	for _, file := range s.matching(networkFolder, "*.link") {
		text := s.Files[file]
		name, applies = lastValue(text, "Name"), card.matches(current, text)
		switch {
		case path.Base(file) > "99-default.link": // systemd's own file matches all cards
		case name == current && strings.Contains(text, "OriginalName="):
			return name, "", max(applies, maybe)
		case applies == no:
		case lastValue(text, "NamePolicy") != "":
			return "", "", maybe
		case name != "":
			return name, "", applies
		case applies == yes:
			return "", path.Base(file), yes
		}
	}
	return "", "", yes
}

// nextName returns the name of a card after the next boot, and whether that is certain.
func (c *Change) nextName(current string) (string, bool) {
	card, exists := c.Host.Cards[current]
	was, _, _ := card.chosenName(c.Old, current)
	is, pinnedBy, applies := card.chosenName(c.New, current)
	predictable, initrd := c.New.hasPredictableNames(), c.New.Initrd
	switch {
	case !exists || c.Host.Container || c.Old.netdev(current) != "" || matchesAny(overlays, current):
		return current, true
	case is == was && (is != "" || predictable == c.Old.hasPredictableNames()):
		return current, is != "" || c.Old.kernelParam("net.naming_scheme") == c.New.kernelParam("net.naming_scheme")
	case is != "":
		return is, applies == yes
	case was != "" && was != current:
		return current, true
	case !predictable && strings.HasPrefix(current, "eth"):
		return current, true
	case !predictable:
		return "eth0", !strings.HasPrefix(current, "wl") && !c.mayMeanOtherEthernet()
	case len(card.Predictable) == 0:
		return current, false
	case pinnedBy != "": // only an initrd that has the driver but not this file renames the card
		return card.Predictable[0], initrd.isRead() && slices.Contains(initrd.Modules, card.Module) && !slices.Contains(initrd.LinkFiles, pinnedBy)
	}
	return card.Predictable[0], applies == yes
}

// mayMeanOtherEthernet reports whether the new system uses a name such as eth1. We can't tell how the kernel numbers the cards.
func (c *Change) mayMeanOtherEthernet() bool {
	return slices.ContainsFunc(c.New.links(), func(l link) bool {
		return slices.ContainsFunc(l.names, func(name string) bool { return matchesAny([]string{"eth[1-9]*"}, name) })
	})
}

// blacklists reports whether a system keeps a kernel module from being loaded.
func (s System) blacklists(module string) bool {
	text := strings.ReplaceAll("\n"+s.Files[modprobeConf], "-", "_")
	return module != "" && strings.Contains(text, "\nblacklist "+module+"\n")
}

// losesDriver is only a doubt, because people blacklist a driver to let another one take the card.
func (c *Change) losesDriver(name string) []finding {
	module := c.Host.Cards[name].Module
	if !c.New.blacklists(module) || c.Old.blacklists(module) {
		return nil
	}
	return doubt(fmt.Sprintf("whether %s, which you are connected through, has a driver after the next boot: %s would be blacklisted", name, module))
}

func renamesInterface(c *Change) (all []finding) {
	for _, current := range slices.Sorted(maps.Keys(c.Host.Cards)) {
		master, _ := c.Host.master(c.Old, current)
		if !slices.Contains(c.Host.Via, current) && !slices.Contains(c.Host.Via, master) {
			continue
		}
		all = append(all, c.losesDriver(current)...)
		next, certain := c.nextName(current)
		if next == current {
			if certain {
				continue
			}
			next = "enX0" // any other name
		}
		switch lost := c.lostByRenaming(current, next, master); {
		case lost == "":
		case certain:
			all = append(all, foundAbout(current, fmt.Sprintf("the next boot would rename %s, which you are connected through, to %s, and %s doesn't apply to that name", current, next, lost),
				"Use the new name everywhere and deploy with `boot`, or match the interface by its MAC address.")...)
		default:
			all = append(all, doubt(fmt.Sprintf("whether %s keeps its name at the next boot, on which %s depends", current, lost))...)
		}
	}
	return all
}

// lostByRenaming names what our connection needs, and a card wouldn't get under its next name; empty if there is nothing.
func (c *Change) lostByRenaming(current, next, master string) string {
	h, card := c.Host, c.Host.Cards[current]
	card.AltNames = card.Predictable // by 99-default.link, which another file replaces
	if slices.ContainsFunc(c.New.matching(networkFolder, "*.link"), func(file string) bool {
		return lastValue(c.New.Files[file], "Name") == next && !strings.Contains(c.New.Files[file], "AlternativeName")
	}) {
		card.AltNames = nil
	}
	h.Cards, h.Via = map[string]Card{next: card}, []string{next}
	_, isPort := h.master(c.New, next)
	isStatic := h.assigns(c.New, next)
	switch {
	case isPort != no:
	case master != "" && !isStatic && c.New.netdev(master) != "":
		return "the configuration of " + master
	case !isStatic && c.Host.assigns(c.Old, current) && len(c.New.assigning(h.Local.Addr())) > 0:
		return "the address " + h.Local.Addr().String()
	case !isStatic && h.Leased && len(c.Host.leasing(c.Old)) > 0 && len(h.leasing(c.New)) == 0:
		return "DHCP"
	case h.overSSHD() && h.through(c.New).blocks == yes && c.Host.through(c.New).blocks != yes:
		return fmt.Sprintf("the firewall's rule for port %d", h.Local.Port())
	}
	return ""
}
