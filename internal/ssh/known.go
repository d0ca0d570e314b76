package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// checked is a host on the way whose key is checked against saved ones.
type checked struct {
	// host is what ssh is told to connect to, and name what known_hosts files call it.
	host, name string
	// choice has the files and keys that count for it. A first key is saved in the first file.
	choice
	// given is a file of the run with entries for ssh, see [keyChecker.give]; may be empty. If the host is fixed, ssh reads no other.
	given string
	fixed bool
	// savesIn is that first file, or empty if ssh saves nothing. hashes says that it gets hashed names.
	savesIn string
	hashes  bool
	// ours is whether deploy-ssh chose the files. An option that names files always wins.
	ours bool
	// global are the user's global files, which count beside those of an option, as for ssh.
	global []string
	// names are those among which DNS chooses, see [configurer.otherNames].
	names []string
	// certifies has, for each authority, those of these names that its line covers. It counts for no other, since it may have
	// certified another machine for that one.
	certifies map[hostkeys.Entry][]string
	// config is how the user's own ssh is set for it.
	config userConfig
	// noFirst is the setting by which that ssh is strict for another name or address of the host, if no key is known here.
	noFirst string
	// unchecked and knownOnly say that an option or the operator's configuration has ssh accept any key, or no first one.
	unchecked, knownOnly bool
	// inStore says that an option would have ssh save a first key in the Nix store, where it wouldn't last.
	inStore bool
	// unforeseen marks a jump host that the configuration didn't name when we asked.
	unforeseen bool
	// pin is that of the node whose machine this jump host is.
	pin pin
	// held is whether nothing weakens that pin.
	held bool
}

// strictBy names the setting of the user's ssh that allows no first key; empty if there is none.
func (h *checked) strictBy() string { return cmp.Or(h.config.strict, h.noFirst) }

// refusesFirstKey reports whether ssh must be strict because of [checked.inStore], whatever an option says. Only an option
// that accepts a changed key still applies to a known host, since ssh then saves nothing.
func (h *checked) refusesFirstKey() bool { return h.inStore && (h.known() == nil || !h.unchecked) }

// read are the files that ssh reads for it.
func (h *checked) read() []string {
	switch {
	case h.fixed:
		return []string{h.given}
	case h.given == "":
		return h.files
	}
	return append(slices.Clone(h.files), h.given)
}

// savedElsewhere reports whether the host's key is saved under another of its names than this one.
func (h *checked) savedElsewhere(name string) bool {
	return h.names != nil && h.knownAs != "" && h.knownAs != name
}

// under returns the entries without the authorities that don't count under this name.
func (h *checked) under(name string, entries []hostkeys.Entry) []hostkeys.Entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e hostkeys.Entry) bool {
		names, limited := h.certifies[e]
		return limited && !slices.Contains(names, name)
	})
}

// pin has the only keys that count for a host, and where the user wrote them.
type pin struct {
	keys   []string
	origin string
}

// places finds where to save first keys of a node with this key file.
func (c *Client) places(key string) hostkeys.Places {
	if key != "" && c.inStore(filepath.Join(filepath.Dir(key), "known_hosts")) { // a garbage collection would take the saved keys beside it
		key = ""
	}
	origin := hostkeys.Origin{
		KeyFile: key, StateHome: c.getenv("XDG_STATE_HOME"), Home: c.getenv("HOME"), OwnHome: filepath.Dir(c.home("~/x")),
		Temp: c.getenv("TMPDIR"), UID: os.Getuid(),
	}
	hostkeys.Rescue(origin)
	return hostkeys.Find(origin)
}

// undecided is the name of a file that is never there. It stands in the first
// configuration: where ssh shows another one, an option has chosen it.
const undecided = "undecided"

