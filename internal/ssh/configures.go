package ssh

import (
	"context"
	"slices"
)

// unconfigured is a host name that only the wildcards of a configuration match.
const unconfigured = "deploy-ssh.invalid"

// Configures reports whether some options or the client configuration lead a host name to another address or port, or
// through a proxy, or give it a login of its own. An empty clientConfig means ssh's usual files. It connects to nothing.
func (c *Client) Configures(ctx context.Context, clientConfig, host string, options []string) (bool, error) {
	if slices.ContainsFunc([]string{"HostName", "Port", "ProxyJump", "ProxyCommand", "HostKeyAlias"}, func(keyword string) bool {
		return hasOption(Settings{Options: options}, keyword)
	}) {
		return true, nil
	}
	args := []string{"-o", "CanonicalizeHostname=no"}
	if clientConfig != "" {
		args = append(args, "-F", clientConfig)
	}
	own, err := c.ask(ctx, slices.Concat(args, []string{"--", host})...)
	if err != nil {
		return false, err
	}
	if own.Get("hostname") != host || own.Get("port") != "22" || own.Given("proxyjump") != "" || own.Given("proxycommand") != "" {
		return true, nil
	}
	other, err := c.ask(ctx, slices.Concat(args, []string{"--", unconfigured})...)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc([]string{"user", "identityfile", "hostkeyalias"}, func(keyword string) bool {
		return !slices.Equal(own[keyword], other[keyword])
	}), nil
}
