package ssh

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// unsafeKeys are a host's keys in files of ours that others can write to, without those that its other files have, too.
func (kc keyChecker) unsafeKeys(ctx context.Context, h *checked, names []string) (unsafe []hostkeys.Entry, err error) {
	for _, name := range names {
		entries, err := kc.client.lookUp(ctx, kc.places.Untrusted, name)
		if err != nil {
			return nil, err
		}
		unsafe = addEntries(unsafe, entries)
	}
	known := slices.Concat(h.entries, h.withheld())
	return slices.DeleteFunc(unsafe, func(e hostkeys.Entry) bool { return !e.Trusts() || hasKey(known, e.Key) }), nil
}

// refuseUnsafe is the error if one of the hosts has such a key. It may be planted, so it can't count. It may be the one that
// we have saved, so no other can count either.
func (kc keyChecker) refuseUnsafe(hosts []*checked) error {
	h := firstUnsafe(hosts)
	if h == nil {
		return nil
	}
	words := fmt.Sprintf("a key of %s is in a file that others can write to\n  saved: %s\n%s", h.name, h.unsafe[0], kc.makeSafe(h.unsafe[0].File))
	return &remote.Error{Kind: remote.HostKeyRefused, Doing: "connecting to " + kc.Settings.Host, Words: words}
}

func firstUnsafe(hosts []*checked) *checked {
	for _, h := range hosts {
		if len(h.unsafe) > 0 {
			return h
		}
	}
	return nil
}

// makeSafe is the advice about such a file.
func (kc keyChecker) makeSafe(file string) string {
	if kc.Settings.Untrusted {
		return changeNoKey
	}
	if hostkeys.CanProtect(file) {
		return "pin the host, or protect the file and check each key in it before the next run:\n  chmod go-w " + shell.Quote(file) + " " + shell.Quote(filepath.Dir(file))
	}
	advice := "pin the host, or check that key and add it to your own known hosts"
	links := ""
	for _, link := range kc.places.Links {
		if link.File == file {
			links += " " + shell.Quote(link.Path)
		}
	}
	if links != "" {
		advice += "\nif that file has none of your keys, and your key file is elsewhere, run:\n  rm" + links
	}
	return advice
}

// onAllWays are the hosts that are checked at any of the node's addresses, with the node or only its jump hosts.
func (kc keyChecker) onAllWays(withNode bool) (hosts []*checked) {
	for _, at := range kc.addresses() {
		if withNode || at.Pinned {
			hosts = append(hosts, at.checked...)
		} else {
			hosts = append(hosts, at.checked[1:]...)
		}
	}
	return hosts
}