// knownHosts finds what is known of each key on the way, and has ssh check it against all
// files that know anything.
func (kc keyChecker) knownHosts(ctx context.Context) error {
	if kc.Pinned {
		kc.KnownHosts = append(kc.client.files(kc.Effective, userFiles), kc.client.files(kc.Effective, globalFiles)...)
		if _, err := kc.view(ctx, Hop{Host: kc.Settings.Host}, kc.config().via(len(kc.Hops)), kc.Effective); err != nil {
			return err
		}
		kc.revokedKeys().noteRevoked(kc.KnownHosts)
	} else {
		node, err := kc.check(ctx, Hop{Host: kc.Settings.Host}, kc.config().via(len(kc.Hops)), kc.Effective)
		if err != nil {
			return err
		}
		// Its file is its alone, and DNS may choose another name at each connection.
		if err := kc.give(node, "*", true); err != nil {
			return err
		}
		kc.KnownHosts, kc.checked = node.files, []*checked{node}
	}
	for i, h := range kc.Hops {
		e, err := kc.config().askHop(ctx, h)
		if err != nil {
			return fmt.Errorf("jump host %s: %w", h, err)
		}
		hop, err := kc.check(ctx, h, kc.config().via(i), e)
		if err != nil {
			return err
		}
		if err := kc.pinHop(ctx, i, hop, e); err != nil {
			return fmt.Errorf("jump host %s: %w", h, err)
		}
		if err := kc.give(hop, hop.name, false); err != nil { // by name: two ports of one host share their files
			return err
		}
		kc.checked = append(kc.checked, hop)
		kc.Notes = append(kc.Notes, kc.unchecked(h, e)...)
		if socket := e.Get("controlpath"); open(socket) {
			kc.Notes = append(kc.Notes, fmt.Sprintf("the jump host %s is reached over a connection that is open already (ControlPath %s): its key was checked by whoever opened that", h.Host, socket))
		}
	}
	if err := errors.Join(kc.revokedKeys().revoke(), kc.config().writeConfig(ctx)); err != nil {
		return err
	}
	if err := kc.holdHopPins(ctx); err != nil {
		return err
	}
	if kc.Pinned && len(kc.lists) == 0 && !kc.client.savesInStore(kc.Effective) {
		return nil
	}
	return kc.config().askAgain(ctx)
}

// via names the last of the first n jump hosts; empty if n is 0.
func (cfg configurer) via(n int) string { return lastHop(cfg.Hops[:n]).Host }

// askAgain notes how ssh reads the configuration after a change.
func (cfg configurer) askAgain(ctx context.Context) error {
	effective, err := cfg.client.ask(ctx, "-F", cfg.file("config"), "-N", "--", cfg.Settings.Host)
	if err == nil {
		cfg.Effective = effective
	}
	return err
}

// unchecked is the note that a jump host needs no known key, because the operator's client
// configuration says so.
func (kc keyChecker) unchecked(h Hop, e Effective) []string {
	s := Settings{ClientConfig: kc.Settings.ClientConfig} // the options are the node's alone
	by := bypasses(e, s, hostkeys.Command(kc.files.witness, false))
	if e.checksNoKey() {
		by = append(by, fmt.Sprintf("StrictHostKeyChecking no (%s)", setter(s, "StrictHostKeyChecking")))
	}
	if by == nil {
		return nil
	}
	return []string{fmt.Sprintf("ssh may log in to the jump host %s despite an unknown key, because of %s", h.Host, strings.Join(by, ", "))}
}

// open reports whether a control socket is there. ssh uses such a connection without checking a key.
func open(socket string) bool {
	info, err := os.Stat(socket)
	return err == nil && info.Mode().Type() == os.ModeSocket
}

// trusted is what the configuration says of the keys on the way.
func (cfg configurer) trusted() (trusted, error) {
	if cfg.Effective == nil {
		nothing := saved{files: []string{cfg.file(undecided)}}
		return trusted{node: nothing, rest: nothing, substitutes: cfg.substitutes}, nil
	}
	var err error
	// A Match line or DNS can give the connection a jump host that we have not seen. It has no files, so no key passes.
	t := trusted{rest: saved{known: true}, foreseen: true, jumps: len(cfg.Hops) > 0, substitutes: cfg.substitutes}
	t.node.held = cfg.Pinned && weakened(cfg.Effective, cfg.Settings, cfg.files) == nil
	t.kerberos = cfg.Effective.Get("gssapidelegatecredentials") != ""
	for _, host := range slices.Sorted(maps.Keys(cfg.lists)) {
		list, plainErr := cfg.plain([]string{cfg.lists[host]})
		if plainErr != nil {
			return t, plainErr
		}
		t.first = append(t.first, [2]string{host, "RevokedHostKeys " + list[0]})
	}
	if cfg.Pinned && cfg.client.savesInStore(cfg.Effective) {
		t.first = append(t.first, [2]string{cfg.Settings.Host, "StrictHostKeyChecking yes"})
	}
	for i, h := range cfg.checked {
		if h.refusesFirstKey() && hostPattern(h.host) {
			t.first = append(t.first, [2]string{h.host, "StrictHostKeyChecking yes"})
		}
		if h.fixed && h.pin.keys == nil && hostPattern(h.host) { // its file has what these files say
			t.first = append(t.first, [2]string{h.host, "GlobalKnownHostsFile /dev/null"})
		}
		if h.withheld() != nil && !h.unchecked && hostPattern(h.host) { // accept-new would take any key in their place
			t.first = append(t.first, [2]string{h.host, "StrictHostKeyChecking yes"})
		}
		if h.global != nil && hostPattern(h.host) {
			global, plainErr := cfg.plain(h.global)
			t.first, err = append(t.first, [2]string{h.host, "GlobalKnownHostsFile " + strings.Join(global, " ")}), errors.Join(err, plainErr)
		}
		files, plainErr := cfg.plain(h.read())
		err = errors.Join(err, plainErr)
		s := saved{host: h.host, known: h.known() != nil || h.settled() || h.strictBy() != "", strict: h.strictBy() != "", files: files, command: h.config.command, held: h.held}
		same := slices.IndexFunc(t.hops, func(other saved) bool { return other.host == h.host })
		switch {
		case i == 0 && !cfg.Pinned:
			t.node = s
		case !hostPattern(h.host):
			t.rest, t.foreseen = s, false
		case same >= 0:
			// Two ports of one host: a Host line speaks of both. A first key must not go to a file that ends with the run.
			first, second := t.hops[same].files, files
			if !h.fixed {
				first, second = second, first
			}
			both := &t.hops[same]
			both.held, both.strict, both.files = both.held && s.held, both.strict || s.strict, lists.Distinct(first, second)
			both.known = both.strict || both.known && s.known
		default:
			t.hops = append(t.hops, s)
		}
	}
	return t, err
}

