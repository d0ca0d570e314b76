package danger

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

// System is the model of one, with the few files that only the rules for dangers look at.
type System struct {
	*system.System
	// Files are those of the model, without the ones that change with every edit.
	Files map[string]string
	// InitrdFile is the path of the initrd. Initrd is nil unless the caller has read that.
	InitrdFile string
	Initrd     *Initrd

	kernel string
	// activation is the activation script with its manifest of secrets.
	activation string
	// sshFiles are the names in its /etc/ssh, if a host key moves to a tmpfs.
	sshFiles []string
	// shipsSource is set if the system itself fills /etc/nixos.
	shipsSource bool
	// hasSystemdInitrd is set if the system has the script that only such an initrd runs.
	hasSystemdInitrd bool
}

const (
	unitsFolder   = system.UnitsFolder
	networkFolder = "etc/systemd/network/"
	wrappersUnit  = "suid-sgid-wrappers.service"
	sshdConfig    = "etc/ssh/sshd_config"
	keysFolder    = "etc/ssh/authorized_keys.d/"
	sudoers       = "etc/sudoers"
	doasConf      = "etc/doas.conf"
	fstab         = system.Fstab
	crypttab      = "etc/crypttab"
	hostname      = "etc/hostname"
	udevRules     = "etc/udev/rules.d/99-local.rules"
	modprobeConf  = "etc/modprobe.d/nixos.conf"
	sysctlConf    = "etc/sysctl.d/60-nixos.conf"
	kernelParams  = "kernel-params"
	version       = system.VersionFile
	osRelease     = system.OSRelease
	activate      = system.Activate
	prepareRoot   = "prepare-root"
	bootspec      = "boot.json"
	etcFlake      = "etc/nixos/flake.nix"
	etcModule     = "etc/nixos/configuration.nix"
	sopsManifest  = system.SopsManifest
	accountsFile  = system.AccountsFile
	// secretKeys lists the keys that the activation decrypts secrets with.
	secretKeys = "secret-keys"
	// sudoProgram is there, without its text, if a system without sudoers has something else by the name of sudo.
	sudoProgram = "sw/bin/sudo"
)

var plainFiles = []string{sshdConfig, sudoers, doasConf, fstab, crypttab, hostname, udevRules, modprobeConf, sysctlConf, kernelParams, version, osRelease, activate, prepareRoot, bootspec, etcFlake, etcModule}

// wantedUnits are patterns for the units that go into [System.Files].
var wantedUnits = slices.Concat([]string{
	"sshd.service", "sshd.socket", "firewall.service", "nftables.service", "mkswap-*.service",
	"dhcpcd.service", networkdUnit, "*-netdev.service", "*.mount", "persist-*.service", "nixos-upgrade.*", "firewalld.service",
	"sshd@.service", wrappersUnit,
}, vpnUnits, routingDaemons, addressUnits, networkManagers)

// Wanted names the files that the rules need of each system, with the keys of the login user.
func Wanted(user string) system.Wanted {
	return system.Wanted{Files: slices.Concat(plainFiles, []string{keysFolder + user, networkFolder}), Units: wantedUnits}
}

var storeHash, isWithin, matchesAny = system.StoreHash, system.IsWithin, system.MatchesAny

func (s System) has(file string) bool {
	_, ok := s.Files[file]
	return ok
}

func (s System) hasUnit(name string) bool { return s.has(unitsFolder + name) }

// matching returns the paths of the files whose names in a folder match any pattern, sorted.
func (s System) matching(folder string, patterns ...string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Files)), func(file string) bool {
		name, inFolder := strings.CutPrefix(file, folder)
		return !inFolder || !system.MatchesAny(patterns, name)
	})
}

// values returns those of a key in a unit or another file of systemd.
func values(text, key string) []string { return units.Parse(text)[key] }

func lastValue(text, key string) string { return units.Parse(text).Last(key) }

// withoutHashes makes two texts equal if they differ only by a rebuild.
func withoutHashes(text string) string { return storeHash.ReplaceAllString(text, "/…-") }

func (s System) kernelParam(name string) (value string) {
	for _, word := range strings.Fields(s.Files[kernelParams]) {
		if key, text, _ := strings.Cut(word, "="); strings.ReplaceAll(key, "-", "_") == name {
			value = text
		}
	}
	return value
}

// Pair prepares two systems for the rules. Two rare changes need one more question to the new one's store.
func Pair(ctx context.Context, old, new *system.System) (before, after System, err error) {
	unread := slices.Concat(old.Unread, new.Unread)
	before, after = Of(old, unread...), Of(new, unread...)
	if c := (Change{Old: before, New: after}); len(c.volatileHostKeys()) > 0 {
		if after.sshFiles, err = listSSHFiles(ctx, new); err != nil {
			return before, after, err
		}
	}
	if before.has(sudoers) && !after.has(sudoers) {
		answer, err := new.Store.Read(ctx, []string{new.Toplevel + "/" + sudoProgram}, files.NoText)
		if err != nil {
			return before, after, err
		}
		if answer[0].Real != "" {
			after.Files[sudoProgram] = ""
		}
	}
	return before, after, nil
}

// Of replaces the files that change with every edit by the little that the rules need of them. The unread ones count as empty, so
// that no rule takes them for missing.
func Of(model *system.System, unread ...string) System {
	s := System{System: model, Files: maps.Clone(model.Files)}
	for _, name := range unread {
		s.Files[name] = ""
	}
	var spec struct {
		V1 struct{ Kernel, Initrd string } `json:"org.nixos.bootspec.v1"`
	}
	if json.Unmarshal([]byte(s.Files[bootspec]), &spec) == nil {
		s.kernel, s.InitrdFile = spec.V1.Kernel, spec.V1.Initrd
	}
	if keys := decryptionKeys(s.Files[activate], s.Files[sopsManifest]); len(keys) > 0 {
		s.Files[secretKeys] = strings.Join(keys, " ")
	}
	s.activation = s.Files[activate] + s.Files[sopsManifest]
	s.hasSystemdInitrd = s.has(prepareRoot)
	s.shipsSource = s.has(etcFlake) || s.has(etcModule)
	for _, name := range []string{activate, prepareRoot, bootspec, sopsManifest, etcFlake, etcModule} {
		delete(s.Files, name)
	}
	return s
}
