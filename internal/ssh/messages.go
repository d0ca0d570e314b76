package ssh

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// sentences are ssh's own messages about a connection that it could not make, with their
// meaning. They must stay as OpenSSH writes them, in sshconnect.c, sshconnect2.c, packet.c and
// kex.c.
//
// A host can write into ssh's messages: ssh prints the text of a disconnect, a banner and a list
// of algorithms as they come, line ends included. So a sentence counts only as a whole line in
// which every part is of a form that can say nothing else.
//
// Their patterns are compiled when the first message comes: that takes a third of the program's start.
var sentences = sync.OnceValue(func() []said {
	return []said{
		{sentence(`Host key verification failed\.`), remote.HostKeyRefused},
		{sentence(`Host key [A-Z0-9-]+ SHA256:[\w+/]{43} revoked by file [\w./-]+`), remote.HostKeyRefused},
		{sentence(`NAME: Permission denied \([a-z0-9@.,-]*\)\.`), remote.LoginRefused},
		{sentence(`Received disconnect from NAME port \d+:2: Too many authentication failures`), remote.LoginRefused},
		{sentence(`Received disconnect from NAME port \d+:\d+: No supported authentication methods available`), remote.LoginRefused},
		{sentence(`ssh: connect to host NAME port \d+: ERRNO`), remote.Unreachable},
		{sentence(`ssh: Could not resolve hostname NAME: (?:Name or service not known|Temporary failure in name resolution|No address associated with hostname|nodename nor servname provided, or not known)`), remote.Unreachable},
		{sentence(`kex_exchange_identification: (?:Connection closed by remote host|read: ERRNO)`), remote.Unreachable},
		{sentence(`Connection timed out during banner exchange`), remote.Unreachable},
		{sentence(`(?:ssh_dispatch_run_fatal: |banner exchange: )?(?:Connection (?:closed|reset) by|Disconnected from|Connection (?:to|from)) NAME port \d+(?: timed out|: ERRNO|: [a-z ]{0,40}(?:signature|format|error|message|incorrect))?`), remote.Unreachable},
		{sentence(`Timeout, server NAME not responding\.`), remote.Unreachable},
		{sentence(`Unable to negotiate with NAME port \d+: no matching [A-Za-z ]{1,20} found\. Their offer: [a-zA-Z0-9@.,-]+`), remote.Unreachable},
		{sentence(`channel \d+: open failed: (?:connect failed|administratively prohibited): (?:ERRNO|open failed)`), remote.Unreachable},
		{sentence(`stdio forwarding failed`), remote.Unreachable},
	}
})

// said is the form of one of ssh's messages, and what it means.
type said struct {
	form *regexp.Regexp
	kind remote.Kind
}

func sentence(form string) *regexp.Regexp {
	return regexp.MustCompile(`^` + strings.NewReplacer(
		`NAME`, `[\w.:%@+~\[\]-]{1,300}`,
		`ERRNO`, `(?:Connection refused|Connection timed out|Operation timed out|Connection reset by peer|No route to host|`+
			`Network is unreachable|Network is down|Host is down|Broken pipe|Cannot assign requested address|Invalid argument)`,
	).Replace(form) + `$`)
}

// meaning returns what a line means if it is one of the [sentences].
func meaning(line string) (remote.Kind, bool) {
	for _, s := range sentences() {
		if s.form.MatchString(line) {
			return s.kind, true
		}
	}
	return 0, false
}

// foreign begins a message that ends in the other side's text: what follows can be its, too.
var foreign = regexp.MustCompile(`^(?:Received disconnect from|Unable to negotiate with|channel \d+: open failed) `)

// messages are what ssh printed about a connection that ended.
type messages struct {
	// kind is what ssh's own sentences mean.
	kind remote.Kind
	// known are these sentences. others is the rest, which any host or program on the way may
	// have written.
	known, others []string
	// warnings are about the deployer's key files, see [messages.claimKeyWarnings].
	warnings []string
	// last is the last line of either kind.
	last string
}

