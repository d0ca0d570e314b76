package ssh

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// refused is the error of a connection that ssh ended with this message.
func (c *Connection) refused(ctx context.Context, doing, words string) *remote.Error {
	if taken := c.identity.witness().showedTaken(); taken != nil {
		return &remote.Error{Kind: remote.HostKeyRefused, Doing: doing, Cause: taken}
	}
	m := readMessages(words)
	m.claimKeyWarnings(c.client, c.identity.Effective)
	// A jump host's banner can make ssh's refusal look like a quotation.
	if m.kind != remote.HostKeyRefused && slices.Contains(m.known, "Host key verification failed.") && c.sawOtherKey(ctx) {
		m.kind = remote.HostKeyRefused
	}
	e := &remote.Error{Kind: m.kind, Doing: doing, Words: cmp.Or(m.String(), "ssh ended without a message")}
	switch e.Kind {
	case remote.Unreachable:
		e.Awake = c.identity.witness().sawKey() || m.disagree()
		e.Known = c.identity.witness().whyUnreachable(m)
	case remote.HostKeyRefused:
		listed := c.identity.Effective.revocationList() != "" && strings.Contains(e.Words, " revoked by file ")
		if listed {
			e.Known = cause.Cause{Kind: cause.KeyRevoked}
		}
		shown := c.identity.witness().shown()
		if len(shown) == 0 {
			break // an option of the operator decided, and ssh read no file
		}
		last := shown[len(shown)-1]
		host := c.identity.witness().hostOf(last)
		entries, given := c.knownFor(ctx, last)
		if last.Node && c.key != nil {
			saved := slices.ContainsFunc(c.key, func(k savedKey) bool { return k.veto && k.Key == last.Key })
			if !saved && c.identity.witness().compare(last, entries) == keyUnknown {
				e.Words = c.key.explain(ctx, c.identity, last)
				break
			}
		}
		if c.identity.witness().compare(last, given) == keyTrusted {
			if listed {
				break // the known_hosts files don't know that, and no host may cause advice about them
			}
			// ssh accepted that key, so the sentence came from a host.
			e.Awake = last.Node
			e.Kind, e.Words = remote.Unreachable, m.unrefused()
			break
		}
		if c.identity.witness().compare(last, entries) == keyRevoked {
			e.Known = cause.Cause{Kind: cause.KeyRevoked}
		}
		e.Words = c.identity.witness().explain(ctx, last, host, entries) + "\nHost key verification failed."
	case remote.LoginRefused:
		if len(c.identity.witness().shown()) == 0 && c.identity.witness().seesKeys() {
			// No login begins before the host has shown a key, so anybody on the way may have written that.
			e.Kind, e.Words = remote.Unreachable, m.unrefused()
			break
		}
		e.Known = c.identity.witness().whyRefused(ctx, m)
		switch e.Known.Kind {
		case cause.NoAgent: // ssh has then taken a public key's file for a private one, and its warnings mislead
			m.warnings = nil
			e.Words = m.String()
		case cause.NoKey:
			e.Words += "\nthere was nothing to log in with: no key file is set (ssh.key or DEPLOY_SSH_KEY), no agent has a key, and none of ssh's default key files exists"
		}
	}
	return e
}

// sawOtherKey reports whether the last host on the way has a known key and showed another one.
func (c *Connection) sawOtherKey(ctx context.Context) bool {
	shown := c.identity.witness().shown()
	if len(shown) == 0 {
		return false
	}
	last := shown[len(shown)-1]
	entries, given := c.knownFor(ctx, last)
	return len(entries) > 0 && c.identity.witness().compare(last, given) != keyTrusted
}

// knownFor returns the entries for the host that showed a key, and those of them that ssh got under that name.
func (c *Connection) knownFor(ctx context.Context, s hostkeys.Shown) (entries, given []hostkeys.Entry) {
	if s.Node && c.key != nil {
		entries = c.identity.revokedKeys().withWitnessed(ctx, c.key.entries(), s)
		return entries, entries
	}
	host := c.identity.witness().hostOf(s)
	entries, _ = c.identity.keys().entriesOf(ctx, host, s.Host)
	entries = c.identity.revokedKeys().withWitnessed(ctx, entries, s)
	return entries, host.under(s.Host, entries)
}

// seesKeys reports whether ssh records each key before it logs in.
func (w witness) seesKeys() bool {
	return len(w.Hops) == 0 && w.Effective.Given("proxycommand") == "" &&
		bypasses(w.Effective, w.Settings, hostkeys.Command(w.files.witness, true)) == nil
}

// keyStatus is what the known_hosts files say of a key that a host showed.
type keyStatus int

