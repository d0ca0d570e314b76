package danger

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// This file has the rules about what our own reboot would erase. For them, the old system is the booted one. People choose a
// tmpfs in order to forget things, so they leave out whatever an earlier reboot has erased too.

// keyInstallers are the units of cloud images that fetch authorized keys at each boot.
var keyInstallers = []string{
	"cloud-init*", "apply-ec2-data*", "digitalocean-ssh-keys*", "fetch-ssh-keys*", "google-guest-agent*", "waagent*", "afterburn*", "install-vagrant-ssh-key*",
}

// unbootedData returns the folders of the services that the booted system lacks, with their titles. It leaves out a folder of
// which the new system persists all or a part. Whether the files get there is for the rules about mounts to say.
func (c *Change) unbootedData() map[string]string {
	all := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(c.New.Services)) {
		s := c.New.Services[name]
		for _, folder := range s.Folders(system.Certain) {
			isNew := !s.IsBase && c.Old.Services[name] == nil && len(c.Old.Users(folder, system.Certain)) == 0
			persists := func(point string) bool { return system.IsWithin(point, folder) && !c.New.isOnTmpfs(point) }
			if isNew && (c.New.isOnTmpfs(folder) || c.keepsPlace(folder)) && !slices.ContainsFunc(slices.Collect(maps.Keys(c.New.Mounts)), persists) {
				all[folder] = s.Title()
			}
		}
	}
	return all
}

// RebootQuestions says what to ask the host for [Change.ErasedByReboot].
func (c *Change) RebootQuestions() Questions {
	return Questions{KeyFiles: c.newKeyFiles(), Volatile: slices.Sorted(maps.Keys(c.unbootedData()))}
}

// ErasedByReboot returns the dangers of a reboot into the new system.
func (c *Change) ErasedByReboot() []Danger {
	dangers, _ := c.apply([]rule{{"state-directory", Data, erasesData}, {"login-key", LockOut, erasesKey}, {"vpn", LockOut, erasesTunnelSecret}})
	return dangers
}

func erasesData(c *Change) (all []finding) {
	data := c.unbootedData()
	for _, folder := range c.Host.Volatile {
		if service, ok := data[folder]; ok {
			all = append(all, foundAbout(folder, fmt.Sprintf("the reboot would erase the data of %s, because %s is on a tmpfs", service, folder),
				"To keep the data, stop the service, copy the folder to a disk, and persist it in the new system.")...)
		}
	}
	return all
}

func erasesKey(c *Change) []finding {
	lasting := slices.DeleteFunc(c.newKeyFiles(), func(pattern string) bool {
		isDeclared := system.IsWithin(pattern, "/etc") || system.IsWithin(pattern, "/run")
		return !isDeclared && slices.Contains(c.Host.Volatile, pattern)
	})
	isOurs := func(line string) bool { return c.Host.Key == "" || fingerprint(line) == c.Host.Key }
	alone := Change{Old: c.New, New: c.New, Login: c.Login, Host: c.Host} // what the booted system has declared doesn't matter
	before, _ := alone.authorizedKeys(c.New, c.newKeyFiles())
	after, isComplete := alone.authorizedKeys(c.New, lasting)
	isErased := c.Host.overSSHD() && isComplete && slices.ContainsFunc(before, isOurs) && !slices.ContainsFunc(after, isOurs)
	if !isErased || c.New.mayInstallKeys() {
		return nil
	}
	text := "the reboot would erase your key, which is only in a file on a tmpfs"
	return []finding{{text: text, advice: "Add it to users.users." + c.Login.User + ".openssh.authorizedKeys.keys.", spares: true}} // a program that we don't know may install it
}

// erasesTunnelSecret finds a tunnel that waits for a secret which we can only upload through it.
func erasesTunnelSecret(c *Change) []finding {
	for _, unit := range c.Host.Tunnels {
		if s := c.New.Services[strings.TrimSuffix(unit, ".service")]; s != nil && s.Mentions("/run/deploy-ssh-secrets/") && !c.Login.HasFallback {
			return found("the reboot would erase the secret of "+unit+", and you are connected through it", "Give it that secret with sops-nix or agenix.")
		}
	}
	return nil
}

func (s System) mayInstallKeys() bool {
	namesKeys := func(p system.Path) bool {
		return system.MatchesAny([]string{"authorized_keys*", ".ssh"}, path.Base(p.Path))
	}
	for _, service := range s.Services {
		if system.MatchesAny(keyInstallers, service.Name) || (!service.IsBase && slices.ContainsFunc(service.Data, namesKeys)) {
			return true
		}
	}
	return s.mayInstall("~/.ssh/authorized_keys")
}
