package ssh

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file finds the reasons for a failed login that are on the deployer, and not on the host.

// ExplainFirstLogin corrects the cause of a failed first login, and the connection's notes, if ssh didn't log in as the
// operator's own ssh would.
func (id *Identity) ExplainFirstLogin(f *cause.Failure, notes []string) []string {
	f.Cause = id.whyNoFirstLogin(f)
	switch f.Cause.Kind {
	case cause.RootRefused: // its advice says more
		return slices.DeleteFunc(notes, func(note string) bool { return note == id.userNote })
	case cause.PortClosed, cause.NoAnswer, cause.LockedKey: // these may well have nothing to do with sudo
		if id.sudoer != "" {
			return append(notes, "under sudo, ssh has root's keys and configuration, not those of "+id.sudoer+"; deploy-ssh needs no sudo on this machine")
		}
	}
	return notes
}

func (id *Identity) whyNoFirstLogin(f *cause.Failure) cause.Cause {
	kind := f.Cause.Kind
	noKeyFits := f.Class == cause.LoginRefused && slices.Contains([]cause.Kind{0, cause.KeyOrPassword, cause.TooManyKeys}, kind)
	missesOwnKeys := id.Settings.Key == "" && (noKeyFits || kind == cause.NoKey)
	switch {
	case id.configuredUser != "" && noKeyFits:
		return cause.Cause{Kind: cause.RootRefused, Subject: id.configuredUser + "@" + id.Settings.Host, Tool: id.Settings.Tool}
	case id.sudoer != "" && (missesOwnKeys || kind == cause.UnknownName || kind == cause.JumpRefuses):
		return cause.Cause{Kind: cause.UnderSudo, Subject: id.sudoer}
	}
	return f.Cause
}

// sudoer is the user who has started us as root with sudo, run0 or doas; empty if there is none.
func (c *Client) sudoer(uid int) string {
	name := cmp.Or(c.getenv("SUDO_USER"), c.getenv("DOAS_USER"))
	if uid != 0 || name == "root" {
		return ""
	}
	return name
}

// idleAgent finds an agent that should have the key, and is not running or has none. SSH_AUTH_SOCK is often left over from
// another session, so it doesn't count beside a private key file.
func (c *Client) idleAgent(ctx context.Context, e Effective) cause.Cause {
	agent := c.agentSocket(e)
	isChosen := e.Get("identityagent") != ""
	hasKeyFile := slices.ContainsFunc(e["identityfile"], func(file string) bool { return isPrivateKey(c.absolute(file)) })
	if agent == "" || hasKeyFile && !isChosen {
		return cause.Cause{}
	}
	_, err := c.agentKeys(ctx, agent)
	// ssh-add ends with 1 for an agent without keys. With a key file, or with nothing at all, there is better advice for that.
	failed, ok := errors.AsType[*child.Error](err)
	if !ok || failed.ExitCode == 1 && (hasKeyFile || c.nothingToShow(ctx, e)) {
		return cause.Cause{}
	}
	return cause.Cause{Kind: cause.NoAgent, Subject: agent}
}

func isPrivateKey(path string) bool {
	return strings.Contains(string(readRegular(path)), "PRIVATE KEY-----")
}

// keyWarning matches what ssh says about a key file that it can't use (authfile.c and sshconnect2.c). It tries a public key's
// file as a private one if no agent has that key.
var keyWarning = regexp.MustCompile(`^(?:Load key "(.*)": (?:bad permissions|invalid format|error in libcrypto(?:: [\w ]{1,60})?)|` +
	`Permissions 0\d+ for '(.*)' are too open\.|no such identity: (.*): No such file or directory)$`)

// claimKeyWarnings keeps ssh's warnings about the files of this configuration from being quoted as the host's.
func (m *messages) claimKeyWarnings(c *Client, e Effective) {
	m.others = slices.DeleteFunc(m.others, func(line string) bool {
		found := keyWarning.FindStringSubmatch(line)
		isOwn := found != nil && slices.ContainsFunc(e["identityfile"], func(file string) bool { return c.home(file) == cmp.Or(found[1:]...) })
		if isOwn {
			m.warnings = append(m.warnings, line)
		}
		return isOwn
	})
}
