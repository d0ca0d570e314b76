package ssh

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file compares the login that nobody has chosen, root on port 22, with the sshd of the node's own system.

// misfit says which of our defaults a system's sshd doesn't accept.
type misfit struct{ user, port bool }

func (id *Identity) misfit(sshd *nodemap.SSHD) misfit {
	s := id.Settings
	isOurMap := slices.Contains([]string{"", nodemap.Configurations, "OpenTofu"}, s.Tool) // another tool has its own settings for the login
	if sshd == nil || id.Here != nil || !isOurMap {
		return misfit{}
	}
	hasOwnUser := !s.DefaultUser || hasOption(s, "User") || id.configuredUser != ""
	hasOwnPort := hasOption(s, "Port") || id.Effective.Get("port") != "22" || id.Effective.Given("proxycommand") != ""
	return misfit{user: sshd.ForbidsRoot && !hasOwnUser, port: len(sshd.Ports) > 0 && !slices.Contains(sshd.Ports, 22) && !hasOwnPort}
}

// LoginNote says why a host with this sshd would refuse our default login, and what to add to the node; empty if it wouldn't.
func (id *Identity) LoginNote(sshd *nodemap.SSHD) string {
	m := id.misfit(sshd)
	var facts, settings []string
	if m.user {
		facts = append(facts, "forbids root's login")
		settings = append(settings, fmt.Sprintf("ssh.user = %q; elevate = %q;", cmp.Or(sshd.Admin, "USER"), cmp.Or(sshd.Elevate, nodemap.Sudo)))
	}
	if m.port {
		facts = append(facts, fmt.Sprintf("listens on port %d instead of 22", sshd.Ports[0]))
		settings = append(settings, fmt.Sprintf("ssh.port = %d;", sshd.Ports[0]))
	}
	if facts == nil {
		return ""
	}
	where, line := "add this to the node", strings.Join(settings, " ")
	if id.Settings.Tool == nodemap.Configurations {
		where = "add this to the flake's outputs, with an entry for each other host too"
		line = fmt.Sprintf("nodes.%s = { %s };", attributeName(id.Name), line)
	}
	return fmt.Sprintf("the system's sshd %s; %s: %s", strings.Join(facts, " and "), where, line)
}

// FailedLoginNote is [Identity.LoginNote] if that can explain a failure. Another program may answer on port 22, and refuse us.
func (id *Identity) FailedLoginNote(sshd *nodemap.SSHD, f *cause.Failure) string {
	isPortSilent := f.Cause.Kind == cause.PortClosed || f.Cause.Kind == cause.NoAnswer
	isRefused := f.Class == cause.LoginRefused && f.Cause.Kind != cause.JumpRefuses && f.Cause.Kind != cause.JumpKeyLocked
	if isRefused || isPortSilent && id.misfit(sshd).port {
		return id.LoginNote(sshd)
	}
	return ""
}

var isNixName = regexp.MustCompile(`^[A-Za-z_][\w-]*$`).MatchString

func attributeName(name string) string {
	if isNixName(name) {
		return name
	}
	return fmt.Sprintf("%q", name)
}
