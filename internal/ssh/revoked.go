package ssh

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
)

// noteRevoked keeps the keys that any file revokes: ours, the user's, and those that ssh reads now. They count whatever name
// their line has: ssh would accept a stolen key at another address or port, and with a pin it reads none of the files.
func (id *Identity) noteRevoked(config userConfig, read []string) {
	for _, file := range union(id.together(nil, config.revoking), read) {
		id.revoked = addEntries(id.revoked, hostkeys.RevokedIn(file))
	}
}

// revoke has the witness name the revoked keys to ssh, and for the node the taken ones. So ssh neither saves one nor logs in.
func (id *Identity) revoke() error {
	var lines strings.Builder
	write := func(node bool) (err error) {
		if lines.Len() > 0 {
			_, err = (&RunDir{Path: id.dir}).Write(hostkeys.Revoked("witness", node), lines.String())
		}
		return err
	}
	for _, e := range id.revoked {
		lines.WriteString(e.For("*"))
	}
	if err := write(false); err != nil {
		return err
	}
	for key := range id.Settings.Taken {
		lines.WriteString("@revoked * " + key + "\n")
	}
	return write(true)
}

// shareRevoked lets each address of the node refuse what the files of any other revoke.
func (id *Identity) shareRevoked() (err error) {
	for _, at := range id.Fallbacks {
		id.revoked = addEntries(id.revoked, at.revoked)
	}
	for _, at := range id.addresses() {
		at.revoked = id.revoked
		err = errors.Join(err, at.revoke())
	}
	return err
}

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
		file string
		line int
	}
	there := map[place]bool{}
	for _, e := range entries {
		there[place{e.File, e.Line}] = true
	}
	for _, e := range more {
		if !there[place{e.File, e.Line}] {
			entries = append(entries, e)
		}
	}
	return entries
}
