package danger

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file asks whether sshd would still show a host key that we trust.

// hostKeyFiles returns nil if they are unknown.
func (c *Change) hostKeyFiles(s System) []string {
	settings := c.sshdSettings(s)
	if files := settings.all("hostkey"); files != nil || settings.unsure["include"] || s.Files[sshdConfig] == "" {
		return files
	}
	return []string{"/etc/ssh/ssh_host_ecdsa_key", "/etc/ssh/ssh_host_ed25519_key", "/etc/ssh/ssh_host_rsa_key"}
}

// hostKeyQuestions returns the files whose public keys the rule needs; nil if nothing changes about them.
func (c *Change) hostKeyQuestions() []string {
	was, is := c.hostKeyFiles(c.Old), lists.Map(c.hostKeyFiles(c.New), c.preview)
	sameAlgorithms := slices.Equal(c.sshdSettings(c.Old).first("hostkeyalgorithms"), c.sshdSettings(c.New).first("hostkeyalgorithms"))
	if is == nil || (slices.Equal(was, is) && sameAlgorithms) {
		return nil
	}
	return slices.Concat(was, is)
}

func dropsHostKey(c *Change) []finding {
	if !c.Host.overSSHD() || !c.New.runsSSHD() || !c.listens(c.Old) || c.hostKeyQuestions() == nil {
		return nil
	}
	isTrusted := func(file string) bool { return slices.Contains(c.Login.HostKeys, c.Host.HostKeys[file]) }
	before, after := c.hostKeyFiles(c.Old), c.hostKeyFiles(c.New)
	ours := slices.IndexFunc(before, isTrusted)
	if ours < 0 {
		return nil
	}
	shows := func(file string) match {
		place := c.preview(file)
		key, known := c.Host.HostKeys[place]
		mayBeInstalled := isWithin(file, "/run") || storeHash.MatchString(file) // by the activation, as a secret
		if !known || (key == "" && mayBeInstalled) {
			return maybe
		}
		return matchIf(isTrusted(place) && c.sshdSettings(c.New).allowsAny("hostkeyalgorithms", signatures(key)))
	}
	switch anyOf(after, shows) {
	case yes:
		volatile := c.volatileHostKeys()
		lasts := func(file string) bool { return shows(file) != no && !slices.Contains(volatile, file) }
		if slices.ContainsFunc(after, lasts) || c.Old.isOnTmpfs(before[ours]) || c.Host.Container {
			return nil
		}
		return foundAtBoot(fmt.Sprintf("the next boot would lose the host key that you trust: it would move from %s to %s, which is on a tmpfs", before[ours], sshFolder),
			"Keep the paths of services.openssh.hostKeys on a disk, or persist the files.")
	case maybe:
		return doubt("whether the host key that you trust would be in " + strings.Join(after, " or "))
	}
	return foundAbout(before[ours], fmt.Sprintf("sshd would no longer use the host key that you trust, which is now in %s", before[ours]),
		"To move the key, copy it to its new place first. To replace it, deploy both keys, set the node's `ssh.hostKey` to the new one, and then remove the old one.")
}

// signatures returns the algorithms that a public key can sign with.
func signatures(key string) []string {
	kind, _, _ := strings.Cut(key, " ")
	if kind == "ssh-rsa" {
		return []string{"rsa-sha2-512", "rsa-sha2-256", kind}
	}
	return []string{kind}
}

// allowsAny reports whether a list of algorithms, such as Ciphers, may have one of ours.
func (s sshdSettings) allowsAny(keyword string, ours []string) bool {
	list := wordAt(s.first(keyword), 0)
	if list == "" || len(ours) == 0 || list[0] == '+' || list[0] == '^' {
		return true
	}
	list, removes := strings.CutPrefix(list, "-")
	return slices.ContainsFunc(ours, func(name string) bool { return matchesAny(strings.Split(list, ","), name) != removes })
}
