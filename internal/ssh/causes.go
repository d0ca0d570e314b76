package ssh

import (
	"cmp"
	"context"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// whyUnreachable reads ssh's first sentence about a connection on which the node has shown no key. The subject comes
// from the configuration, never from the message.
func (w witness) whyUnreachable(m messages) cause.Cause {
	switch {
	case w.sawKey() && m.silence():
		return cause.Cause{Kind: cause.LoginHeld}
	case w.sawKey() && !m.disagree():
		return cause.Cause{Kind: cause.LoginEnded}
	case len(m.known) == 0 || w.sawKey():
		return cause.Cause{}
	}
	first, name := m.known[0], w.Effective.Get("hostname")
	unresolved, unconnected := strings.HasPrefix(first, "ssh: Could not resolve "), strings.HasPrefix(first, "ssh: connect to host ")
	address := name + " port " + w.Effective.Get("port")
	switch {
	case strings.HasPrefix(first, "Unable to negotiate "):
		return cause.Cause{Kind: cause.NoAlgorithm}
	case w.seesKeys() && turnedAway.MatchString(first):
		return cause.Cause{Kind: cause.TurnedAway, Subject: address}
	case len(w.shown()) > 0, !unresolved && !unconnected && first != "Connection timed out during banner exchange":
		return cause.Cause{}
	case len(w.Hops) > 0: // this machine connects only to the first one
		return cause.Cause{Kind: cause.JumpDown, Subject: w.Hops[0].Host}
	case w.Effective.Given("proxycommand") != "":
		return cause.Cause{}
	case w.lacksInterface() != "":
		return cause.Cause{Kind: cause.NoInterface, Subject: w.lacksInterface()}
	case unresolved:
		return cause.Cause{Kind: cause.UnknownName, Subject: name}
	case strings.HasSuffix(first, "Connection refused"):
		return cause.Cause{Kind: cause.PortClosed, Subject: address}
	}
	return cause.Cause{Kind: cause.NoAnswer, Subject: address}
}

// turnedAway begins ssh's messages about a connection that is closed before sshd has named its version.
var turnedAway = regexp.MustCompile(`^(?:kex_exchange_identification: |Connection (?:closed|reset) by )`)

// denied is ssh's last word about a login. It lists the methods that the host would still take.
var denied = regexp.MustCompile(`(?m)([\w.+-]+@[\w.:%][\w.:%-]*): Permission denied \(([a-z0-9@.,-]*)\)\.\r?$`)

// whyRefused finds the cause of a refused login.
func (w witness) whyRefused(ctx context.Context, m messages) cause.Cause {
	// The node's ssh outlives that of a jump host, and then misses the connection.
	if len(w.Hops) > 0 && !w.sawKey() && turnedAway.MatchString(m.last) {
		hop := w.Hops[min(max(len(w.shown()), 1), len(w.Hops))-1]
		if locked := w.lockedAt(ctx, hop); locked.Kind != 0 {
			return cause.Cause{Kind: cause.JumpKeyLocked, Subject: locked.Subject}
		}
		return cause.Cause{Kind: cause.JumpRefuses, Subject: hop.Host}
	}
	return w.client.whyRefused(ctx, w.Effective, m)
}

// lockedAt finds a locked key among those for a jump host.
func (w witness) lockedAt(ctx context.Context, hop Hop) cause.Cause {
	e, _ := w.client.ask(ctx, append([]string{"-F", w.file("config")}, hop.args()...)...) // without an answer no key is known
	return w.client.lockedKey(ctx, e)
}

// whyRefused reads the messages of an ssh with this configuration, and the key files that it names.
func (c *Client) whyRefused(ctx context.Context, e Effective, m messages) cause.Cause {
	own := strings.Join(m.known, "\n")
	var methods []string
	if all := denied.FindAllStringSubmatch(own, -1); all != nil {
		methods = strings.Split(all[len(all)-1][2], ",")
	}
	prompts := slices.Contains(methods, "password") || slices.Contains(methods, "keyboard-interactive")
	switch {
	case prompts && !slices.Contains(methods, "publickey"):
		// ssh says the same whether or not the host has accepted a key as the first factor.
		return cause.Cause{Kind: cause.LoginPrompts}
	case strings.Contains(own, "Too many authentication failures"):
		return cause.Cause{Kind: cause.TooManyKeys}
	case slices.ContainsFunc(m.others, func(line string) bool { return strings.HasPrefix(line, "sign_and_send_pubkey: signing failed ") }):
		return cause.Cause{Kind: cause.NoSignature}
	}
	if skipped := cmp.Or(c.idleAgent(ctx, e), c.lockedKey(ctx, e), c.openKey(e)); skipped.Kind != 0 {
		return skipped
	}
	if expired := outOfDate(c.certificates(ctx, e), time.Now()); expired.Kind != 0 {
		return expired
	}
	switch {
	case c.nothingToShow(ctx, e):
		return cause.Cause{Kind: cause.NoKey}
	case prompts:
		return cause.Cause{Kind: cause.KeyOrPassword}
	}
	return cause.Cause{}
}

// openKey finds a key file that ssh has ignored, because it is the user's and others may read it (sshkey_perm_ok in
// authfile.c).
func (c *Client) openKey(e Effective) cause.Cause {
	for _, file := range e["identityfile"] {
		path := c.absolute(c.home(file))
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && tooOpen(info) && isPrivateKey(path) {
			return cause.Cause{Kind: cause.OpenKey, Subject: path}
		}
	}
	return cause.Cause{}
}

// lockedKey finds a key file that ssh has skipped in silence, because it has a passphrase and no agent holds it.
func (c *Client) lockedKey(ctx context.Context, e Effective) cause.Cause {
	ctx, cancel := context.WithTimeout(ctx, keyTimeout)
	defer cancel()
	for _, file := range e["identityfile"] {
		path := c.absolute(c.home(file))
		text := readRegular(path) // an unreadable file is no locked key
		if _, err := ssh.ParseRawPrivateKey(text); errors.As(err, new(*ssh.PassphraseMissingError)) && c.protectedKey(ctx, path, text, c.agentSocket(e)) != nil {
			return cause.Cause{Kind: cause.LockedKey, Subject: path}
		}
	}
	return cause.Cause{}
}