const (
	// keyUnknown: they have another one for that host, or none.
	keyUnknown keyStatus = iota
	keyTrusted
	keyRevoked
)

// shown are the keys that hosts have shown to ssh since it last began to connect.
func (w witness) shown() []hostkeys.Shown {
	text, _ := os.ReadFile(hostkeys.Record(w.files.witness)) // it is missing if no host has shown one
	return hostkeys.ParseRecord(string(text))
}

// hostOf is the host that showed a key. Of a pinned node only its files are known.
func (w witness) hostOf(s hostkeys.Shown) *checked {
	for i, h := range w.checked {
		if node := i == 0 && !w.Pinned; node == s.Node && (node || h.name == s.Host) {
			return h
		}
	}
	if !s.Node {
		return &checked{host: s.Host, unforeseen: true}
	}
	return &checked{host: w.Settings.Host, choice: choice{files: w.KnownHosts}}
}

// compare looks for a shown key among the entries for its host.
func (w witness) compare(s hostkeys.Shown, entries []hostkeys.Entry) keyStatus {
	found := keyUnknown
	for _, e := range entries {
		switch {
		case e.Marker == "revoked" && (e.Key == s.Key || e.Key == s.Authority):
			return keyRevoked
		case e.Marker == "cert-authority" && e.Key == s.Authority:
			found = keyTrusted
		// An address has rules of its own.
		case e.Marker == "" && e.Key == s.Key && !s.Certified && w.Effective.Get("checkhostip") != "yes":
			found = keyTrusted
		}
	}
	return found
}

// changeNoKey takes the place of all advice about keys under --untrusted.
const changeNoKey = "the map may point this name at another machine, so don't change its saved key; connect once from a branch that you trust"

