package ssh

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
)

// noteRevoked keeps the keys that these files revoke. They count whatever name their line has: ssh would accept a stolen key
// at another address or port, and with a pin it reads none of the files.
func (rk revokedKeys) noteRevoked(files []string) {
	for _, file := range files {
		if !slices.Contains(rk.searched, file) {
			revoked, err := hostkeys.RevokedIn(file)
			rk.searched = append(rk.searched, file)
			rk.revoked = addEntries(rk.revoked, revoked)
			rk.searchErr = cmp.Or(rk.searchErr, err)
		}
	}
}

// lendList gives a host the RevokedHostKeys of another of its names or addresses, since it accepts their keys. ssh
// takes only one such file.
func (rk revokedKeys) lendList(host, file string) bool {
	if file == "" || rk.lists[host] != "" || !hostPattern(host) {
		return false
	}
	rk.lists[host] = rk.client.absolute(file)
	return true
}

// revocations are lines of a known_hosts file that revoke the revoked keys, and for the node the taken ones. So ssh neither
// saves one nor logs in.
func (rk revokedKeys) revocations(node bool) string {
	var lines strings.Builder
	for _, e := range rk.revoked {
		lines.WriteString(e.For("*"))
	}
	if node {
		for key := range rk.Settings.Taken {
			lines.WriteString("@revoked * " + key + "\n")
		}
	}
	return lines.String()
}

// revoke has the witness name the revocations to ssh. If another command has its place, a pin's file names them.
func (rk revokedKeys) revoke() error {
	if rk.searchErr != nil {
		return rk.searchErr
	}
	if rk.Pinned && rk.Effective.Get("knownhostscommand") != hostkeys.Command(rk.files.witness, true) {
		if _, err := (&RunDir{Path: rk.dir}).Write("pin", hostkeys.PinFile(rk.Settings.HostKeys)+rk.revocations(false)); err != nil {
			return err
		}
	}
	for _, node := range []bool{false, true} {
		if lines := rk.revocations(node); lines != "" {
			if _, err := (&RunDir{Path: rk.dir}).Write(hostkeys.Revoked("witness", node), lines); err != nil {
				return err
			}
		}
	}
	return nil
}

// shareRevoked lets each address of the node refuse what the files of any other revoke.
func (rk revokedKeys) shareRevoked(ctx context.Context) (err error) {
	list := ""
	for _, at := range rk.addresses() {
		rk.revoked, list = addEntries(rk.revoked, at.revoked), cmp.Or(list, at.Effective.revocationList())
	}
	for _, at := range rk.addresses() {
		at.revoked = rk.revoked
		err = errors.Join(err, at.revokedKeys().revoke())
		if at.Effective.revocationList() == "" && at.revokedKeys().lendList(at.Settings.Host, list) {
			err = errors.Join(err, at.config().writeConfig(ctx), at.config().askAgain(ctx))
		}
	}
	return err
}

// Vouched returns those of the host's keys that others may accept for it, after a login. That is the one which ssh has just
// accepted, since any other may be in a RevokedHostKeys. Without it, they are all that no known_hosts file revokes.
func (id *Identity) Vouched(keys []string) []string {
	for _, s := range slices.Backward(id.witness().shown()) {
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
func (rk revokedKeys) withWitnessed(ctx context.Context, entries []hostkeys.Entry, s hostkeys.Shown) []hostkeys.Entry {
	entries = addEntries(entries, slices.DeleteFunc(slices.Clone(rk.revoked), func(e hostkeys.Entry) bool { return e.Key != s.Key && e.Key != s.Authority }))
	named, _ := hostkeys.LookUp(ctx, rk.client.Local, hostkeys.Named(rk.files.witness, s.Node), s.Host)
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
