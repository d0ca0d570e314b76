package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Identity is who a node is and how to connect to it: the configuration of every connection
// to the node, and how ssh reads it. [Client.Prepare] makes it and contacts nobody.
type Identity struct {
	// Name is the node's name.
	Name     string
	Settings Settings
	// Config is the generated ssh_config, with which the node is Settings.Host.
	Config string
	// Effective is how ssh reads it.
	Effective Effective
	// Hops are the jump hosts, the first one reached first.
	Hops []Hop
	// Pinned is whether the node has host keys of its own.
	Pinned bool
	// Weakened are the settings that weaken the pin; empty when it holds or there is none.
	Weakened []string
	// KnownHosts are the files that the node's key is checked against. A first key
	// is saved in the first of them, unless the node is pinned.
	KnownHosts []string
	// Saved is the file where deploy-ssh saves first keys; empty when it can write none, and ssh
	// uses its own.
	Saved string
	// Notes tell an operator what is special about the connection.
	Notes []string
	// SameAddressAs names an earlier node with the same address; empty if none is known. Only the
	// answer of the host shows whether both lead to one machine.
	SameAddressAs string
	// Fallbacks are the same node at its further addresses.
	Fallbacks []*Identity
	// Here takes the place of ssh if the host is this machine, see [Client.Here]. NotHere says why the host of a
	// local node is another one.
	Here    remote.Connection
	NotHere string

	// configuredUser is the login user in the operator's ssh configuration, if we log in as root instead.
	configuredUser string
	// userNote is the one of Notes that says so; it may be empty.
	userNote string
	// sudoer is the user who has started us with sudo; it may be empty.
	sudoer string
	// first is the node at its first address; nil if this is that one.
	first *Identity
	// refusal is the first one since the last login; nil if there is none.
	refusal atomic.Pointer[remote.Error]
	// shownBanner is the last text for [Settings.Waiting].
	shownBanner atomic.Pointer[string]
	wait        firstLoginWait

	client *Client
	dir    string
	files  files
	places hostkeys.Places
	// checked are the node, unless it is pinned, and the jump hosts.
	checked []*checked
	// revoked are the entries of the known_hosts files that revoke a key, under any name.
	revoked []hostkeys.Entry
	// searched are the files that were searched for such entries, and searchErr says why some of them could not be.
	searched  []string
	searchErr error
	// lists are files for RevokedHostKeys by host, see [revokedKeys.lendList].
	lists map[string]string
	// substitutes are those that the ssh at hand knows, see [substitutes].
	substitutes [][2]string
	// userConfigs are the answers of [configurer.userConfig], by login.
	userConfigs map[login]userConfig
	// linked are the known_hosts files that the configuration names, see [configurer.plain].
	linked []string
}

// Problem is a setting of a node that can't be used.
type Problem struct {
	// Field is "options", "key", "user", "host" or, for the configuration as a whole, empty.
	Field string
	// Index is the item of options.
	Index int
	Text  string
}

// SettingsError is all that is wrong with a node's settings. No host was contacted.
type SettingsError struct{ Problems []Problem }

func (e *SettingsError) Error() string {
	lines := lists.Map(e.Problems, func(p Problem) string { return p.Text })
	return strings.Join(lines, "\n")
}

// Trust says what the node's host key is checked against, after "host key".
func (id *Identity) Trust() string {
	if id.Here != nil {
		return "not needed on this machine"
	}
	if h := firstUnsafe(id.keys().onAllWays(true)); h != nil {
		return "refused: others can write to " + h.unsafe[0].File
	}
	if h := id.keys().deadlocked(); h != nil && (!h.unchecked || len(id.Fallbacks) > 0) {
		return "disputed: " + h.disputed[0].File + " and your known hosts have different ones"
	}
	if len(id.Fallbacks) > 0 && !id.Pinned {
		for _, at := range id.addresses() {
			if known := at.checked[0].known(); known != nil {
				return asKnown(known)
			}
		}
	}
	file := "no file"
	if len(id.KnownHosts) > 0 {
		file = id.KnownHosts[0]
	}
	switch check := id.Effective.Get("stricthostkeychecking"); {
	case id.Pinned && len(id.Weakened) == 0:
		return message.KeyAsPinned
	case id.Pinned:
		return "pinned, but the pin is weakened by " + strings.Join(id.Weakened, ", ")
	case id.Effective.checksNoKey():
		return fmt.Sprintf("not checked: StrictHostKeyChecking no (%s)", setter(id.Settings, "StrictHostKeyChecking"))
	case id.checked[0].known() != nil:
		return asKnown(id.checked[0].known())
	case check == "true" || check == "yes":
		return "checked strictly; none is saved in " + file
	case len(id.KnownHosts) == 0 || id.KnownHosts[0] == id.client.passing():
		return "trusted on first use, saved nowhere"
	}
	return "trusted on first use" + message.KeySavedIn + file
}

