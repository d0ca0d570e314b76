package ssh

import (
	"cmp"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// Settings is what a node's layers say of the way to it.
type Settings struct {
	// Host is the destination: a name, an alias of the client configuration,
	// or an address, IPv6 without brackets.
	Host string
	// Fallbacks are further destinations of the same machine, in order.
	Fallbacks []string
	// Check is the operator's rule for unknown host keys.
	Check HostKeyCheck
	// Untrusted says that an attacker may have chosen the host and the options. So nothing is forwarded, and no error
	// advises to save or remove a key.
	Untrusted bool
	// User is the login user.
	User string
	// DefaultUser is whether nobody has set it, so that it is the program's own choice.
	DefaultUser bool
	// Tool names the tool whose settings choose the user, for advice; empty for our own node map.
	Tool string `json:"-"`
	// Key is the path of the private key; empty leaves it to ssh's own list and the agent.
	Key string
	// KeyNeed says whether that file, and those of the options, must be usable.
	KeyNeed KeyNeed `json:"-"`
	// SpareKeys says that a file of the options may be unusable, as in another tool's map that a team shares.
	SpareKeys bool
	// HostKeys are the pinned public keys; empty means trust on first use.
	HostKeys []string
	// Taken are keys with which a host gets no login, and the other nodes that pin them.
	Taken map[string]string
	// OtherPins are the settings of the nodes with pins, which may be this one's jump hosts; may be nil.
	OtherPins iter.Seq[Settings] `json:"-"`
	// PinOrigin says where the pin was written, for errors; may be empty.
	PinOrigin string
	// Options are bare Key=Value items, each written into the file as it is.
	Options []string
	// ClientConfig is the client configuration that the operator gave; empty when none.
	ClientConfig string
	// Waiting, if not nil, gets a text of several lines with the banner of a login that waits, from several goroutines.
	Waiting func(text string) `json:"-"`
	// Remote is how scripts and commands run on the node's host.
	Remote remote.Settings
}

// files are the paths that a node's configuration refers to,
// all of them safe to write into it (see [pasteable]).
type files struct {
	controlPath  string
	key          string // "" when the settings name none
	clientConfig string // "" when the operator gave none: the implicit files are included
	includes     string // the lines that include either
	pin          string // known_hosts file of the pinned keys; "" when there are none
	witness      string // writes down the keys that are shown, see [hostkeys.Witness]
}

// trusted says what the key of each host on the way is checked against.
type trusted struct {
	node saved // for a node without a pin
	hops []saved
	rest saved // for hosts that no Host line names
	// foreseen is whether hops has all jump hosts that we have seen.
	foreseen bool
	// jumps is whether there is a jump host, among hops or the rest.
	jumps bool
	// first are pairs of a host and a line that wins over all of its settings.
	first [][2]string
	// kerberos is whether the ssh at hand is built with it. Otherwise it warns of each keyword for it.
	kerberos bool
	// substitutes are those that the ssh at hand knows.
	substitutes [][2]string
}

// saved is what is known of a host's key.
type saved struct {
	// host is the host as ssh is told to reach it.
	host string
	// known is whether a file has a key for it, so that no other is to be taken.
	known bool
	// strict is whether the user's ssh allows no first key.
	strict bool
	// files are the known_hosts files, each [pasteable]. A first key goes to the first one.
	files []string
	// command is the user's own KnownHostsCommand where that is to decide; else empty.
	command string
	// held is whether the host has a pin that the client configuration didn't weaken when we asked.
	held bool
}

// limits are the bounded waits of every connection.
type limits struct {
	connectSeconds   int
	keepaliveSeconds int
	keepaliveCount   int
}

func (l limits) String() string {
	return fmt.Sprintf("    ConnectTimeout %d\n    ServerAliveInterval %d\n    ServerAliveCountMax %d\n", l.connectSeconds, l.keepaliveSeconds, l.keepaliveCount)
}

// forced stands above everything else and so can't be set by anyone: in
// ssh_config(5) the first value wins. All of it would break a session that no
// person watches: a prompt, a terminal, a command of the user's own, a
// connection shared with somebody else, or silence about a refusal.
const forced = `Match all
    BatchMode yes
    RequestTTY no
    RemoteCommand none
    SessionType default
    StdinNull no
    ForkAfterAuthentication no
    PermitLocalCommand no
    ControlMaster no
    ControlPersist no
    LogLevel INFO
`

// hostKeyKeywords closes every other source of trust, so that no implicit file
// fills a gap: with NoHostAuthenticationForLocalhost yes in ~/.ssh/config, say,
// a node at localhost would log in on a wrong pin.
const hostKeyKeywords = `    GlobalKnownHostsFile /dev/null
    NoHostAuthenticationForLocalhost no
    VerifyHostKeyDNS no
    UpdateHostKeys no
    CheckHostIP no
`

// savesNoKey closes the ways in which even a strict ssh adds to a known_hosts file: further keys of the host, and its address.
const savesNoKey = "    UpdateHostKeys no\n    CheckHostIP no\n"

// config is the ssh_config of one node. The order of its blocks is the precedence:
// forced values, the node's own, the operator's client configuration, the host
// key values of the deploy, and last what plain ssh would read.
func config(s Settings, f files, t trusted, l limits) string {
	var b strings.Builder
	b.WriteString("# Written by deploy-ssh for one run. The first value of a keyword wins.\n")
	b.WriteString(forced)
	if s.Check == Strict {
		b.WriteString("    StrictHostKeyChecking yes\n    NoHostAuthenticationForLocalhost no\n")
	}
	if s.Untrusted {
		// A stranger has chosen the host, so not even the operator's options open anything to it.
		// The first SetEnv replaces all later ones, whose values can be secrets.
		b.WriteString(t.closed(false) + savesNoKey + "    SetEnv DEPLOY_SSH_UNTRUSTED=1\n")
	}

	// In ssh's second pass, a Host line would also match another host on the way whose HostName is this name.
	for _, line := range t.first {
		fmt.Fprintf(&b, "Match originalhost %s\n    %s\n", line[0], line[1])
	}

	fmt.Fprintf(&b, "Match originalhost %s\n", s.Host)
	fmt.Fprintf(&b, "    ControlPath %s\n", f.controlPath)
	for _, option := range s.Options {
		// The item as it is, for then it means what `ssh -o ITEM` means.
		fmt.Fprintf(&b, "    %s\n", option)
	}
	if s.User != "" {
		fmt.Fprintf(&b, "    User %s\n", quoted(s.User))
	}
	if f.key != "" {
		fmt.Fprintf(&b, "    IdentityFile %s\n    IdentitiesOnly yes\n", f.key)
	}

	// Not even the operator's file opens anything to a jump host.
	if t.jumps && f.clientConfig != "" {
		fmt.Fprintf(&b, "Host * !%s\n%s", s.Host, t.closed(false))
	}

	if f.clientConfig != "" && t.foreseen {
		// Nor does that file let in a jump host that we have not seen.
		fmt.Fprintf(&b, "Host * !%s", s.Host)
		for _, hop := range t.hops {
			b.WriteString(" !" + hop.host)
		}
		fmt.Fprintf(&b, "\n%s    KnownHostsCommand %s\n", t.trust("yes"), hostkeys.Command(f.witness, false))
	}

	node := t.trust(checking(t.node.known), t.node.files...)
	if f.pin != "" {
		node = t.trust("yes", f.pin)
	}
	node = fmt.Sprintf("Host %s\n%s    KnownHostsCommand %s\n", s.Host, node, witnessed(f.witness, true, t.node.command))

	if f.clientConfig != "" {
		// A Match line must not weaken a pin later, when nobody would say so.
		if t.node.held {
			b.WriteString(node)
		}
		for _, hop := range t.hops {
			if hop.held {
				fmt.Fprintf(&b, "Host %s\n%s    KnownHostsCommand %s\n", hop.host, t.trust("yes", hop.files...), hostkeys.Command(f.witness, false))
			}
		}
		b.WriteString("Match all\n" + f.includes)
	}

	b.WriteString(node)

	// Hops that no node pins are trusted on first use with the same saved keys, also when this node is pinned.
	for _, hop := range t.hops {
		fmt.Fprintf(&b, "Host %s\n%s", hop.host, t.trust(checking(hop.known), hop.files...))
		if hop.command != "" {
			fmt.Fprintf(&b, "    KnownHostsCommand %s\n", witnessed(f.witness, false, hop.command))
		}
	}
	b.WriteString("Match all\n")
	b.WriteString(t.trust(checking(t.rest.known), t.rest.files...))
	fmt.Fprintf(&b, "    KnownHostsCommand %s\n", hostkeys.Command(f.witness, false))
	b.WriteString(l.String())

	if f.clientConfig == "" {
		b.WriteString(t.closed(slices.ContainsFunc(s.Options, forwards)) + f.includes)
	}
	return b.String()
}

// witnessed is the KnownHostsCommand that runs the witness, and then the user's own command if there is one.
func witnessed(witness string, node bool, own string) string {
	return strings.TrimSpace(hostkeys.Command(witness, node) + " " + own)
}

// checking is the value of StrictHostKeyChecking. With accept-new ssh refuses another
// key than the saved one, but not one without the certificate that a saved
// @cert-authority line demands.
func checking(known bool) string {
	if known {
		return "yes"
	}
	return "accept-new"
}

func (t trusted) trust(checking string, files ...string) string {
	text := fmt.Sprintf("    StrictHostKeyChecking %s\n    UserKnownHostsFile %s\n", checking, cmp.Or(strings.Join(files, " "), "none")) + hostKeyKeywords
	for _, s := range t.substitutes {
		text += fmt.Sprintf("    %s %s\n", s[0], s[1])
	}
	return text
}

// quoted is a value as one word of ssh_config, see argv_split in OpenSSH's misc.c.
func quoted(value string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value) + `"`
}

// pasteable reports whether a path can stand in ssh_config and in the shell
// commands that ssh makes of -F for each hop without quoting or expansion.
var pasteable = regexp.MustCompile(`^/[A-Za-z0-9/._-]*$`).MatchString
