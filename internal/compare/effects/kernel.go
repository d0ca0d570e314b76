package effects

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// This file finds the settings of the running kernel that a switch leaves alone.

const (
	// SysctlFolder has NixOS's own file, and those of systemd, whose values apply again when NixOS no longer sets a key.
	SysctlFolder = "etc/sysctl.d/"
	// ModprobeFile has boot.extraModprobeConfig and boot.blacklistedKernelModules.
	ModprobeFile = "etc/modprobe.d/nixos.conf"
)

// routineSysctl matches the settings that NixOS writes for each interface (nixos/modules/tasks/network-interfaces.nix), and those
// that only repeat that the kernel forwards nothing. Nobody waits for their removal.
var routineSysctl = regexp.MustCompile(`^net\.ipv[46]\.(?:conf\..+\.use_tempaddr=.*|(?:conf\..+\.(?:proxy_arp|forwarding)|ip_forward)=0)$`)

// sysctls returns the settings of a system, as "KEY=VALUE" with dots in the key. That may be a pattern; see sysctl.d(5).
func sysctls(s *system.System) (settings []string) {
	for file, text := range s.Files {
		if !strings.HasPrefix(file, SysctlFolder) {
			continue
		}
		for line := range strings.Lines(text) {
			key, value, isSet := strings.Cut(line, "=")
			key = strings.TrimPrefix(strings.TrimSpace(key), "-")
			if isSet && key != "" && key[0] != '#' && key[0] != ';' {
				settings = append(settings, strings.ReplaceAll(key, "/", ".")+"="+strings.TrimSpace(value))
			}
		}
	}
	slices.Sort(settings)
	return settings
}

// RemovedSysctls names the keys that the new system no longer sets. A switch restarts systemd-sysctl, which resets nothing.
func RemovedSysctls(before, after *system.System) (all []string) {
	kept := sysctls(after)
	for _, setting := range sysctls(before) {
		key, _, _ := strings.Cut(setting, "=")
		setsKey := func(other string) bool {
			pattern, _, _ := strings.Cut(other, "=")
			matches, _ := path.Match(pattern, key)
			return matches || pattern == key
		}
		if !routineSysctl.MatchString(setting) && !slices.ContainsFunc(kept, setsKey) {
			all = append(all, "the removal of the sysctl "+key)
		}
	}
	return slices.Compact(all)
}

// moduleSettings are those that count when the kernel loads a module.
type moduleSettings struct {
	options       []string
	isBlacklisted bool
}

// modules reads modprobe.d(5), in which dashes and underscores are the same. A system that is nil has no settings.
func modules(s *system.System) map[string]moduleSettings {
	all := map[string]moduleSettings{}
	if s == nil {
		return all
	}
	for _, fields := range system.Table(strings.ReplaceAll(s.Files[ModprobeFile], "\\\n", " ")) {
		name := strings.ReplaceAll(fields[1], "-", "_")
		m := all[name]
		switch fields[0] {
		case "options":
			m.options = append(m.options, strings.Fields(system.StoreHash.ReplaceAllString(strings.Join(fields[2:], " "), "/"))...)
			slices.Sort(m.options)
			m.options = slices.Compact(m.options)
		case "blacklist":
			m.isBlacklisted = true
		}
		all[name] = m
	}
	return all
}

// ChangedModules names the settings that change for modules which the host has loaded, unless they return to those of the booted system.
// That system and the host may be nil.
func ChangedModules(before, after, booted *system.System, h *Host) (all []string) {
	was, is, atBoot := modules(before), modules(after), modules(booted)
	names := maps.Clone(was)
	maps.Copy(names, is)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		isUnloaded := h != nil && h.Modules != nil && !slices.Contains(h.Modules, name)
		isAsBooted := booted != nil && slices.Equal(atBoot[name].options, is[name].options)
		switch {
		case isUnloaded:
		case is[name].isBlacklisted && !was[name].isBlacklisted:
			all = append(all, "the blacklisting of the kernel module "+name)
		case !slices.Equal(was[name].options, is[name].options) && !isAsBooted:
			all = append(all, "the options of the kernel module "+name)
		}
	}
	return all
}