func asKnown(e *hostkeys.Entry) string {
	if e.Marker == "cert-authority" {
		return "as certified by the authority in " + e.File
	}
	return message.KeyAsSavedIn + e.File
}

// Prepare writes the node's configuration and asks ssh how it reads it. name is the node's name,
// for errors. A [*SettingsError] has everything that is wrong with the settings.
func (c *Client) Prepare(ctx context.Context, name string, s Settings) (*Identity, error) {
	// Names can be long and control sockets' paths can't be, so chance makes the short name.
	dir, err := os.MkdirTemp(c.Dir.Path, "n")
	if err != nil {
		return nil, fmt.Errorf("preparing the connection of %s: %w", name, err)
	}
	id := &Identity{Name: name, Settings: s, Pinned: len(s.HostKeys) > 0, sudoer: c.sudoer(os.Getuid()), client: c, dir: dir, lists: map[string]string{}}
	if err := id.config().write(ctx); err != nil {
		return nil, fmt.Errorf("preparing the connection of %s: %w", name, err)
	}
	var problems []Problem
	id.Effective, err = c.ask(ctx, "-F", id.file("config"), "-N", "--", s.Host)
	if err != nil {
		if problems = id.config().refusedOptions(ctx, err); problems == nil {
			return nil, fmt.Errorf("preparing the connection of %s: %w", name, err)
		}
	}
	for i, item := range s.Options {
		// The one keyword of which ssh refuses more on its command line than in a file:
		// a user with characters that a shell would act on, in a ProxyCommand's %r.
		if strings.EqualFold(optionKey(item), "User") && err == nil {
			problems = append(problems, id.config().refusedOption(ctx, i)...)
		}
	}
	if s.Key != "" {
		if err := c.checkOwnKey(ctx, s.Key, c.agentSocket(id.Effective)); err != nil && !id.tolerates(err) {
			problems = append(problems, Problem{Field: "key", Text: err.Error()})
		}
	}
	problems = append(problems, id.config().namedFiles(ctx)...)
	if len(problems) > 0 {
		return nil, &SettingsError{problems}
	}
	if user := id.Effective.Get("user"); user != s.User && s.User != "" && !hasOption(s, "User") {
		problems = append(problems, Problem{Field: "user", Text: fmt.Sprintf("%q: ssh would log in as %q", s.User, user)})
	}
	problems = append(problems, id.config().hops(ctx)...)
	if len(problems) > 0 {
		return nil, &SettingsError{problems}
	}
	if err := id.keys().knownHosts(ctx); err != nil {
		return nil, fmt.Errorf("preparing the connection of %s: %w", name, err)
	}
	if id.Pinned {
		id.Weakened = weakened(id.Effective, s, id.files)
	} else if by := bypasses(id.Effective, s, id.config().expectedCommand()); by != nil {
		id.Notes = append(id.Notes, "ssh may log in to a host with an unknown key, because of "+strings.Join(by, ", "))
	}
	if address := id.lacksInterface(); address != "" {
		id.Notes = append(id.Notes, fmt.Sprintf("the link-local address needs one of this machine's interfaces after a plain %%, as in %s%%eth0", address))
	}
	if to := id.Effective.Get("hostname"); isSpellingOf(s.Host, to) {
		id.Notes = append(id.Notes, fmt.Sprintf("ssh reads %s as the address %s; if you meant another one, write it in full", s.Host, to))
	} else if !strings.EqualFold(to, s.Host) {
		by := "HostName"
		if id.Effective.canonicalizes() && !hasOption(s, by) {
			by = "HostName or CanonicalizeHostname"
		}
		id.Notes = append(id.Notes, fmt.Sprintf("%s leads to %s (%s, %s)", s.Host, to, by, setterOf(s, "HostName")))
	}
	if note, err := id.config().otherUser(ctx); err != nil {
		return nil, fmt.Errorf("preparing the connection of %s: %w", name, err)
	} else if note != "" {
		id.userNote = note
		id.Notes = append(id.Notes, note)
	}
	if id.Effective.Get("serveraliveinterval") == "0" {
		id.Notes = append(id.Notes, fmt.Sprintf("the keepalive is off (ServerAliveInterval 0, %s): a broken connection would never be detected", setterOf(s, "ServerAliveInterval")))
	}
	if err := id.config().prepareFallbacks(ctx); err != nil {
		return nil, err
	}
	return id, nil
}