// readMessages reads ssh's messages.
func readMessages(words string) messages {
	m := messages{kind: remote.Unreachable}
	theirs := false
	for line := range strings.Lines(words) {
		line = strings.TrimRight(line, "\r\n")
		if noise(line) {
			continue
		}
		if kind, known := meaning(line); known {
			// ssh's verdict is the last thing that it says; a jump host's ssh is followed by
			// the node's, which only knows that the connection closed.
			if !theirs && kind != remote.Unreachable {
				m.kind = kind
			}
			m.known = append(m.known, line)
		} else {
			m.others = append(m.others, line)
		}
		m.last, theirs = line, theirs || foreign.MatchString(line)
	}
	return m
}

// brokenExchange begins ssh's messages about an exchange of keys that fails before the witness has a key: no common algorithm,
// a key that is malformed or too short, or one that is too long for an argument.
var brokenExchange = regexp.MustCompile(`^(?:Unable to negotiate |ssh_dispatch_run_fatal: |Bad server host key: |KnownHostsCommand failed$)`)

// disagree reports whether an sshd has answered with something that ssh rejects. A connection that breaks is no such answer.
func (m messages) disagree() bool {
	return slices.ContainsFunc(slices.Concat(m.known, m.others), func(line string) bool {
		return brokenExchange.MatchString(line) && !sentence(`ssh_dispatch_run_fatal: .*: ERRNO`).MatchString(line)
	})
}

// silence reports whether ssh's last message says that the host has stopped answering, in the login or after it.
func (m messages) silence() bool {
	// The end of the line, because a banner may lack a line end.
	return strings.HasSuffix(m.last, " timed out") || strings.HasSuffix(m.last, " not responding.")
}

// noise reports whether a line has nothing to do with a failure.
func noise(line string) bool {
	return strings.TrimSpace(line) == "" || strings.HasPrefix(line, "Warning: Permanently added") || strings.HasPrefix(line, "@@@") ||
		slices.Contains(notPostQuantum, strings.TrimSpace(line)) || slices.Contains(unprotectedKey, strings.TrimSpace(line)) ||
		configWarning.MatchString(line)
}

// configWarning matches ssh's own warnings about a line of its configuration that it skips, such as one about Kerberos (readconf.c).
var configWarning = regexp.MustCompile(`(?m)^(?:/.*|command-line) line \d+: (?:Unsupported option|Deprecated) .*\n?`)

// unprotectedKey are the lines of ssh's warning about a key file that don't name the file (sshkey_perm_ok in authfile.c).
var unprotectedKey = []string{
	"@         WARNING: UNPROTECTED PRIVATE KEY FILE!          @",
	"It is required that your private key files are NOT accessible by others.",
	"This private key will be ignored.",
}

// notPostQuantum is ssh's own warning about an older server, since OpenSSH 10.1 (warn_nonpq_kex in sshconnect.c).
var notPostQuantum = []string{
	"** WARNING: connection is not using a post-quantum key exchange algorithm.",
	`** This session may be vulnerable to "store now, decrypt later" attacks.`,
	"** The server may need to be upgraded. See https://openssh.com/pq.html",
}

// String shows ssh's own sentences as they are, and the rest as a quotation. ssh ends with its refusal, so a
// refusal that is not the result comes from somebody else.
func (m messages) String() string {
	var quoted []string
	own := slices.Clone(m.warnings)
	for _, line := range m.known {
		if kind, _ := meaning(line); kind == m.kind || kind == remote.Unreachable {
			own = append(own, line)
		} else {
			quoted = append(quoted, line)
		}
	}
	if quoted = append(quoted, m.others...); len(quoted) > 0 {
		own = append(own, quotation(quoted))
	}
	return strings.Join(own, "\n")
}

// unrefused shows the messages of an ssh that, as we know, has refused neither a key nor a login.
func (m messages) unrefused() string {
	m.kind = remote.Unreachable
	return m.String()
}

// maxQuoted bounds what is shown of the other side's words, in bytes.
const maxQuoted = 400

// quotation shows lines that any host or program on the way may have written: as one quoted
// line, without control characters, so that nobody takes it for our advice.
func quotation(lines []string) string {
	text := strings.ToValidUTF8(strings.TrimSpace(strings.Join(lines, "\n")), "�")
	if len(text) > maxQuoted {
		text = strings.ToValidUTF8(text[:maxQuoted], "") + "…"
	}
	return fmt.Sprintf("the host or a proxy said: %q", text)
}
