package ssh

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// pinHop has ssh accept only pinned keys from jump host number i, if it is the machine of a pinned node. e is how ssh
// reads the jump host. As with a node, the operator's client configuration wins. An untrusted map can't make a
// key count that the user doesn't know.
func (kc keyChecker) pinHop(ctx context.Context, i int, hop *checked, e Effective) error {
	if kc.Settings.OtherPins == nil || kc.Settings.Untrusted {
		return nil
	}
	var nodes []Settings
	for other := range kc.Settings.OtherPins {
		same, err := kc.isHop(ctx, other, i, hop, e)
		if err != nil {
			return err
		}
		if same {
			hop.pin.keys, hop.pin.origin = lists.Distinct(hop.pin.keys, other.HostKeys), cmp.Or(hop.pin.origin, other.PinOrigin)
			nodes = append(nodes, other)
		}
	}
	for _, node := range nodes {
		if err := kc.revokedKeys().adoptRevocations(ctx, node, hop, e); err != nil {
			return err
		}
	}
	if hop.pin.keys == nil || !hop.ours {
		return nil
	}
	hop.fixed, hop.config, hop.choice = true, userConfig{}, choice{files: hop.files}
	for _, key := range hop.pin.keys {
		hop.entries = append(hop.entries, hostkeys.Entry{File: hop.pin.origin, Key: key})
	}
	return nil
}

// adoptRevocations notes what the settings of a node revoke, whose pin a jump host gets.
func (rk revokedKeys) adoptRevocations(ctx context.Context, node Settings, hop *checked, e Effective) error {
	c := rk.client
	if node.Key != "" {
		rk.noteRevoked(c.places(c.absolute(node.Key)).All())
	}
	unquoted := strings.NewReplacer(`"`, "", "'", "", "\t", " ")
	for _, keyword := range []string{userFiles, globalFiles} {
		for _, file := range c.files(Effective{keyword: {unquoted.Replace(optionValue(node, keyword))}}, keyword) {
			rk.noteRevoked([]string{c.absolute(file)})
		}
	}
	list := c.absolute(optionValue(node, "RevokedHostKeys"))
	if info, err := os.Stat(list); err != nil || !info.Mode().IsRegular() {
		return nil // ssh would refuse every key, also for a node that is not selected
	}
	// ssh takes one list for a name. Where the node's would replace another, at least the pinned and saved keys are looked up in it.
	namesakes := slices.DeleteFunc(slices.Clone(rk.Hops), func(h Hop) bool { return h.Host != hop.host })
	if e.revocationList() == "" && len(namesakes) == 1 {
		rk.lendList(hop.host, list)
	}
	keys := slices.Clone(hop.pin.keys)
	for _, e := range hop.entries {
		keys = lists.Distinct(keys, []string{e.Key})
	}
	listed, err := hostkeys.Listed(ctx, c.Local, list, keys)
	rk.revoked = addEntries(rk.revoked, listed)
	return err
}

// holdHopPins names the pins of jump hosts that the operator's client configuration overrides, or that share a Host line with
// saved keys. It puts the others above that configuration.
func (kc keyChecker) holdHopPins(ctx context.Context) error {
	hops := kc.checked[len(kc.checked)-len(kc.Hops):]
	for i, hop := range hops {
		if hop.pin.keys != nil && slices.ContainsFunc(hops, func(other *checked) bool { return other.host == hop.host && other.pin.keys == nil }) {
			kc.Notes = append(kc.Notes, fmt.Sprintf("the pin of the jump host %s is weakened by another jump host with that name and no pin", kc.Hops[i]))
		}
		if hop.pin.keys == nil || kc.Settings.ClientConfig == "" {
			continue
		}
		e, err := kc.config().askHop(ctx, kc.Hops[i])
		if err != nil {
			return fmt.Errorf("jump host %s: %w", kc.Hops[i], err)
		}
		want := [][2]string{{"StrictHostKeyChecking", "true"}, {"GlobalKnownHostsFile", "/dev/null"}, {"UpdateHostKeys", "false"}}
		if !hop.ours {
			want = append(want, [2]string{"UserKnownHostsFile", undecided})
		}
		if by := overridden(e, Settings{ClientConfig: kc.Settings.ClientConfig}, want); by != nil {
			kc.Notes = append(kc.Notes, fmt.Sprintf("the pin of the jump host %s is weakened by %s", hop.host, strings.Join(by, ", ")))
		} else {
			hop.held = kc.unchecked(kc.Hops[i], e) == nil
		}
	}
	if !slices.ContainsFunc(hops, func(hop *checked) bool { return hop.held }) {
		return nil
	}
	return kc.config().writeConfig(ctx)
}

