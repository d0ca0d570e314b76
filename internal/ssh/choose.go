package ssh

import (
	"fmt"
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// source is a known_hosts file, with its entries under each name of one host.
type source struct {
	path    string
	keeper  keeper
	entries map[string][]hostkeys.Entry
	// portless are its keys for these names without their port.
	portless []hostkeys.Entry
	// onlyVetoes marks a file of ours where the user's ssh is strict: its keys keep others out, but don't count themselves.
	onlyVetoes bool
}

// keeper says who adds keys to a file.
type keeper int

const (
	// byAdmin: somebody does on purpose. These are the global files and those of an option.
	byAdmin keeper = iota
	// byUs: deploy-ssh does, and only if no file knows the host.
	byUs
	// byUser: the user's own ssh does, which doesn't read our files. That goes for each of its files, since another
	// block of its configuration can name any of them first.
	byUser
	// byOthers: other users can write to the file.
	byOthers
)

// choice says which saved keys count for a host.
type choice struct {
	// files are those that ssh may read.
	files []string
	// entries count, and knownAs is the name for which a key is saved. Both are empty at a first contact.
	knownAs string
	entries []hostkeys.Entry
	// ignored are keys that don't count. Their files are not among files.
	ignored []hostkeys.Entry
	// vetoes are keys of ours that would count if the user's ssh were not strict.
	vetoes []hostkeys.Entry
	// disputed are keys of ours that a file of the user or an administrator contradicts. They never count.
	disputed []hostkeys.Entry
	// unsafe are keys that only a file of ours has to which others can write. They stop the connection, see [keyChecker.refuseUnsafe].
	unsafe []hostkeys.Entry
	// confirming are all entries of the other files, under any name and also without the port.
	confirming []hostkeys.Entry
}

// choose decides among the sources. The first of the host's names that has a key counts. A file that others can write to is
// better than a first contact, but adds no key to those of a protected one.
func choose(names []string, sources []source) (choice, error) {
	protected := slices.DeleteFunc(slices.Clone(sources), func(s source) bool { return s.keeper == byOthers })
	all, c := firstKnown(names, sources), firstKnown(names, protected)
	if c.entries == nil {
		all.setVetoesAside(sources)
		return all, nil
	}
	for _, e := range all.entries {
		if e.Trusts() && !slices.Contains(c.entries, e) {
			c.ignored = append(c.ignored, e)
		}
	}
	// Unless they share a key, the other file has a planted one, or the two names are two machines.
	if all.knownAs != c.knownAs && !slices.ContainsFunc(c.entries, func(e hostkeys.Entry) bool { return e.Trusts() && hasKey(c.ignored, e.Key) }) {
		return choice{}, fmt.Errorf("DNS chooses between %s and %s, whose keys differ\n  %[1]s: %[3]s\n  %[2]s: %[4]s\n%s",
			all.knownAs, c.knownAs, c.ignored[0], c.known(), protect(c.ignored[0].File))
	}
	kept := map[keeper][]hostkeys.Entry{}
	for _, s := range protected {
		kept[s.keeper] = append(kept[s.keeper], s.entries[c.knownAs]...)
	}
	c.ignoreLaterKeys(kept)
	c.dispute(kept)
	c.setVetoesAside(sources)
	return c, nil
}

// setVetoesAside keeps a key that only vetoes from counting, unless another file has it, too. It is the last step, so that
// a strict ssh accepts no key that a lax one refuses.
func (c *choice) setVetoesAside(sources []source) {
	for _, s := range sources {
		if !s.onlyVetoes {
			c.confirming = slices.Concat(c.confirming, s.portless, slices.Concat(slices.Collect(maps.Values(s.entries))...))
		}
	}
	for _, s := range sources {
		if !s.onlyVetoes {
			continue
		}
		c.files = slices.DeleteFunc(c.files, func(file string) bool { return file == s.path })
		for _, e := range s.entries[c.knownAs] {
			if e.Trusts() && !c.confirms(e) && !slices.Contains(c.disputed, e) {
				c.drop(e)
				c.vetoes = append(c.vetoes, e)
			}
		}
	}
}

// ignoreLaterKeys leaves out keys that the user's ssh has saved beside ours. That ssh took the host for a new one, and may have
// asked nobody, as in git or a ProxyCommand. Authorities and patterns stay, since ssh saves none. So does a file that
// also has our key: there, the host itself has announced the others (UpdateHostKeys).
func (c *choice) ignoreLaterKeys(kept map[keeper][]hostkeys.Entry) {
	if !slices.ContainsFunc(kept[byUs], hostkeys.Entry.Trusts) {
		return
	}
	knowsOurs := map[string]bool{}
	for _, e := range kept[byUser] {
		knowsOurs[e.File] = knowsOurs[e.File] || e.Marker == "" && hasKey(kept[byUs], e.Key)
	}
	for _, e := range kept[byUser] {
		if e.Trusts() && !e.Shared() && !knowsOurs[e.File] && !hasKey(slices.Concat(kept[byUs], kept[byAdmin]), e.Key) {
			c.drop(e)
			c.ignored = append(c.ignored, e)
		}
	}
}

// dispute leaves out a key of ours if the other files have keys for the host, but not this one. We may have saved it for
// another node or a jump host, whose settings name none of these files. Nothing says which key came first.
func (c *choice) dispute(kept map[keeper][]hostkeys.Entry) {
	others := slices.Concat(kept[byUser], kept[byAdmin])
	revoked := slices.DeleteFunc(slices.Concat(others, kept[byUs]), hostkeys.Entry.Trusts)
	others = slices.DeleteFunc(others, func(e hostkeys.Entry) bool { return e.Marker != "" || hasKey(revoked, e.Key) })
	for _, e := range kept[byUs] {
		if e.Marker == "" && len(others) > 0 && !hasKey(others, e.Key) {
			c.drop(e)
			c.disputed = append(c.disputed, e)
		}
	}
}

// drop keeps an entry, and so its file, from ssh.
func (c *choice) drop(e hostkeys.Entry) {
	c.files = slices.DeleteFunc(c.files, func(file string) bool { return file == e.File })
	c.entries = slices.DeleteFunc(c.entries, func(other hostkeys.Entry) bool { return other == e })
}

// withheld are the keys of ours that ssh doesn't get, although they make the host a known one.
func (c choice) withheld() []hostkeys.Entry { return slices.Concat(c.vetoes, c.disputed) }

// confirms reports whether a key of ours counts although the user's ssh is strict.
func (c choice) confirms(e hostkeys.Entry) bool { return slices.ContainsFunc(c.confirming, e.Same) }

// against returns the keys that don't count, but speak against one that a host has shown.
func (c choice) against(shown string) []hostkeys.Entry {
	if hasKey(c.withheld(), shown) {
		return c.ignored
	}
	return c.withheld()
}

// settled reports whether a key of the host itself is saved, not only its authority. Then it gets no other during the run.
func (c choice) settled() bool {
	return slices.ContainsFunc(slices.Concat(c.entries, c.withheld()), func(e hostkeys.Entry) bool { return e.Marker == "" })
}

// firstKnown is the choice if all sources count.
func firstKnown(names []string, sources []source) (c choice) {
	c.files = lists.Map(sources, func(s source) string { return s.path })
	for _, name := range names {
		var entries []hostkeys.Entry
		for _, s := range sources {
			entries = append(entries, s.entries[name]...)
		}
		if slices.ContainsFunc(entries, hostkeys.Entry.Trusts) {
			c.knownAs, c.entries = name, entries
			break
		}
	}
	return c
}

// savedBefore returns the names that ssh tries before the chosen one, and for which a protected file has a host's own key. Such
// a host exists, so DNS may have denied its name to lead ssh to another known host.
func savedBefore(candidates []string, chosen string, sources []source) []string {
	own := func(e hostkeys.Entry) bool { return e.Trusts() && !e.Shared() }
	return slices.DeleteFunc(slices.Clone(candidates[:max(0, slices.Index(candidates, chosen))]), func(name string) bool {
		return !slices.ContainsFunc(sources, func(s source) bool { return s.keeper != byOthers && slices.ContainsFunc(s.entries[name], own) })
	})
}

// authorities returns the names under which the sources have each authority.
func authorities(names []string, sources []source) map[hostkeys.Entry][]string {
	all := map[hostkeys.Entry][]string{}
	for _, s := range sources {
		for _, name := range names {
			for _, e := range s.entries[name] {
				if e.Marker == "cert-authority" {
					all[e] = append(all[e], name)
				}
			}
		}
	}
	return all
}

// known is the first entry that names a key to trust. If it is nil, ssh accepts the next key, unless one is withheld or the user's ssh is strict.
func (c choice) known() *hostkeys.Entry {
	for _, e := range c.entries {
		if e.Trusts() {
			return &e
		}
	}
	return nil
}

func hasKey(entries []hostkeys.Entry, key string) bool {
	return slices.ContainsFunc(entries, func(e hostkeys.Entry) bool { return e.Key == key })
}

// protect is the advice about a key in a file that others can write to.
func protect(file string) string {
	return "others can write to " + file + " or its folder, so its key is ignored\n" +
		"if the host's /etc/ssh has that key, make the file writable only by you, or pin the key"
}
