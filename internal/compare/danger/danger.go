// Package danger finds the changes between two systems that would cut off our login to a host, stop its next boot, or hide its
// data. It is pure: a [files.Store] reads the systems, and the caller asks the host.
//
// A false alarm is a bug, so a rule reports a danger only if the old system passes its test and the new one clearly fails it.
// That no rule reports anything is no proof of safety.
package danger

import (
	"maps"
	"net/netip"
	"slices"
)

// Danger is a change that would harm a host.
type Danger struct {
	// Name is that of the rule that found it, such as "firewall". Names are stable.
	Name string `json:"name"`
	// Kind is "lock-out", "boot", "data", "wrong-system", or "unknown" if the check itself has failed.
	Kind Kind `json:"kind"`
	// Text is one sentence with the evidence.
	Text string `json:"text"`
	// Advice says how to make such a change safely; empty if there is nothing to add.
	Advice string `json:"advice,omitempty"`
	// Accepted is set if the operator has accepted dangers of this name.
	Accepted bool `json:"accepted,omitempty"`
}

// Kind is the harm that a [Danger] would do.
type Kind string

const (
	LockOut     Kind = "lock-out"
	Boot        Kind = "boot"
	Data        Kind = "data"
	WrongSystem Kind = "wrong-system"
	Unknown     Kind = "unknown"
)

// Unchecked names the danger of a system that could not be checked. It only exists where dangers are refused.
const Unchecked = "unchecked"

// Change is all that the rules look at.
type Change struct {
	Old, New System
	Login    Login
	Host     Host
	// Node is the name of the node, and Nodes are all names in the map.
	Node  string
	Nodes []string
	// Rollback says that the new system is meant to be an older one.
	Rollback bool
}

// Login is how we get onto the host.
type Login struct {
	User string
	// Elevation is the program that makes the user root; empty without one.
	Elevation   string
	HasPassword bool
	// ByName is set if we connect to a name, which may have several addresses. HasFallback is set if the node itself lists several.
	ByName, HasFallback bool
}

// Host has the facts that the rules need. What is unknown stays empty.
type Host struct {
	// Server is what has let us in: "sshd" or "tailscaled".
	Server string
	// Local and Peer are the two ends of our connection, as the host sees them.
	Local, Peer netip.AddrPort
	// IPv4 is the address that the host has beside Local, if that is one of IPv6.
	IPv4 netip.Addr
	// Via are the interfaces that the connection uses: the one with its address, and the one with the route to us.
	Via []string
	// Key is the fingerprint of the key that sshd has accepted, or [OtherLogin] after a login without a plain key.
	Key string
	// KeyFiles has the lines of the files of [Questions.KeyFiles], by pattern.
	KeyFiles map[string][]string
	// LocalUser is set if the login user is in /etc/passwd.
	LocalUser bool
	// Groups are those of the login user.
	Groups []string
	// Interfaces has the names of all network interfaces, with their alternative names.
	Interfaces []string
	// Paths identifies those of [Questions.Paths] that exist. Two names of one file system have the same value, and one that
	// did not answer has "unknown".
	Paths map[string]string
	// Mounted are the mount points in use.
	Mounted []string
	// Datasets has the mountpoint property of each ZFS dataset.
	Datasets map[string]string
	// Encrypted is set if the host has a LUKS device. Closed is set if one of those, or a member of LVM or RAID, is not in use, so
	// that it may hold devices that we can't see.
	Encrypted, Closed bool
	// Container is set if the host has no devices of its own.
	Container bool
}

// Questions are what [Host] depends on.
type Questions struct {
	Paths []string
	// KeyFiles are patterns of sshd's AuthorizedKeysFile.
	KeyFiles []string
	ZFS      bool
}

// finding is the text of a danger, and its advice.
type finding struct{ text, advice string }

