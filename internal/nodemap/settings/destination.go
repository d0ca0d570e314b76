package settings

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
)

// destination is a host as ssh(1) takes it: [USER@]HOST or ssh://[USER@]HOST[:PORT]. The user and the port may be empty.
type destination struct{ user, host, port string }

// parseDestination reads the host of a node; empty is right.
func parseDestination(text string) (d destination, err error) {
	rest, isURL := strings.CutPrefix(text, "ssh://")
	if !isURL && strings.Contains(text, "://") {
		return d, CheckHost(text)
	}
	d.host = rest
	if at := strings.LastIndexByte(rest, '@'); at > 0 {
		d.user, d.host = rest[:at], rest[at+1:]
	}
	shown := schema.Shown("host", text)
	if isURL {
		if strings.Contains(d.user, ":") {
			return d, errors.New("the URL has a password, which ssh doesn't take; log in with a key")
		}
		if d.user, err = url.QueryUnescape(d.user); err != nil { // for ssh, + is a blank too
			return d, fmt.Errorf("%s%w", shown, err)
		}
		if d.host = strings.TrimSuffix(d.host, "/"); strings.Contains(d.host, "/") {
			return d, fmt.Errorf("%shas a path; end the URL after the host or its port", shown)
		}
		if host, port, found := cutPort(d.host); found {
			if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
				return d, fmt.Errorf("%sexpected a port from 1 to 65535", shown)
			}
			d.host, d.port = host, strings.TrimLeft(port, "0")
		}
		if strings.Contains(d.host, ":") && unbracket(d.host) == d.host {
			return d, fmt.Errorf("%sexpected ssh://HOST:PORT, with brackets around an IPv6 address", shown)
		}
		d.host = strings.TrimSuffix(d.host, ".") // as ssh does in this form
	}
	if err := errors.Join(CheckUser(d.user), CheckHost(d.host)); err != nil {
		return d, err
	}
	if d.host == "" && text != "" || !schema.Matches("host", text) {
		return d, fmt.Errorf("%sexpected %s", shown, schema.Description("host"))
	}
	return d, nil
}

// CheckDestination says what is wrong with the host of a node, which may have a user and a port; empty is right.
func CheckDestination(text string) error {
	_, err := parseDestination(text)
	return err
}

// contradicts refuses settings beside a destination that name another user or port, because nobody can tell which is meant.
func (d destination) contradicts(s nodemap.SSH) error {
	if d.user != "" && s.User != "" && s.User != d.user {
		return fmt.Errorf("the host has the user %q, but `user` is %q; keep one of them", d.user, s.User)
	}
	if i := slices.IndexFunc(s.Options, isPort); i >= 0 && d.port != "" && s.Options[i][len("Port="):] != d.port {
		return fmt.Errorf("the host has the port %s, but the options have %s; keep one of them", d.port, s.Options[i])
	}
	if d.port != "" && s.Port != 0 && strconv.Itoa(s.Port) != d.port {
		return fmt.Errorf("the host has the port %s, but `port` is %d; keep one of them", d.port, s.Port)
	}
	return nil
}

// checkOnePort refuses settings whose `port` and Port option differ.
func checkOnePort(s nodemap.SSH) error {
	i := slices.IndexFunc(s.Options, isPort)
	if i >= 0 && s.Port != 0 && s.Options[i][len("Port="):] != strconv.Itoa(s.Port) {
		return fmt.Errorf("the port is %d, but the options have %s; keep one of them", s.Port, s.Options[i])
	}
	return nil
}

func isPort(option string) bool { return strings.HasPrefix(strings.ToLower(option), "port=") }

// withPort returns the options with this port in the place of any other.
func withPort(options []string, port string) []string {
	options = slices.Clone(options)
	if i := slices.IndexFunc(options, isPort); i >= 0 {
		options[i] = "Port=" + port
		return options
	}
	return append(options, "Port="+port)
}
