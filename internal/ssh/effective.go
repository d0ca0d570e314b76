package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// Effective is how the ssh client reads a configuration: the values of each
// keyword, by its lower case name, in order.
type Effective map[string][]string

// parseEffective reads what `ssh -G` prints: a keyword and its value on each line.
func parseEffective(out []byte) Effective {
	values := Effective{}
	for line := range strings.Lines(string(out)) {
		keyword, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), " ")
		if keyword == "" {
			continue
		}
		keyword = strings.ToLower(keyword)
		values[keyword] = append(values[keyword], value)
	}
	return values
}

// Get is the keyword's first value; empty when it has none.
func (e Effective) Get(keyword string) string {
	if values := e[keyword]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// Given is like Get, but returns "" if the value is none.
func (e Effective) Given(keyword string) string {
	if value := e.Get(keyword); value != "none" {
		return value
	}
	return ""
}

// KnownAs is the name under which ssh looks the host up in known_hosts:
// its alias, or its name or address, with the port unless that is 22.
func (e Effective) KnownAs() string { return e.knownAs(e.Get("hostname")) }

func (e Effective) knownAs(host string) string {
	if alias := e.Given("hostkeyalias"); alias != "" {
		return alias
	}
	port := e.Get("port")
	if port == "" || port == "22" {
		return host
	}
	return "[" + host + "]:" + port
}

// canonicalizes reports whether DNS has a say in the host's name.
func (e Effective) canonicalizes() bool {
	return slices.Contains([]string{"true", "yes", "always"}, e.Get("canonicalizehostname"))
}

// revocationList is the file of RevokedHostKeys; empty if there is none.
func (e Effective) revocationList() string { return e.Given("revokedhostkeys") }

// jump is the value of ProxyJump for a host, with the tokens that ssh replaces only when it connects.
func (e Effective) jump(host string) string {
	alias := cmp.Or(e.Given("hostkeyalias"), host)
	return strings.NewReplacer("%%", "%", "%h", e.Get("hostname"), "%k", alias, "%n", host, "%p", e.Get("port"), "%r", e.Get("user")).Replace(e.Get("proxyjump"))
}

// askTimeout bounds one `ssh -G`, which may run a Match exec of the user's.
const askTimeout = 30 * time.Second

// ask returns how ssh reads its arguments. It connects to nothing.
func (c *Client) ask(ctx context.Context, args ...string) (Effective, error) {
	e, _, err := c.askWithLog(ctx, args...)
	return e, err
}

// askWithLog also returns what ssh has logged.
func (c *Client) askWithLog(ctx context.Context, args ...string) (Effective, string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, askTimeout, fmt.Errorf("no answer within %v", askTimeout))
	defer cancel()
	// A name that DNS doesn't know must fail its own connection, not the question.
	args = append([]string{"-G", "-T", "-o", "CanonicalizeFallbackLocal=yes"}, args...)
	result, err := c.Local.Run(ctx, child.Command{Name: "ssh", Args: args, Subject: "ssh -G"})
	if failed, ok := errors.AsType[*child.Error](err); ok {
		failed.Stderr = configWarning.ReplaceAllString(failed.Stderr, "")
	}
	if err != nil {
		return nil, "", err
	}
	return parseEffective(result.Stdout), string(result.Stderr), nil
}

// Hop is one jump host on the way to a node.
type Hop struct {
	// User is empty and Port 0 if the jump names none.
	User string
	Host string
	Port int
	// Behind is the part of the same ProxyJump before it. ssh gives that to the hop with -J, which replaces its own proxy.
	Behind string
}

// String is the hop as ProxyJump has it.
func (h Hop) String() string {
	text := h.Host
	if h.Port != 0 {
		text = net.JoinHostPort(h.Host, strconv.Itoa(h.Port))
	}
	if h.User != "" {
		text = h.User + "@" + text
	}
	return text
}

// args are those with which ssh starts the hop's connection.
func (h Hop) args() []string {
	var args []string
	if h.User != "" {
		args = append(args, "-l", h.User)
	}
	if h.Port != 0 {
		args = append(args, "-p", strconv.Itoa(h.Port))
	}
	if h.Behind != "" {
		args = append(args, "-J", h.Behind)
	}
	return append(args, "--", h.Host)
}

// parseJump reads the value of ProxyJump as `ssh -G` prints it:
// [USER@]HOST[:PORT], separated by commas, the first one reached first.
func parseJump(value string) ([]Hop, error) {
	if value == "" || strings.EqualFold(value, "none") {
		return nil, nil
	}
	var hops []Hop
	items := strings.Split(value, ",")
	for n, item := range items {
		text := strings.TrimSuffix(strings.TrimPrefix(item, "ssh://"), "/")
		h := Hop{Behind: strings.Join(items[:n], ",")}
		// The user may have an @ itself.
		if i := strings.LastIndex(text, "@"); i >= 0 {
			h.User, text = text[:i], text[i+1:]
		}
		switch host, port, err := net.SplitHostPort(text); {
		case err == nil:
			number, err := strconv.ParseUint(port, 10, 16)
			if err != nil {
				return nil, fmt.Errorf("jump host %q: %q is not a port", item, port)
			}
			h.Host, h.Port = host, int(number)
		case strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]"):
			h.Host = text[1 : len(text)-1]
		default:
			h.Host = text
		}
		if strings.HasPrefix(item, "ssh://") {
			h.Host = strings.TrimSuffix(h.Host, ".") // as ssh does in an address of this form
		}
		if h.Host == "" || strings.HasPrefix(h.Host, "-") {
			return nil, fmt.Errorf("jump host %q: no host", item)
		}
		hops = append(hops, h)
	}
	return hops, nil
}

// checksNoKey reports whether ssh logs in even with a changed host key.
func (e Effective) checksNoKey() bool {
	return slices.Contains([]string{"false", "no", "off"}, e.Get("stricthostkeychecking"))
}

// ForwardsAgent reports whether sessions get an SSH agent. The setting is yes, no or a socket.
func (e Effective) ForwardsAgent() bool {
	agent := e.Get("forwardagent")
	return agent != "" && agent != "no"
}