// expectedCommand is the KnownHostsCommand of a node without a pin, unless an option has set another one.
func (cfg configurer) expectedCommand() string {
	own := cfg.checked[0].config.command
	if own != "" && cfg.files.clientConfig != "" && cfg.checked[0].ours {
		return own // that file comes before ours, and the host's given file has what the witness would revoke
	}
	return witnessed(cfg.files.witness, true, own)
}

// otherUser is a note that the user's own files name another login user than the program's
// default, which wins; empty when they don't. It also sets configuredUser.
func (cfg configurer) otherUser(ctx context.Context) (string, error) {
	s := cfg.Settings
	if s.User != "root" && !s.DefaultUser || hasOption(s, "User") {
		return "", nil
	}
	config, err := cfg.userConfig(ctx, loginOf(s.Host, cfg.via(len(cfg.Hops)), cfg.Effective))
	if err != nil || config.login == "" || config.login == s.User {
		return "", err
	}
	cfg.configuredUser = config.login
	if !s.DefaultUser {
		return "", nil
	}
	return fmt.Sprintf("logs in as %s, not as %s (User, %s); to log in as another user, set the node's user or DEPLOY_SSH_USER", s.User, config.login, setterOf(s, "User")), nil
}

// setterOf is [setter] for a keyword that the implicit files may have set, too.
func setterOf(s Settings, keyword string) string {
	if keyword == "StrictHostKeyChecking" && s.Check == Strict {
		return "--host-key-check strict"
	}
	if !hasOption(s, keyword) && s.ClientConfig == "" {
		return "client configuration ~/.ssh/config or /etc/ssh/ssh_config"
	}
	return setter(s, keyword)
}

func (id *Identity) file(name string) string { return filepath.Join(id.dir, name) }

// write writes the files of the connection.
func (cfg configurer) write(ctx context.Context) error {
	c, s := cfg.client, cfg.Settings
	sub := &RunDir{Path: cfg.dir}
	var err error
	f, key := files{controlPath: cfg.file("ctl")}, ""
	if s.Key != "" {
		key = c.absolute(s.Key)
		if f.key, err = c.keyFor(s.Key); err != nil {
			return err
		}
		if f.key, err = sub.Plain(f.key, "id", ".pub", "-cert.pub"); err != nil {
			return err
		}
	}
	if s.ClientConfig != "" {
		// A copy, because Include globs its path, ignores a missing file and refuses
		// foreign owners, all of which -F does not.
		text, err := readConfig(s.ClientConfig)
		if err != nil {
			return err
		}
		if f.clientConfig, err = sub.Write("client", text); err != nil {
			return err
		}
	}
	if f.includes, err = c.includes(f.clientConfig); err != nil {
		return err
	}
	if cfg.Pinned {
		if f.pin, err = sub.Write("pin", hostkeys.PinFile(s.HostKeys)); err != nil {
			return err
		}
	}
	if f.witness, err = sub.Write("witness", hostkeys.Witness); err != nil {
		return err
	}
	cfg.places = c.places(key)
	cfg.files, cfg.Saved = f, cfg.places.Write
	if cfg.substitutes, err = c.substitutes(ctx); err != nil {
		return err
	}
	return cfg.writeConfig(ctx)
}

// writeConfig writes the configuration as it is to be now.
func (cfg configurer) writeConfig(ctx context.Context) error {
	c, s := cfg.client, cfg.Settings
	if strings.Contains(s.User, "%") && c.userExpands(ctx) {
		s.User = strings.ReplaceAll(s.User, "%", "%%")
	}
	trusted, err := cfg.trusted()
	if err != nil {
		return err
	}
	cfg.Config = config(s, cfg.files, trusted, c.limits())
	_, err = (&RunDir{Path: cfg.dir}).Write("config", cfg.Config)
	return err
}

// limits are the client's, in ssh's terms.
func (c *Client) limits() limits {
	keepalive := cmp.Or(c.Keepalive, defaultKeepalive)
	return limits{
		connectSeconds: max(1, int(cmp.Or(c.ConnectTimeout, defaultConnectTimeout).Seconds())),
		// ssh ends a session at the first interval after keepaliveCount unanswered questions.
		keepaliveSeconds: max(1, int(keepalive.Seconds())/(keepaliveCount+1)),
		keepaliveCount:   keepaliveCount,
	}
}