// plain returns paths of known_hosts files that can stand in a configuration.
func (cfg configurer) plain(files []string) ([]string, error) {
	all := make([]string, len(files))
	for i, file := range files {
		if !slices.Contains(cfg.linked, file) {
			cfg.linked = append(cfg.linked, file)
		}
		var err error
		if all[i], err = (&RunDir{Path: cfg.dir}).Plain(file, fmt.Sprintf("known%d", slices.Index(cfg.linked, file))); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// check finds the files for a host's key, and what they know. e is how ssh reads the host.
func (kc keyChecker) check(ctx context.Context, to Hop, via string, e Effective) (*checked, error) {
	c := kc.client
	v, err := kc.view(ctx, to, via, e)
	if err != nil {
		return nil, err
	}
	h := &checked{host: to.Host, name: e.KnownAs(), hashes: e.Get("hashknownhosts") == "yes", unchecked: e.checksNoKey(), knownOnly: strictness(e) != ""}
	h.files, h.config = c.files(e, userFiles), v.userConfig
	if h.ours = slices.Contains(h.files, kc.file(undecided)); h.ours {
		if v.strict != "" {
			h.files = slices.Concat(v.userFiles, v.globalFiles)
		} else {
			h.files = kc.together(v.userFiles, v.globalFiles)
		}
		h.names = v.names // we can add no file to those of an option, and so no key of another name
	} else if c.files(e, globalFiles) == nil && (to.Host != kc.Settings.Host || !hasOption(kc.Settings, globalFiles)) {
		h.global = present(v.namedGlobal)
	}
	h.inStore = !h.ours && c.savesInStore(e)
	h.knownOnly = h.knownOnly || h.inStore
	if len(h.files) > 0 && !c.inStore(h.files[0]) {
		h.savesIn = h.files[0]
	}
	h.files = lists.Distinct(h.files, h.global, c.files(e, globalFiles))
	kc.revokedKeys().noteRevoked(h.files)
	if err := kc.findKnown(ctx, h, e); err != nil {
		return nil, err
	}
	if h.known() == nil {
		h.noFirst = v.strictElsewhere
	}
	return h, kc.misread(ctx, h)
}

// findKnown looks for a key of the host in its files, under its name or else under one of the others.
func (kc keyChecker) findKnown(ctx context.Context, h *checked, e Effective) (err error) {
	candidates := lists.Map(h.names, e.knownAs)
	names := lists.Distinct([]string{h.name}, candidates)
	files := slices.Clone(h.files)
	if h.ours && h.config.strict != "" {
		files = lists.Distinct(files, kc.ownFiles())
	}
	var sources []source
	for i, file := range files {
		s := source{path: file, keeper: kc.keeperOf(h, file), onlyVetoes: i >= len(h.files)}
		if err := kc.client.fill(ctx, &s, names); err != nil {
			return err
		}
		sources = append(sources, s)
	}
	if h.names != nil {
		h.certifies = authorities(names, sources)
	}
	h.choice, err = choose(lists.Distinct(savedBefore(candidates, h.name, sources), names), sources)
	h.fixed = h.ours && h.settled()
	if err != nil || !h.ours || h.unchecked {
		return err
	}
	h.unsafe, err = kc.unsafeKeys(ctx, h, names)
	return err
}

// ownFiles are those in which deploy-ssh has saved keys, or will.
func (kc keyChecker) ownFiles() []string { return append([]string{kc.places.Write}, kc.places.Read...) }

func (kc keyChecker) keeperOf(h *checked, file string) keeper {
	switch {
	case !h.ours:
		return byAdmin
	case hostkeys.Exposed(file):
		return byOthers
	case slices.Contains(kc.ownFiles(), file):
		return byUs
	case slices.Contains(h.config.userFiles, file) || file == kc.client.home("~/.ssh/known_hosts"):
		return byUser
	}
	return byAdmin
}

// give writes the host's entries for ssh, under a name or a pattern. A host with a saved key gets no other file. Others can
// add to those during the run, and ssh takes a key from them that is saved without the port if the host wraps it in any certificate.
func (kc keyChecker) give(h *checked, name string, node bool) (err error) {
	if text := kc.knownFile(h.entries, name, h.certifies, node); h.ours && (h.fixed || text != "") {
		h.given, err = (&RunDir{Path: kc.dir}).Write(fmt.Sprint("given", len(kc.checked)), text)
	}
	return err
}

// knownFile is a known_hosts file with the entries, and with the revocations: the user's own command can take the place
// of the witness, which names those. An entry gets name, unless only has others for it.
func (kc keyChecker) knownFile(entries []hostkeys.Entry, name string, only map[hostkeys.Entry][]string, node bool) string {
	var lines strings.Builder
	for _, e := range entries {
		names, limited := only[e]
		if !limited {
			names = []string{name}
		}
		for _, name := range names {
			lines.WriteString(e.For(name))
		}
	}
	return kc.revokedKeys().revocations(node) + lines.String()
}

// entriesOf returns what counts for a host now, under a name.
func (kc keyChecker) entriesOf(ctx context.Context, h *checked, name string) ([]hostkeys.Entry, error) {
	if h.fixed {
		return slices.Clone(h.entries), nil
	}
	entries, err := kc.client.lookUp(ctx, h.files, name)
	return addEntries(entries, h.entries), err
}

// together orders the files for a host's key: the one that a first key goes to, then
// all others that are there.
func (kc keyChecker) together(user, global []string) []string {
	first := kc.places.Write
	if first == "" && len(user) > 0 && hostkeys.CanSave(user[0]) {
		first = user[0] // ssh's own default
	}
	if first == "" {
		// It lasts as long as the run, so that later logins of the run must find the same key.
		first = kc.client.passing()
	}
	return lists.Distinct([]string{first}, present(slices.Concat(kc.places.Read, user, global)))
}

// present returns the files that are there.
func present(files []string) (there []string) {
	for _, file := range lists.Distinct(files) {
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() {
			there = append(there, file)
		}
	}
	return there
}

// passing is the file of keys that can be saved nowhere else.
func (c *Client) passing() string { return filepath.Join(c.Dir.Path, "first-keys") }

// The keywords that name known_hosts files, as `ssh -G` prints them.
const (
	userFiles   = "userknownhostsfile"
	globalFiles = "globalknownhostsfile"
)

// files are the known_hosts files that a keyword names.
func (c *Client) files(e Effective, keyword string) []string {
	var all []string
	exists := func(file string) bool {
		_, err := os.Stat(c.home(file))
		return err == nil
	}
	for _, file := range split(e.Get(keyword), exists) {
		if file != "" && file != "none" && file != "/dev/null" {
			all = append(all, c.home(file))
		}
	}
	return all
}

// split parts a list of files as `ssh -G` prints it: by blanks, unquoted, so that
// a file with a blank in its name is found by being there.
func split(list string, exists func(string) bool) (files []string) {
	for words := strings.Split(list, " "); len(words) > 0; {
		n := len(words)
		for n > 1 && !exists(strings.Join(words[:n], " ")) {
			n--
		}
		files, words = append(files, strings.Join(words[:n], " ")), words[n:]
	}
	return files
}

// fill reads a file's entries for the names. They include the authorities for a host without its port: ssh accepts
// those at any port, so they make the host a known one there.
func (c *Client) fill(ctx context.Context, s *source, names []string) (err error) {
	s.entries = map[string][]hostkeys.Entry{}
	for _, name := range names {
		if s.entries[name], err = hostkeys.LookUp(ctx, c.Local, s.path, name); err != nil {
			return err
		}
		if host, _, portless := net.SplitHostPort(name); portless == nil && name[0] == '[' {
			more, err := hostkeys.LookUp(ctx, c.Local, s.path, host)
			if err != nil {
				return err
			}
			s.portless = append(s.portless, more...)
			s.entries[name] = addEntries(s.entries[name], slices.DeleteFunc(more, func(e hostkeys.Entry) bool { return e.Marker != "cert-authority" }))
		}
	}
	return nil
}

// lookUp looks a name up in several files.
func (c *Client) lookUp(ctx context.Context, files []string, name string) ([]hostkeys.Entry, error) {
	var all []hostkeys.Entry
	for _, file := range files {
		entries, err := hostkeys.LookUp(ctx, c.Local, file, name)
		if err != nil {
			return nil, err
		}
		all = append(all, entries...)
	}
	return all, nil
}
