package ssh

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// firstLogin logs in where [firstContact] has chosen. That is a new connection, which somebody may lead elsewhere. So
// ssh accepts only the key that was compared, and we save it in ssh's place.
func (c *Connection) firstLogin(ctx context.Context, a *attempt, urgent bool) (*Connection, error) {
	if !a.at.keys().takesFirstKey() {
		return c.loginAt(ctx, a.at, nil, urgent)
	}
	revoked, err := c.identity.keys().savedKeys(ctx) // none is trusted yet
	if err != nil {
		return nil, err
	}
	one, err := c.loginAt(ctx, a.at, append(revoked, savedKey{Entry: hostkeys.Entry{Key: a.key}, under: a.at.checked[0]}), urgent)
	if err == nil {
		_ = a.at.keys().saveKey(ctx, a.at.checked[0], hostkeys.Entry{Key: a.key}) // keepFirstKeys reports a failure
		return one, nil
	}
	for _, s := range a.at.witness().shown() {
		if s.Node && s.Key != a.key {
			return nil, &remote.Error{Kind: remote.HostKeyRefused, Doing: "connecting to " + a.at.Settings.Host, Words: "the host key changed between two connections" +
				"\n  first: " + hostkeys.Fingerprint(a.key) + "\n  then:  " + hostkeys.Fingerprint(s.Key) + "\n" + pinItsKey}
		}
	}
	return nil, err
}

const pinItsKey = "pin the key from the host's /etc/ssh in the node's hostKey"

// saveForPort saves a first key that ssh has accepted because it is known for the same host without a port. ssh saves
// nothing then, and would take any other key at that port for a first one. It reports whether it has saved one.
func (kc keyChecker) saveForPort(ctx context.Context, h *checked) bool {
	host, _, err := net.SplitHostPort(h.name)
	if err != nil || h.name[0] != '[' { // an alias may have a colon
		return false
	}
	portless, _ := kc.client.lookUp(ctx, h.files, host)
	if h.knownOnly { // it takes no first key, and a copy would outlive the line in a file that somebody maintains
		portless = slices.DeleteFunc(portless, func(e hostkeys.Entry) bool { return kc.keeperOf(h, e.File) != byUs })
	}
	for _, shown := range kc.witness().shown() {
		for _, e := range portless {
			if shown.Host == h.name && e.Marker == "" && e.Key == shown.Key {
				return kc.saveKey(ctx, h, e) == nil
			}
		}
	}
	return false
}

// saveKey saves a host's first key where and how ssh would.
func (kc keyChecker) saveKey(ctx context.Context, h *checked, e hostkeys.Entry) error {
	if h.savesIn == "" {
		return nil
	}
	entry, err := (&RunDir{Path: kc.dir}).Write("first", e.For(h.name))
	if err == nil && h.hashes {
		ctx, cancel := context.WithTimeout(ctx, keyTimeout)
		defer cancel()
		_, err = kc.client.Local.Run(ctx, child.Command{Name: "ssh-keygen", Args: []string{"-H", "-f", entry}})
	}
	if err != nil {
		return err
	}
	line, err := os.ReadFile(entry)
	if err != nil {
		return err
	}
	return hostkeys.AppendLines(kc.client.absolute(h.savesIn), []string{strings.TrimSuffix(string(line), "\n")})
}

// prepareSaving makes the folder for first keys, unless an option chose other files. The note
// says why keys can't be saved; after the error no connection may be made.
func (kc keyChecker) prepareSaving() (note string, err error) {
	for _, h := range kc.checked {
		if h.known() == nil && h.savesIn != "" && !h.knownOnly && h.strictBy() == "" {
			_ = hostkeys.EndLine(kc.client.absolute(h.savesIn)) // then ssh can't write there either, which keepFirstKeys reports
		}
	}
	if !slices.ContainsFunc(kc.checked, func(h *checked) bool { return h.ours }) {
		return "", nil
	}
	switch err := kc.places.Prepare(); {
	case errors.Is(err, hostkeys.ErrTaken):
		return "", &remote.Error{Kind: remote.Unreachable, Doing: "connecting to " + kc.Settings.Host, Cause: err}
	case err != nil:
		return err.Error(), nil
	}
	return "", nil
}

// keepFirstKeys follows a login by way of these hosts. It returns notes about first keys that could not be saved, and about saved ones that
// did not count.
func (kc keyChecker) keepFirstKeys(ctx context.Context, hosts []*checked) []string {
	var notes []string
	for _, h := range hosts {
		if h.known() != nil || h.strictBy() != "" || kc.Settings.Check == Strict || kc.Settings.Untrusted {
			continue
		}
		entries, err := kc.client.lookUp(ctx, h.files, h.name)
		if err == nil && !slices.ContainsFunc(entries, hostkeys.Entry.Trusts) && kc.saveForPort(ctx, h) {
			entries, err = kc.client.lookUp(ctx, h.files, h.name)
		}
		if h.knownOnly {
			continue
		}
		if h.ours {
			for _, file := range kc.places.Untrusted {
				notes = append(notes, fmt.Sprintf("the first key of %s was trusted without the keys in %s: others can write to that file, or you can't read it", h.name, file))
			}
		}
		passing := kc.client.passing()
		if err != nil || slices.ContainsFunc(entries, func(e hostkeys.Entry) bool { return e.File != passing }) {
			continue
		}
		where := "any file"
		if len(h.files) > 0 && h.files[0] != passing {
			where = h.files[0]
		}
		notes = append(notes, fmt.Sprintf("the host key of %s could not be saved in %s: the next run trusts any key again", h.name, where))
	}
	return notes
}
