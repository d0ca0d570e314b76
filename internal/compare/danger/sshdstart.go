package danger

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

// This file has the rules about an sshd that would fail to start.

// openKey matches sshd's complaint about a host key that others can read; see sshkey_perm_ok in OpenSSH's authfile.c.
var openKey = regexp.MustCompile(`^Permissions \d+ for '(/[^']+)' are too open`)

// restartsBrokenSSHD only knows one fault that a new sshd surely shares with the running one.
func restartsBrokenSSHD(c *Change) []finding {
	const unit = unitsFolder + "sshd.service"
	m := openKey.FindStringSubmatch(c.Host.SSHDFault)
	restarts := c.New.has(unit) && c.Old.Files[unit] != c.New.Files[unit]
	if m == nil || !restarts || !slices.Equal(c.hostKeyFiles(c.Old), c.hostKeyFiles(c.New)) || c.mayRepair(m[1]) {
		return nil
	}
	return found("sshd would restart, but it can't start: "+c.Host.SSHDFault,
		"Run `chmod 600 "+m[1]+"` on the host, and check the other host keys with `sshd -t`.")
}

// mayRepair reports whether the new system may change the mode of a key. That is so if a rule of tmpfiles names the key, or if a new
// line names its folder or orders a unit before sshd.
func (c *Change) mayRepair(key string) bool {
	instructions := func(s System) string {
		texts := s.instructions("")
		return anyStorePath.ReplaceAllString(strings.Join(texts, "\n"), "") + "\n"
	}
	before := instructions(c.Old)
	for line := range strings.Lines(instructions(c.New)) {
		precedesSSHD := strings.HasPrefix(line, "Before=") && strings.Contains(line, "sshd.service")
		if (precedesSSHD || strings.Contains(line, path.Dir(key))) && !strings.Contains(before, line) {
			return true
		}
	}
	return slices.ContainsFunc(c.New.Tmpfiles, func(rule system.Rule) bool { return rule.Path == key })
}

var anyStorePath = regexp.MustCompile(`/[0-9a-z]{32}-[^/\s]*`)

func listensTooEarly(c *Change) []finding {
	ours := c.Host.Local.Addr()
	isLeased := c.Host.overSSHD() && c.Host.Leased && len(c.New.assigning(ours)) == 0
	if !isLeased || !c.bindsEarly(c.New) || c.bindsEarly(c.Old) {
		return nil
	}
	return foundAtBoot(fmt.Sprintf("sshd would listen on %s, which is a lease, but the next boot would start it before the host has that address", ours),
		"Remove services.openssh.listenAddresses and use the firewall instead, or add network-online.target to `wants` and `after` of sshd's unit.")
}

var bindsAnyAddress = regexp.MustCompile(`(?m)^net\.ipv[46]\.ip_nonlocal_bind ?= ?1`)

// bindsEarly reports whether we depend on sshd binding our very address, with no sign that it waits for that or keeps trying.
func (c *Change) bindsEarly(s System) bool {
	isWildcard := func(listener string) bool {
		at, err := netip.ParseAddrPort(listener)
		return err != nil || (at.Addr().IsUnspecified() && at.Addr().Is4() == c.Host.Local.Addr().Is4())
	}
	listeners := c.listeners(s)
	if !slices.Contains(listeners, c.Host.Local.String()) || slices.ContainsFunc(listeners, isWildcard) {
		return false
	}
	unit := units.Parse(s.Units.Text("sshd.service"))
	if s.hasUnit("sshd.socket") {
		unit = units.Parse(s.Units.Text("sshd.socket"))
	}
	waits := slices.ContainsFunc(unit.Words("After"), func(other string) bool { return other != "network.target" && other != "sshd-keygen.service" })
	retries := unit.Last("RestartSec")+unit.Last("StartLimitIntervalSec")+unit.Last("StartLimitBurst") != ""
	needsNoAddress := isOn(unit.Last("FreeBind")) || bindsAnyAddress.MatchString(s.Files[sysctlConf])
	return !waits && !retries && !needsNoAddress
}
