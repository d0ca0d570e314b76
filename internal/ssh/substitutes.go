package ssh

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// substitutes are keywords that only a patched ssh knows, with the value that keeps it from
// trusting something else in place of the host's key. Debian, Fedora and NixOS's
// openssh_gssapi have the patch for GSSAPIKeyExchange: the host proves itself to Kerberos, shows
// no key at all, and no known_hosts file is read.
var substitutes = [][2]string{
	{"GSSAPIKeyExchange", "no"},
}

// substitutes returns those that the ssh at hand knows: it refuses a configuration with a
// keyword that it doesn't know.
func (c *Client) substitutes(ctx context.Context) ([][2]string, error) {
	c.asking.Lock()
	defer c.asking.Unlock()
	if c.known != nil {
		return c.known, nil
	}
	all := [][2]string{}
	for _, s := range substitutes {
		known, err := c.knows(ctx, s[0], s[1])
		if err != nil {
			return nil, fmt.Errorf("asking ssh whether it knows %s: %w", s[0], err)
		}
		if known {
			all = append(all, s)
		}
	}
	c.known = all
	return all, nil
}

// knows asks ssh whether it knows a keyword. Only a plain no is one: whoever takes any other
// failure for it leaves the keyword to the user's own files.
func (c *Client) knows(ctx context.Context, keyword, value string) (bool, error) {
	_, log, err := c.askWithLog(ctx, "-F", "none", "-o", keyword+"="+value, "--", riderHost)
	if refused, ok := errors.AsType[*child.Error](err); ok && refused.Cause == nil && strings.Contains(refused.Stderr, "Bad configuration option") {
		return false, nil
	}
	// Built without what the keyword is for, ssh warns of it each time.
	return err == nil && !strings.Contains(log, "Unsupported option"), err
}
