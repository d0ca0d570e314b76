package ssh

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// savedKey is an entry of a known_hosts file for one of a node's addresses.
type savedKey struct {
	hostkeys.Entry
	under *checked
	// veto marks one that keeps other keys out, but doesn't count itself; see [choice.vetoes].
	veto bool
}

// savedKeys hold for all addresses of a node.
type savedKeys []savedKey

// oneKey finds what a node with several addresses must show at each of them; nothing if it is pinned or no key is known.
// It reads the files anew, because an earlier login of this run may have saved the key.
func (kc keyChecker) oneKey(ctx context.Context) (savedKeys, error) {
	if kc.Pinned {
		return nil, nil
	}
	if h := kc.deadlocked(); h != nil {
		var both savedKeys
		for _, e := range slices.Concat(h.disputed, h.ignored) {
			both = append(both, savedKey{Entry: e, under: h.underSavedName()})
		}
		return nil, kc.contradiction(ctx, "an address of the node has different saved keys", both)
	}
	all, err := kc.savedKeys(ctx)
	if err != nil || !slices.ContainsFunc(all, savedKey.Trusts) {
		return nil, err
	}
	if common := all.common(); slices.ContainsFunc(common, savedKey.Trusts) {
		return common, nil
	}
	return nil, kc.contradiction(ctx, "the node's addresses have different saved keys", all)
}

// contradiction is the error about saved keys that can't all be right.
func (kc keyChecker) contradiction(ctx context.Context, what string, keys savedKeys) error {
	advice := keys.forget(ctx, kc.Identity, "pin the right one in the node's hostKey, or remove only the wrong one:")
	return &remote.Error{Kind: remote.HostKeyRefused, Doing: "connecting to " + kc.Settings.Host, Words: what + keys.list() + advice}
}

// deadlocked is the node at an address where a dispute has left no key; nil if there is none.
func (kc keyChecker) deadlocked() *checked {
	for _, at := range kc.addresses() {
		if h := at.checked; !at.Pinned && len(h) > 0 && h[0].disputed != nil && h[0].known() == nil {
			return h[0]
		}
	}
	return nil
}

// underSavedName is the host with the name for which its key is saved.
func (h *checked) underSavedName() *checked {
	if !h.savedElsewhere(h.name) {
		return h
	}
	other := *h
	other.name = h.knownAs
	return &other
}

// savedKeys are the entries under all addresses.
func (kc keyChecker) savedKeys(ctx context.Context) (savedKeys, error) {
	var all savedKeys
	for _, at := range kc.addresses() {
		h := at.checked[0].underSavedName()
		entries, err := kc.entriesOf(ctx, h, h.name)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			all = append(all, savedKey{Entry: e, under: h})
		}
		for _, e := range h.vetoes {
			all = append(all, savedKey{Entry: e, under: h, veto: true})
		}
	}
	return all, nil
}

// common are the keys that every address with keys has, and all revoked ones. A private address can have the keys of
// other networks' machines, too. A veto keeps no authority out.
func (all savedKeys) common() savedKeys {
	return slices.DeleteFunc(slices.Clone(all), func(k savedKey) bool {
		return k.Trusts() && slices.ContainsFunc(all, func(other savedKey) bool {
			return other.Trusts() && (!other.veto || k.Marker == "") && !all.has(other.under, k.Entry)
		})
	})
}

func (all savedKeys) has(under *checked, e hostkeys.Entry) bool {
	return slices.ContainsFunc(all, func(k savedKey) bool { return k.under == under && k.Same(e) })
}

// at decides which keys are vetoes at an address. Where the user's ssh is strict, one that we have trusted on first use needs
// the confirmation of the user's files. But any is better than a first contact.
func (all savedKeys) at(at *Identity) savedKeys {
	all, h := slices.Clone(all), at.checked[0]
	for i, k := range all {
		doubted := k.veto || h.config.strict != "" && k.under.config.strict == ""
		all[i].veto = k.Trusts() && doubted && !h.confirms(k.Entry) && !at.keys().takesFirstKey()
	}
	return all
}

// entries are those that ssh gets.
func (all savedKeys) entries() (entries []hostkeys.Entry) {
	for _, k := range all {
		if !k.veto {
			entries = append(entries, k.Entry)
		}
	}
	return entries
}

func (all savedKeys) list() (lines string) {
	for _, k := range all {
		if k.Trusts() {
			lines += fmt.Sprintf("\n  %s: %s", k.under.name, k.Entry)
		}
	}
	return lines
}

// forget says, after a first line, how to remove the keys, each under the name that it was saved for.
func (all savedKeys) forget(ctx context.Context, id *Identity, first string) string {
	if id.Settings.Untrusted {
		return "\n" + changeNoKey
	}
	if slices.ContainsFunc(all, func(k savedKey) bool { return k.Trusts() && k.Shared() }) {
		return "\n" + keepShared
	}
	var ways []string
	for _, k := range all {
		same := slices.DeleteFunc(slices.Clone(all), func(o savedKey) bool { return o.under != k.under || !o.Trusts() })
		ways = lists.Distinct(ways, id.client.forget(ctx, same.entries(), k.under.name))
	}
	return "\n" + first + "\n  " + strings.Join(ways, "\n  ")
}

// explain is [witness.explain] for a key that is not among these.
func (all savedKeys) explain(ctx context.Context, id *Identity, shown hostkeys.Shown) string {
	return "the host shows a different key than the saved one" + all.list() + "\n  shown: " + hostkeys.Fingerprint(shown.Key) +
		all.forget(ctx, id, "if it was reinstalled, remove the old key and run again:")
}

// takesFirstKey reports whether ssh would log in at this address without knowing the key.
func (kc keyChecker) takesFirstKey() bool { return !kc.Pinned && strictness(kc.Effective) == "" }

// firstContact asks all addresses for their keys, without a login, and returns the first that answers. If two differ,
// nothing says which is the node.
func firstContact(ctx context.Context, all []*attempt) (*attempt, error) {
	var work conc.WaitGroup
	for _, a := range all {
		work.Go(func() { a.key, a.err = a.at.dialer().showHostKey(ctx, a.at.Effective.Get("hostkeyalgorithms")) })
	}
	work.Wait()
	first := slices.IndexFunc(all, func(a *attempt) bool { return a.err == nil })
	if first < 0 {
		return nil, noAddress(all)
	}
	for _, a := range all {
		if a.err == nil && a.key != all[first].key {
			return nil, &remote.Error{Kind: remote.HostKeyRefused, Doing: "asking for the host key", Words: fmt.Sprintf(
				"different machines answer at the node's addresses\n  %s: %s\n  %s: %s\n"+pinItsKey,
				all[first].at.Settings.Host, hostkeys.Fingerprint(all[first].key), a.at.Settings.Host, hostkeys.Fingerprint(a.key))}
		}
	}
	return all[first], nil
}

// answering is the node at the first address that shows a key.
func (d dialer) answering(ctx context.Context) (*Identity, error) {
	if len(d.Fallbacks) == 0 {
		return d.Identity, nil
	}
	all := lists.Map(d.addresses(), func(at *Identity) *attempt { return &attempt{at: at} })
	first, err := firstContact(ctx, all)
	if err != nil {
		return nil, err
	}
	return first.at, nil
}
