package settings

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
)

// ParseBuildHost reads [USER@]HOST.
func ParseBuildHost(text string) (user, host string, err error) {
	at := strings.LastIndexByte(text, '@')
	user, host = text[:max(at, 0)], text[at+1:]
	if host == "" || at == 0 || strings.Contains(text, "/") || strings.Contains(user, ":") || !schema.Matches("host", host) ||
		cmp.Or(CheckUser(user), CheckHost(host)) != nil {
		if strings.Contains(host, ",") {
			return "", "", errors.New("expected one build host; for several, use --build-hosts, or a list in the node map")
		}
		// The text may be a URL with a password, so the error doesn't repeat it.
		return "", "", errors.New("expected a node's name or a host, optionally with USER@; a port belongs in the node's ssh.port or in your ssh_config")
	}
	return user, host, nil
}

// BuildHost returns the way to a build host, as a node with that name. The name of a node of the complete map m
// means that node's host, ssh settings and expect. Another host has the settings that all nodes share.
func BuildHost(m nodemap.Map, env Environment, name string) (nodemap.Node, error) {
	user, host, err := ParseBuildHost(name)
	if err != nil {
		return nodemap.Node{}, err
	}
	var n nodemap.Node
	options, theirs := m.TheirBuildHost(name)
	for _, target := range m.Nodes {
		if target.Host == host && strings.HasPrefix(target.Origins["host"], "--target-host") && !theirs {
			options = env.TargetOptions // at another port, the address may be another machine
		}
	}
	if i := slices.IndexFunc(m.Nodes, func(n nodemap.Node) bool { return n.Name == host }); i >= 0 && !theirs {
		if n = m.Nodes[i]; n.Refusal(false) != "" {
			return n, fmt.Errorf("the build host %s: %s", host, n.Refusal(false))
		}
	} else {
		n, _ = complete(m, nodemap.Node{Name: host, SSH: nodemap.SSH{Host: host, Options: options}}, env, sharedLayers(m, env)) // all is checked
		// That node's machine would be refused for its key, so only a stranger could get the login.
		for _, other := range m.Nodes {
			there := slices.ContainsFunc(append([]string{other.Host}, other.FallbackHosts...), func(address string) bool { return strings.EqualFold(address, host) })
			if len(other.SSH.HostKeys()) == 0 || len(n.SSH.HostKeys()) > 0 || !there || !slices.Equal(other.SSH.Options, n.SSH.Options) {
				continue
			}
			if !theirs {
				return n, fmt.Errorf("the build host %s has the address of the pinned node %s; to build there, name that node", host, other.Name)
			}
			// The other tool can only give an address.
			n.SSH.HostKey, n.Origins["ssh.hostKey"] = other.SSH.HostKey, other.Origin("ssh.hostKey")
		}
	}
	n.Name, n.Elevate, n.Taken = name, nil, m.Taken().From(n)
	if user != "" {
		n.Origins = maps.Clone(n.Origins)
		n.SSH.User, n.Origins["ssh.user"] = user, "buildHost"
	}
	return n, nil
}