// explain says which key was expected, which one the host showed, and what to change if the new
// one is right. It contains no text of the host.
func (w witness) explain(ctx context.Context, r hostkeys.Shown, host *checked, entries []hostkeys.Entry) string {
	shown := "  shown:    " + hostkeys.Fingerprint(r.Key)
	who, pinned := "the jump host "+r.Host, host.pin
	if r.Node {
		who, pinned = "the host", pin{w.Settings.HostKeys, w.Settings.PinOrigin}
	}
	revokes := w.compare(r, entries) == keyRevoked
	if len(pinned.keys) > 0 && !revokes && (!r.Node || len(w.Weakened) == 0) {
		pins := lists.Map(pinned.keys, hostkeys.Fingerprint)
		where := cmp.Or(pinned.origin, "the node's hostKey")
		return fmt.Sprintf("%s shows a different key than the pinned one\n  expected: %s (%s)\n%s\nif the host was reinstalled, change the pin in %s",
			who, strings.Join(pins, " or "), where, shown, where)
	}
	entries = slices.DeleteFunc(addEntries(entries, host.against(r.Key)), func(e hostkeys.Entry) bool {
		return e.Trusts() == revokes || revokes && e.Key != r.Key && e.Key != r.Authority
	})
	places := lists.Distinct(lists.Map(entries, hostkeys.Entry.String))
	ignored := slices.IndexFunc(host.ignored, func(e hostkeys.Entry) bool { return e.Key == r.Key || e.Key == r.Authority })
	disputed := slices.IndexFunc(host.disputed, func(e hostkeys.Entry) bool { return e.Key == r.Key })
	switch {
	case host.unforeseen && !revokes:
		return fmt.Sprintf("ssh has chosen %s, which it didn't name when the run began, so no key is trusted for it\n%s\n"+
			"a Match line or DNS now gives a different answer; run again", who, shown)
	case w.Settings.Untrusted && len(entries) == 0:
		return fmt.Sprintf("%s shows an unknown key, and --untrusted accepts only known keys\n%s\n%s", who, shown, changeNoKey)
	case w.Settings.Untrusted && !revokes:
		return fmt.Sprintf("%s shows a different key than the saved one\n  expected: %s\n%s\n%s", who, strings.Join(places, "\n  expected: "), shown, changeNoKey)
	case !revokes && disputed >= 0 && len(entries) > 0:
		return fmt.Sprintf("%s shows a key that deploy-ssh has saved, but your known hosts have another one\n  expected: %s\n  shown:    %s\n%s",
			who, strings.Join(places, "\n  expected: "), host.disputed[disputed], w.client.settle(ctx, host, entries))
	case !revokes && ignored >= 0 && hostkeys.Exposed(host.ignored[ignored].File):
		return fmt.Sprintf("%s shows a different key than the saved one\n  expected: %s\n  shown:    %s\n%s",
			who, strings.Join(places, "\n  expected: "), host.ignored[ignored], protect(host.ignored[ignored].File))
	case !revokes && len(entries) > 0 && host.savedElsewhere(r.Host):
		return fmt.Sprintf("%s shows a different key than the one saved for %s\n  expected: %s\n%s\n"+
			"DNS has chosen the name %s (CanonicalizeHostname); if that is the right machine, %s",
			who, host.knownAs, strings.Join(places, "\n  expected: "), shown, r.Host, pinItsKey)
	case len(entries) == 0 && r.Node && w.Pinned:
		return fmt.Sprintf("%s shows a key that is not in the known hosts, which override its pin\n%s\n  set by:   %s\nremove that setting, or add the key there",
			who, shown, strings.Join(w.Weakened, ", "))
	case len(entries) == 0 && host.inStore:
		return fmt.Sprintf("%s shows an unknown key, and its known hosts file is in the Nix store\n%s\n  not in:   %s\n"+
			"if it is the right key, add this line to the source of that file:\n  %s",
			who, shown, strings.Join(host.files, ", "), strings.TrimSpace(hostkeys.Entry{Key: r.Key}.For(host.name)))
	case len(entries) == 0:
		settings := w.Settings
		if !r.Node || host.strictBy() != "" {
			settings.Options = nil // they are the node's alone, and strictBy is about the files
		}
		return fmt.Sprintf("%s shows an unknown key, and only known keys are accepted (%s, %s)\n%s\n  not in:   %s\n%s",
			who, cmp.Or(host.strictBy(), "StrictHostKeyChecking yes"), setterOf(settings, "StrictHostKeyChecking"),
			shown, cmp.Or(strings.Join(host.files, ", "), "any file"), w.introduce(r, host))
	case revokes:
		return fmt.Sprintf("%s shows a key that is marked as revoked\n%s\n  revoked:  %s", who, shown, strings.Join(places, "\n  revoked:  "))
	case slices.ContainsFunc(entries, func(e hostkeys.Entry) bool { return e.File == byCommand }):
		return fmt.Sprintf("%s shows a different key than your KnownHostsCommand names\n  expected: %s\n%s\nif it was reinstalled, change the key where that command gets it",
			who, strings.Join(places, "\n  expected: "), shown)
	case slices.ContainsFunc(entries, hostkeys.Entry.Shared):
		if slices.ContainsFunc(entries, func(e hostkeys.Entry) bool { return e.Marker == "cert-authority" }) {
			shown += "\n" + uncertified(r)
		}
		return fmt.Sprintf("%s shows a key that your known hosts don't vouch for\n  expected: %s\n%s\n%s",
			who, strings.Join(places, "\n  expected: "), shown, keepShared)
	}
	// One file that is left out would have the old key back.
	entries = addEntries(entries, slices.DeleteFunc(slices.Clone(host.ignored), func(e hostkeys.Entry) bool { return e.Shared() || e.Key == r.Key }))
	if ignored >= 0 {
		shown += "\nyour ssh has saved that key in " + host.ignored[ignored].File + ", which lacks the expected one"
	}
	return fmt.Sprintf("%s shows a different key than the saved one\n  expected: %s\n%s\nif it was reinstalled, remove the old key and run again:\n  %s",
		who, strings.Join(places, "\n  expected: "), shown, strings.Join(w.client.forget(ctx, entries, r.Host), "\n  "))
}

// uncertified says why no known authority vouches for a key.
func uncertified(s hostkeys.Shown) string {
	switch {
	case !s.Certified:
		return "it shows no certificate"
	case s.Flaw != "":
		return "its certificate " + s.Flaw
	}
	return "its certificate is from another authority, " + hostkeys.Fingerprint(s.Authority)
}

// introduce says how to save a host's first key if ssh accepts only known ones.
func (w witness) introduce(r hostkeys.Shown, host *checked) string {
	command := []string{"ssh", "-o", "StrictHostKeyChecking=ask", "-o", "BatchMode=no"}
	if w.Settings.ClientConfig != "" {
		command = append(command, "-F", w.Settings.ClientConfig)
	}
	pin := ""
	if r.Node {
		pin = "pin it in the node's hostKey (`deploy-ssh hostkeys` prints the line), or "
		for _, option := range w.Settings.Options {
			command = append(command, "-o", option)
		}
		command = append(command, "-l", w.Effective.Get("user"), "--", host.host)
	} else {
		for _, hop := range w.Hops {
			if hop.Host == host.host {
				command = append(command, hop.args()...)
				break
			}
		}
	}
	return "if it is the right key, " + pin + "save it by logging in once:\n  " + shell.Line(command...)
}