var rules = []struct {
	name string
	kind Kind
	find func(*Change) []finding
}{
	{"firewall", LockOut, onEveryWay(closesPort)},
	{"sshd", LockOut, disablesSSHD},
	{"ssh-port", LockOut, onEveryWay(movesSSHD)},
	{"ssh-settings", LockOut, forbidsLogin},
	{"login-user", LockOut, removesUser},
	{"login-key", LockOut, removesKey},
	{"root-access", LockOut, removesElevation},
	{"address", LockOut, onEveryWay(removesAddress)},
	{"vpn", LockOut, onEveryWay(removesVPN)},
	{"missing-interface", Boot, needsMissingInterface},
	{"missing-device", Boot, needsMissingDevice},
	{"file-system-type", Boot, changesType},
	{"unmount", Data, unmounts},
	{"other-device", Data, mountsAnotherDevice},
	{"postgresql", Data, emptiesPostgreSQL},
	{"older-nixpkgs", Data, downgrades},
	{"host-name", WrongSystem, takesAnotherName},
}

// Names returns all names that a [Danger] can have.
func Names() (names []string) {
	for _, rule := range rules {
		names = append(names, rule.name)
	}
	return append(names, Unchecked)
}

// Differs reports whether anything changes that a rule looks at. Otherwise the host need not be asked.
func (c *Change) Differs() bool { return !maps.Equal(c.Old.Files, c.New.Files) }

// Questions says what to ask the host.
func (c *Change) Questions() Questions {
	q := Questions{KeyFiles: c.keyFiles(c.Old)}
	for _, m := range c.changedMounts() {
		q.Paths = append(q.Paths, m.old.path(), m.new.path())
		q.ZFS = q.ZFS || m.old.kind == "zfs" || m.new.kind == "zfs"
	}
	for _, m := range c.newCrypttab() {
		q.Paths = append(q.Paths, m.path())
	}
	if was, is := c.Old.postgresData(), c.New.postgresData(); was != "" && is != "" && was != is {
		q.Paths = append(q.Paths, was+postgresMarker, is+postgresMarker)
	}
	slices.Sort(q.Paths)
	q.Paths = slices.DeleteFunc(slices.Compact(q.Paths), func(path string) bool { return path == "" })
	return q
}

// Find applies all rules.
func (c *Change) Find() (all []Danger) {
	for _, rule := range rules {
		for _, f := range rule.find(c) {
			all = append(all, Danger{Name: rule.name, Kind: rule.kind, Text: f.text, Advice: f.advice})
		}
	}
	return all
}

// anyInterface is in [Host.Via] for a connection that we haven't seen.
const anyInterface = "?"

// onEveryWay keeps a rule quiet if ssh would try another way that may still work: the node's next address, or IPv4 after IPv6.
// Whoever comes over IPv4 has no working IPv6, which ssh prefers.
func onEveryWay(find func(*Change) []finding) func(*Change) []finding {
	return func(c *Change) []finding {
		other, port := *c, c.Host.Local.Port()
		other.Host.Peer = netip.AddrPort{}
		switch {
		case c.Login.HasFallback:
			other.Host.Server, other.Host.Local, other.Host.Via = "sshd", netip.AddrPortFrom(netip.IPv4Unspecified(), port), []string{anyInterface}
		case c.Login.ByName && c.Host.Local.Addr().Is6() && c.Host.IPv4.IsValid():
			other.Host.Local = netip.AddrPortFrom(c.Host.IPv4, port)
		default:
			return find(c)
		}
		if find(&other) == nil {
			return nil
		}
		return find(c)
	}
}

func found(text, advice string) []finding { return []finding{{text, advice}} }

// match is an answer that may be unknown.
type match int

const (
	no match = iota
	maybe
	yes
)

func (m match) not() match { return yes - m }

func matchIf(condition bool) match {
	if condition {
		return yes
	}
	return no
}

// inNetwork matches an address against another one, or against a prefix.
func inNetwork(address netip.Addr, text string) match {
	if !address.IsValid() || address.IsUnspecified() {
		return maybe
	}
	if prefix, err := netip.ParsePrefix(text); err == nil {
		return matchIf(prefix.Contains(address))
	}
	if other, err := netip.ParseAddr(text); err == nil {
		return matchIf(other == address)
	}
	return maybe
}

// anyOf is the best match of some items.
func anyOf(items []string, matches func(string) match) (best match) {
	for _, item := range items {
		best = max(best, matches(item))
	}
	return best
}
