package ssh

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/ssh/hostkeys"
)

// noteRevoked keeps the keys that these files revoke. They count whatever name their line has: ssh would accept a stolen key
// at another address or port, and with a pin it reads none of the files.
func (id *Identity) noteRevoked(files []string) {
	for _, file := range files {
		if !slices.Contains(id.searched, file) {
			id.searched, id.revoked = append(id.searched, file), addEntries(id.revoked, hostkeys.RevokedIn(file))
		}
	}
}

// lendList gives a host the RevokedHostKeys of another of its names or addresses, since it accepts their keys. ssh
// takes only one such file.
func (id *Identity) lendList(host, file string) bool {
	if file == "" || id.lists[host] != "" || !hostPattern(host) {
		return false
	}
	id.lists[host] = id.client.absolute(file)
	return true
}

// revocations are lines of a known_hosts file that revoke the revoked keys, and for the node the taken ones. So ssh neither
// saves one nor logs in.
func (id *Identity) revocations(node bool) string {
	var lines strings.Builder
	for _, e := range id.revoked {
		lines.WriteString(e.For("*"))
	}
	if node {
		for key := range id.Settings.Taken {
			lines.WriteString("@revoked * " + key + "\n")
		}
	}
	return lines.String()
}

// revoke has the witness name the revocations to ssh. If another command has its place, a pin's file names them.
func (id *Identity) revoke() error {
	if id.Pinned && id.Effective.Get("knownhostscommand") != hostkeys.Command(id.files.witness, true) {
		if _, err := (&RunDir{Path: id.dir}).Write("pin", hostkeys.PinFile(id.Settings.HostKeys)+id.revocations(false)); err != nil {
			return err
		}
	}
	for _, node := range []bool{false, true} {
		if lines := id.revocations(node); lines != "" {
			if _, err := (&RunDir{Path: id.dir}).Write(hostkeys.Revoked("witness", node), lines); err != nil {
				return err
			}
		}
	}
	return nil
}

// shareRevoked lets each address of the node refuse what the files of any other revoke.
func (id *Identity) shareRevoked(ctx context.Context) (err error) {
	list := ""
	for _, at := range id.addresses() {
		id.revoked, list = addEntries(id.revoked, at.revoked), cmp.Or(list, at.Effective.revocationList())
	}
	for _, at := range id.addresses() {
		at.revoked = id.revoked
		err = errors.Join(err, at.revoke())
		if at.Effective.revocationList() == "" && at.lendList(at.Settings.Host, list) {
			err = errors.Join(err, at.writeConfig(ctx), at.askAgain(ctx))
		}
	}
	return err
}

// Vouched returns those of the host's keys that others may accept for it, after a login. That is the one which ssh has just
// accepted, since any other may be in a RevokedHostKeys. Without it, they are all that no known_hosts file revokes.
func (id *Identity) Vouched(keys []string) []string {
	for _, s := range slices.Backward(id.shown()) {
		if s.Node && slices.ContainsFunc(keys, func(key string) bool { return sameKey(key, s.Key) }) {
			keys = []string{s.Key}
			break
		}
	}
	return slices.DeleteFunc(slices.Clone(keys), id.Revokes)
}

// Revokes reports whether a known_hosts file marks the key as revoked.
func (id *Identity) Revokes(key string) bool {
	return slices.ContainsFunc(id.revoked, func(e hostkeys.Entry) bool { return sameKey(key, e.Key) })
}

// sameKey compares two public keys, whatever their comments.
func sameKey(a, b string) bool { return hostkeys.Fingerprint(a) == hostkeys.Fingerprint(b) }

// withWitnessed adds the entries that ssh got from the witness about a shown key: those that revoke it or its authority, and
// those of the user's own command.
func (id *Identity) withWitnessed(ctx context.Context, entries []hostkeys.Entry, s hostkeys.Shown) []hostkeys.Entry {
	entries = addEntries(entries, slices.DeleteFunc(slices.Clone(id.revoked), func(e hostkeys.Entry) bool { return e.Key != s.Key && e.Key != s.Authority }))
	named, _ := hostkeys.LookUp(ctx, id.client.Local, hostkeys.Named(id.files.witness, s.Node), s.Host)
	for _, e := range named {
		e.File, e.Line = byCommand, 0
		entries = append(entries, e)
	}
	return entries
}

// addEntries adds those that are not there yet.
func addEntries(entries, more []hostkeys.Entry) []hostkeys.Entry {
	type place struct {
		file, key string
		line      int
	}
	there := map[place]bool{}
	for _, e := range entries {
		there[place{e.File, e.Key, e.Line}] = true
	}
	for _, e := range more {
		if !there[place{e.File, e.Key, e.Line}] {
			entries = append(entries, e)
		}
	}
	return entries
}