// isHop reports whether another node has the address and the port of jump host number i, and is reached from the same
// place: two sites can share a private address. Nobody has reviewed a node that is not selected, so ssh gets none of its names or options.
func (kc keyChecker) isHop(ctx context.Context, other Settings, i int, hop *checked, e Effective) (bool, error) {
	addresses := addressesOf(other)
	leads := lists.Distinct([]string{e.Get("hostname")}, hop.names) // DNS must not choose a name without a pin
	// A node's own route decides whether DNS completes its name, and it can only match if it is the hop's.
	var way []string
	if hasOption(other, "ProxyJump") || hasOption(other, "ProxyCommand") {
		way = []string{"-o", "ProxyCommand=none"}
		if e.Get("proxyjump")+e.Get("proxycommand") != "" {
			way[1] = "ProxyCommand=false"
		}
	}
	for _, name := range lists.Distinct([]string{kc.Hops[i].Host}, leads) {
		if !slices.ContainsFunc(addresses, func(address string) bool { return sameAddress(address, name) }) {
			continue
		}
		port, _ := strconv.ParseUint(optionValue(other, "Port"), 10, 16) // without one, the client configuration decides
		node := Hop{Host: name, Port: int(port)}
		at, err := kc.config().askHop(ctx, node, way...)
		named := at
		if err == nil && !slices.Contains(leads, at.Get("hostname")) { // DNS may have added a domain, to avoid the pin
			named, err = kc.config().askHop(ctx, node, append([]string{"-o", "CanonicalDomains=none"}, way...)...)
		}
		if err != nil {
			return false, err
		}
		jumps, command := route(other, at)
		mine, theirs := lastHop(kc.Hops[:i]), lastHop(jumps)
		if slices.Contains(leads, named.Get("hostname")) && at.Get("port") == e.Get("port") &&
			sameAddress(mine.Host, theirs.Host) && cmp.Or(mine.Port, 22) == cmp.Or(theirs.Port, 22) &&
			command == e.Get("proxycommand") {
			return true, nil
		}
	}
	return false, nil
}

// addressesOf returns the names of a node, also as its HostName option turns them into addresses.
func addressesOf(node Settings) (all []string) {
	hostName := cmp.Or(optionValue(node, "HostName"), "%h")
	for _, name := range append([]string{node.Host}, node.Fallbacks...) {
		all = append(all, name, strings.NewReplacer("%%", "%", "%h", name).Replace(hostName))
	}
	return all
}

// route is how a node is reached. Either option of its own replaces both keywords of the configuration, also with "none".
func route(node Settings, configured Effective) (jumps []Hop, command string) {
	jump, command := optionValue(node, "ProxyJump"), optionValue(node, "ProxyCommand")
	if jump == "" && command == "" {
		jump, command = configured.Get("proxyjump"), configured.Get("proxycommand")
	}
	if strings.EqualFold(command, "none") {
		command = ""
	}
	jumps, _ = parseJump(jump)
	return jumps, command
}

func lastHop(hops []Hop) Hop {
	if len(hops) == 0 {
		return Hop{}
	}
	return hops[len(hops)-1]
}

func sameAddress(a, b string) bool {
	first, err := netip.ParseAddr(a)
	second, _ := netip.ParseAddr(b)
	return strings.EqualFold(a, b) || err == nil && first == second
}
