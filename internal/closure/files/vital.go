package files

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// Disruption is what an activation would do to a unit on which the way to the host depends.
type Disruption struct {
	Unit string `json:"unit"`
	// Role is "sshd" or "network".
	Role Role `json:"role"`
	// Action is "restart", "reload" or "stop".
	Action Action `json:"action"`
}

// Role is what a unit is needed for.
type Role string

const (
	SSHD    Role = "sshd"
	Network Role = "network"
)

// Action is what an activation does to a unit.
type Action string

const (
	Restart Action = "restart"
	Reload  Action = "reload"
	Stop    Action = "stop"
)

// networkUnits are patterns for the units of NixOS's modules.
var networkUnits = []string{
	"systemd-networkd", "NetworkManager", "dhcpcd", "network-setup", "network-addresses-*", "*-netdev", "wpa_supplicant*", "iwd",
	"firewall", "nftables", "wireguard-*", "wg-quick-*", "openvpn-*", "tailscaled", "zerotierone",
}

// vitalRole is empty for most units.
func vitalRole(unit string) Role {
	name, isService := strings.CutSuffix(unit, ".service")
	switch {
	case unit == "sshd.service" || unit == "sshd.socket":
		return SSHD
	case isService && slices.ContainsFunc(networkUnits, func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok }):
		return Network
	}
	return ""
}

// unitOf is the unit of a unit file or a drop-in; empty for other names in a tree.
func unitOf(name string) string {
	rest, ok := strings.CutPrefix(name, unitsFolder+"/")
	folder, _, below := strings.Cut(rest, "/")
	unit, dropIn := strings.CutSuffix(folder, ".d")
	if !ok || below != dropIn {
		return ""
	}
	return unit
}

// Changes of these keys restart no unit (compare_units in switch-to-configuration-ng).
var (
	reloadKeys = []string{"X-Reload-Triggers", "ExecReload"}
	idleKeys   = []string{
		"Description", "Documentation", "OnFailure", "OnSuccess", "OnFailureJobMode", "IgnoreOnIsolate", "StopWhenUnneeded",
		"RefuseManualStart", "RefuseManualStop", "AllowIsolate", "CollectMode", "SourcePath", "WantedBy", "RequiredBy", "Alias", "Also",
	}
)

// settings has the values of a unit's keys.
type settings map[string][]string

// says reports whether the last value of a key is one of these.
func (s settings) says(key string, values ...string) bool {
	return len(s[key]) > 0 && slices.Contains(values, s[key][len(s[key])-1])
}

func (s settings) without(keys []string) settings {
	rest := maps.Clone(s)
	maps.DeleteFunc(rest, func(key string, _ []string) bool { return slices.Contains(keys, key) })
	return rest
}

func (s settings) equal(other settings) bool { return maps.EqualFunc(s, other, slices.Equal) }

// vitalUnits reads the vital units of a system. It lacks masked ones.
func (s *side) vitalUnits(names []string) map[string]settings {
	units := map[string]settings{}
	for _, name := range names { // a unit sorts before its drop-ins
		unit, text := unitOf(name), s.contents[s.tree[name].path].Text
		if text == "" || vitalRole(unit) == "" {
			continue
		}
		if units[unit] == nil {
			units[unit] = settings{}
		}
		for line := range strings.Lines(text) {
			if key, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && !strings.HasPrefix(key, "#") {
				units[unit][key] = append(units[unit][key], value)
			}
		}
	}
	return units
}

// disrupted judges by the texts with their hashes: another hash restarts a unit, too.
func (c *comparison) disrupted() (all []Disruption) {
	before, after := c.old.vitalUnits(c.names), c.new.vitalUnits(c.names)
	yes, no := []string{"true", "yes", "on", "1"}, []string{"false", "no", "off", "0"}
	for _, unit := range slices.Sorted(maps.Keys(before)) {
		was, is := before[unit].without(idleKeys), after[unit].without(idleKeys)
		var action Action
		switch {
		case after[unit] == nil:
			if !was.says("X-StopOnRemoval", no...) {
				action = Stop
			}
		case was.equal(is) || strings.HasSuffix(unit, ".socket"): // a changed socket is left as it is
		case was.without(reloadKeys).equal(is.without(reloadKeys)) || is.says("X-ReloadIfChanged", yes...):
			action = Reload
		case !is.says("X-RestartIfChanged", no...) && !is.says("X-OnlyManualStart", yes...) && !after[unit].says("RefuseManualStop", yes...):
			action = Restart
		}
		if action != "" {
			all = append(all, Disruption{unit, vitalRole(unit), action})
		}
	}
	return all
}
