package danger

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has the rules about what the next boot starts.

var (
	// accessUnits are patterns for the units that a login may depend on.
	accessUnits = slices.Concat([]string{"sshd.service", "sshd.socket", "dhcpcd.service", networkdUnit}, vpnUnits, addressUnits, networkManagers)
	// vitalUnits must not be part of an ordering cycle, because systemd breaks one by leaving out any of its jobs.
	vitalUnits = slices.Concat([]string{"*.mount", "local-fs*.target", "sysinit.target", "basic.target", "network*.target"}, accessUnits)
)

func addsCycle(c *Change) []finding {
	before, after := c.Old.bootGraph().ordering(), c.New.bootGraph().ordering()
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if !matchesAny(vitalUnits, name) {
			continue
		}
		if cycle := after.cycle(name); cycle != nil && before.cycle(name) == nil {
			return foundAbout(name, "the boot would skip a unit to break an ordering cycle: "+strings.Join(cycle, " after "),
				"Remove one of these orderings. A service that runs before local file systems needs `unitConfig.DefaultDependencies = false`, and a mount that waits for the network needs the option _netdev.")
		}
	}
	return nil
}

// unstarted returns those of [accessUnits] that the old system starts, and that the new one has but doesn't start. The values say why.
func (c *Change) unstarted() map[string]string {
	before, after := c.Old.bootGraph(), c.New.bootGraph()
	starts, reasons := after.started(), map[string]string{}
	for name := range before.started() {
		if !matchesAny(accessUnits, name) || c.New.Units.Text(name) == "" {
			continue
		}
		if !starts[name] {
			reasons[name] = "nothing in " + after.defaultTarget() + " wants it"
		} else if missing := after.missingRequirement(name); missing != "" && before.missingRequirement(name) == "" {
			reasons[name] = "it requires " + missing + ", which doesn't exist"
		}
	}
	if starts["sshd.socket"] && !starts["sshd.service"] {
		delete(reasons, "sshd.service")
	}
	return reasons
}

// missingRequirement names a service without which a unit doesn't start. Instances and systemd's own may come from a generator.
func (g *bootGraph) missingRequirement(name string) string {
	for _, other := range g.unit(name).Words("Requires", "BindsTo") {
		mayBeGenerated := strings.ContainsAny(other, "@%") || strings.HasPrefix(other, "systemd-")
		if strings.HasSuffix(other, ".service") && !mayBeGenerated && g.unit(g.realName(other)) == nil {
			return other
		}
	}
	return ""
}

func leavesUnstarted(c *Change) (all []finding) {
	reasons := c.unstarted()
	needed := []string{c.Host.vpn().unit}
	if c.Host.overSSHD() && c.listens(c.Old) {
		needed = append(needed, "sshd.service", "sshd.socket")
	}
	sources := c.Host.addressSources(c.New)
	if !slices.ContainsFunc(sources, func(l link) bool { return reasons[l.unit] == "" }) {
		needed = append(needed, lists.Map(sources, func(l link) string { return l.unit })...)
	}
	for _, name := range slices.Sorted(maps.Keys(reasons)) {
		if matchesAny(needed, name) {
			all = append(all, finding{subject: name, text: fmt.Sprintf("your connection needs %s, but the next boot would not start it: %s", name, reasons[name])})
		}
	}
	return all
}

// namesSource matches the arguments that make nixos-rebuild build something else than /etc/nixos, and a command that updates it.
var namesSource = regexp.MustCompile(`nixos-rebuild .*(?:--flake|--file| -[fF] |nixos-config=)|NIXOS_CONFIG=|\bgit .*\b(?:pull|fetch)\b`)

// upgradesFromEtc reads the unit of nixos/modules/tasks/auto-upgrade.nix.
func (s System) upgradesFromEtc() bool {
	text := s.Files[unitsFolder+"nixos-upgrade.service"]
	pointsElsewhere := namesSource.MatchString(text) || strings.Count(text, "nixos-config=") > strings.Count(text, "nixos-config=/etc/nixos")
	return strings.Contains(text, "nixos-rebuild ") && !pointsElsewhere && !s.shipsSource && s.bootGraph().started()["nixos-upgrade.service"]
}

func upgradesFromStaleSource(c *Change) []finding {
	if c.Login.Local || !c.New.upgradesFromEtc() || c.Old.upgradesFromEtc() { // a local deploy may come from /etc/nixos
		return nil
	}
	return found("system.autoUpgrade has no flake, so the host would rebuild itself from whatever is in its /etc/nixos",
		"Set system.autoUpgrade.flake, or turn system.autoUpgrade off.")
}

// agenixKeys matches the loop over age.identityPaths in the activation script.
var agenixKeys = regexp.MustCompile(`for identity in ([^;\n]*);`)

// decryptionKeys returns the keys with which an activation script decrypts the secrets of agenix, or those in a manifest of sops-nix.
func decryptionKeys(script, manifest string) []string {
	if m := agenixKeys.FindStringSubmatch(script); m != nil {
		return strings.Fields(m[1])
	}
	var sops struct {
		AgeKeyFile, GnupgHome       string
		AgeSSHKeyPaths, SSHKeyPaths []string
	}
	if json.NewDecoder(strings.NewReader(manifest)).Decode(&sops) != nil {
		return nil
	}
	return slices.Concat(strings.Fields(sops.AgeKeyFile+" "+sops.GnupgHome), sops.AgeSSHKeyPaths, sops.SSHKeyPaths)
}

// lateKey returns a decryption key and its mount point, if all such keys are mounted only after the activation of a boot.
func (s System) lateKey() (key, point string) {
	mounts := s.Mounts
	for _, key = range strings.Fields(s.Files[secretKeys]) {
		m := mounts.Holding(key)
		if m.IsEarly() || m.IsFile { // impermanence links files during the activation too
			return "", ""
		}
		point = m.Point
	}
	return key, point
}

func mountsKeyLate(c *Change) []finding {
	was, _ := c.Old.lateKey()
	key, point := c.New.lateKey()
	if key == "" || was != "" || c.Host.Container {
		return nil
	}
	return foundAbout(key, fmt.Sprintf("the next boot would need %s to decrypt secrets before %s is mounted", key, point),
		"Use the key's path on a file system that has `neededForBoot = true`.")
}
