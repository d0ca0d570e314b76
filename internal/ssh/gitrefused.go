package ssh

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// IsRefusal reports whether a line is ssh's message about a refused login.
func IsRefusal(line string) bool { return denied.MatchString(line) }

// IsFailure reports whether a line is one of ssh's messages about a failed connection.
func IsFailure(line string) bool {
	_, known := meaning(strings.TrimSpace(line))
	return known
}

// sshURL finds the way to a repository in Nix's errors.
var sshURL = regexp.MustCompile(`ssh://(?:[\w.+-]+@)?\w[\w.-]*(?::\d+)?`)

// WhyGitRefused finds the login that a refusal of git's ssh is about, and its cause. Nix's error has the URL, whose host may
// be an alias with keys of its own; ssh names only what the alias leads to.
func (c *Client) WhyGitRefused(ctx context.Context, clientConfig, refusal, nixError string) (login string, why cause.Cause) {
	found := denied.FindStringSubmatch(refusal)
	if found == nil {
		return "", cause.Cause{}
	}
	login = found[1]
	if c.gitCommand(ctx) != "" { // it may name other keys
		return login, cause.Cause{}
	}
	var args []string
	if clientConfig != "" {
		args = []string{"-F", clientConfig}
	}
	for _, destination := range append(sshURL.FindAllString(nixError, 3), login) {
		e, err := c.ask(ctx, slices.Concat(args, []string{"--", destination})...)
		if err == nil && strings.EqualFold(e.Get("user")+"@"+e.Get("hostname"), login) {
			return login, c.whyRefused(ctx, e, readMessages(refusal))
		}
	}
	return login, cause.Cause{}
}