// refusedOptions finds the items that ssh refuses, each with ssh's message. Nil means that err
// has another reason.
func (cfg configurer) refusedOptions(ctx context.Context, err error) []Problem {
	failed, ok := errors.AsType[*child.Error](err)
	if !ok || failed.Cause != nil {
		return nil
	}
	var problems []Problem
	for i := range cfg.Settings.Options {
		problems = append(problems, cfg.refusedOption(ctx, i)...)
	}
	if len(problems) > 0 {
		return problems
	}
	words := strings.NewReplacer("\r\n", "\n", cfg.file("client"), cfg.Settings.ClientConfig).Replace(failed.Stderr)
	if strings.Contains(words, jumpLoop) {
		return []Problem{{Field: "options", Index: -1, Text: loopText(words, cfg.Settings.Host)}}
	}
	return []Problem{{Text: "ssh refuses the configuration: " + strings.ReplaceAll(words, cfg.file("config"), "the generated file")}}
}

// refusedOption asks ssh about one item alone.
func (cfg configurer) refusedOption(ctx context.Context, i int) []Problem {
	item := cfg.Settings.Options[i]
	_, err := cfg.client.ask(ctx, "-F", "none", "-o", item, "--", riderHost)
	if refused, ok := errors.AsType[*child.Error](err); ok && refused.Cause == nil {
		return []Problem{{Field: "options", Index: i, Text: fmt.Sprintf("%q: ssh refuses it: %s", item, ownWords(refused.Stderr))}}
	}
	return nil
}

// ownWords removes the place from ssh's message: an option given alone is always in line 0.
func ownWords(words string) string {
	var kept []string
	for line := range strings.Lines(words) {
		line = strings.TrimSpace(line)
		for _, place := range []string{"command-line: line 0: ", "command-line line 0: "} {
			line = strings.TrimPrefix(line, place)
		}
		if line != "" && !strings.HasPrefix(line, "Pseudo-terminal") {
			kept = append(kept, line)
		}
	}
	return strings.Join(kept, "; ")
}

// jumpLoop is in ssh's message about a host that is its own jump host.
const jumpLoop = "jumphost loop"

func loopText(what, host string) string {
	return fmt.Sprintf("%s: the jump host has the node's own host %q, so the node's settings would be the jump host's too; "+
		"give the node another host, any name, and the address as an option: host = \"%s-node\", options = [ \"HostName=%s\" … ]",
		what, host, strings.NewReplacer(":", "-", "%", "-").Replace(host), host)
}

// maxHops bounds a chain of jump hosts that have jump hosts.
const maxHops = 16

// hops finds the jump hosts: those of the node, and those that the first of them has itself.
func (cfg configurer) hops(ctx context.Context) []Problem {
	e, host := cfg.Effective, cfg.Settings.Host
	for len(cfg.Hops) < maxHops {
		hops, err := parseJump(e.jump(host))
		if err != nil {
			return []Problem{{Field: "options", Index: -1, Text: err.Error()}}
		}
		if len(hops) == 0 {
			return nil
		}
		for _, h := range hops {
			if strings.EqualFold(h.Host, cfg.Settings.Host) {
				return []Problem{{Field: "options", Index: -1, Text: loopText("ProxyJump "+h.String(), cfg.Settings.Host)}}
			}
		}
		cfg.Hops, host = append(hops, cfg.Hops...), hops[0].Host
		// Only the first one's own configuration can still add a jump: for the others
		// ssh gives the rest of the chain on the command line.
		if e, err = cfg.askHop(ctx, hops[0]); err != nil {
			return []Problem{{Text: fmt.Sprintf("jump host %s: %s", hops[0], err)}}
		}
	}
	return []Problem{{Field: "options", Index: -1, Text: fmt.Sprintf("more than %d jump hosts; they may form a loop", maxHops)}}
}

func (cfg configurer) askHop(ctx context.Context, h Hop, more ...string) (Effective, error) {
	return cfg.client.ask(ctx, slices.Concat([]string{"-F", cfg.file("config"), "-N"}, more, h.args())...)
}

// hostPattern reports whether a host can stand in a Host line as itself.
func hostPattern(host string) bool {
	return host != "" && !strings.ContainsAny(host, "*?!,\"'\\# \t")
}

// userExpands asks ssh whether it expands % in User: it does since OpenSSH 10.
func (c *Client) userExpands(ctx context.Context) bool {
	e, err := c.ask(ctx, "-F", "none", "-o", "User=%%", "--", riderHost)
	return err == nil && e.Get("user") == "%"
}

// absolute is the absolute form of a path that the operator wrote.
func (c *Client) absolute(path string) string {
	path = c.home(path)
	if !filepath.IsAbs(path) && c.Local.Dir != "" {
		path = filepath.Join(c.Local.Dir, path)
	}
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// checkKeyOnce is checkKey, once for each key file of a run.
func (c *Client) checkKeyOnce(ctx context.Context, path, agent string) error {
	type check struct{ path, agent string }
	return once(c, check{path, agent}, func() error { return c.checkKey(ctx, path, agent) })
}
