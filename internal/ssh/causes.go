package ssh

import (
	"context"
	"errors"
	"os"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/cause"
)

// whyUnreachable reads ssh's first sentence about a connection on which the node has shown no key. The subject comes
// from the configuration, never from the message.
func (id *Identity) whyUnreachable(m messages) cause.Cause {
	if len(m.known) == 0 || id.sawKey() {
		return cause.Cause{}
	}
	first, name, proxy := m.known[0], id.Effective.Get("hostname"), id.Effective.Get("proxycommand")
	unresolved, unconnected := strings.HasPrefix(first, "ssh: Could not resolve "), strings.HasPrefix(first, "ssh: connect to host ")
	address := name + " port " + id.Effective.Get("port")
	switch {
	case strings.HasPrefix(first, "Unable to negotiate "):
		return cause.Cause{Kind: cause.NoAlgorithm}
	case len(id.shown()) > 0, !unresolved && !unconnected && first != "Connection timed out during banner exchange":
		return cause.Cause{}
	case len(id.Hops) > 0: // this machine connects only to the first one
		return cause.Cause{Kind: cause.JumpDown, Subject: id.Hops[0].Host}
	case proxy != "" && proxy != "none":
		return cause.Cause{}
	case unresolved:
		return cause.Cause{Kind: cause.UnknownName, Subject: name}
	case strings.HasSuffix(first, "Connection refused"):
		return cause.Cause{Kind: cause.PortClosed, Subject: address}
	}
	return cause.Cause{Kind: cause.NoAnswer, Subject: address}
}

// lockedKey finds a key file that ssh has skipped in silence, because it has a passphrase and no agent holds it.
func (c *Client) lockedKey(ctx context.Context, e Effective) cause.Cause {
	ctx, cancel := context.WithTimeout(ctx, keyTimeout)
	defer cancel()
	for _, file := range e["identityfile"] {
		path := c.absolute(c.home(file))
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		text, _ := os.ReadFile(path) // an unreadable file is no locked key
		var locked *ssh.PassphraseMissingError
		if _, err := ssh.ParseRawPrivateKey(text); errors.As(err, &locked) && c.protectedKey(ctx, path, text, c.agentSocket(e)) != nil {
			return cause.Cause{Kind: cause.LockedKey, Subject: path}
		}
	}
	return cause.Cause{}
}
