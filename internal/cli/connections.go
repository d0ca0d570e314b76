package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// client returns what makes the connections of a run.
func (f *connectionFlags) client(p Process, dir *ssh.RunDir) *ssh.Client {
	return &ssh.Client{
		Local: p.local(), Dir: dir,
		ConnectTimeout: f.connect, LoginTimeout: f.login, Keepalive: f.keepalive,
	}
}

// parallelChecks is how many nodes' settings ssh checks at once.
const parallelChecks = 8

// prepare makes the identity of each node. ssh itself checks the options, the key files and
// the jump hosts, without contacting anybody. The error has the problems of all nodes, in
// their order.
func (f *connectionFlags) prepare(ctx context.Context, p Process, dir *ssh.RunDir, nodes []nodemap.Node, clientConfig string) (map[string]*ssh.Identity, error) {
	client, trace := f.client(p, dir), &tracer{p: p}
	identities := make([]*ssh.Identity, len(nodes))
	failures := make([]error, len(nodes))
	work := pool.New().WithMaxGoroutines(parallelChecks)
	for i, n := range nodes {
		if n.EvalError != "" {
			continue
		}
		s := f.sshSettings(n, clientConfig)
		s.Waiting = trace.waiting(n.Name)
		if traces(f.set) {
			s.Remote.Trace = trace.of(n.Name)
		}
		work.Go(func() { identities[i], failures[i] = identify(ctx, client, n, s) })
	}
	work.Wait()
	var problems []settings.Problem
	byName := map[string]*ssh.Identity{}
	for i, n := range nodes {
		var refused *ssh.SettingsError
		switch {
		case errors.As(failures[i], &refused):
			for _, problem := range refused.Problems {
				placed := withOrigin(n, problem)
				// Report a wrong setting of the defaults only once.
				if !slices.Contains(problems, placed) {
					problems = append(problems, placed)
				}
			}
		case failures[i] != nil:
			return nil, failures[i]
		case identities[i] != nil:
			byName[n.Name] = identities[i]
		}
	}
	noteSameAddress(nodes, byName)
	return byName, settings.Err(problems)
}

// waiting shows the banner of a node's login. It is no record: it goes to standard error with every verb and in every
// format, because the login can't go on until somebody has read it, and its link is of no use in a report.
func (t *tracer) waiting(node string) func(text string) {
	return func(text string) {
		t.mu.Lock()
		defer t.mu.Unlock()
		_, _ = fmt.Fprintf(t.p.Stderr, "%s: %s\n", report.Printable(node), t.p.hidden.redactor().Text(text))
	}
}

// sshSettings converts a node's settings.
func (f *connectionFlags) sshSettings(n nodemap.Node, clientConfig string) ssh.Settings {
	return ssh.Settings{
		Host: n.Host, User: n.SSH.User, DefaultUser: n.Origin("ssh.user") == nodemap.OriginBuiltIn, Key: n.SSH.Key,
		HostKeys: n.SSH.HostKeys(), PinOrigin: origin(n.Origin("ssh.hostKey"), "hostKey"), Taken: n.Taken.Keys,
		Options: n.SSH.Options, SpareKeys: n.Theirs != nil, ClientConfig: clientConfig, Fallbacks: n.FallbackHosts, Check: f.hostKeys, Untrusted: f.untrusted,
		Remote: remote.Settings{Timeout: f.command, LoginTimeout: f.login, Patience: f.keepalive},
		OtherPins: func(yield func(ssh.Settings) bool) {
			for _, other := range n.Taken.Pinned {
				if !yield(f.sshSettings(other, clientConfig)) {
					return
				}
			}
		},
	}
}

// withOrigin adds to a problem the layer that has the wrong setting.
func withOrigin(n nodemap.Node, p ssh.Problem) settings.Problem {
	at := n.Origin("ssh." + p.Field)
	if p.Field == "host" {
		at = n.Origin(p.Field)
	}
	switch {
	case p.Field == "" || p.Field == "options" && len(n.SSH.Options) == 0:
		return settings.Problem{Source: "node " + n.Name, Text: p.Text}
	case p.Field == "options" && p.Index >= 0:
		return settings.Problem{Source: origin(at, fmt.Sprintf("options[%d]", p.Index)), Text: p.Text}
	}
	return settings.Problem{Source: origin(at, p.Field), Text: p.Text}
}

// origin names a field of a layer. A layer's name is a place in its source; an environment
// variable has no fields.
func origin(layer, field string) string {
	if strings.Contains(layer, " ") && layer != nodemap.OriginHost && layer != nodemap.OriginNodeName {
		return layer + "." + field
	}
	return layer
}

// noteSameAddress adds a note to nodes that have the address of an earlier node, as when
// somebody copied an entry and forgot to change the host. Only the answer proves that it is
// the same machine; the second node then ends as wrong-host. A ProxyCommand may lead to
// different machines, so nodes with one are left out.
func noteSameAddress(nodes []nodemap.Node, identities map[string]*ssh.Identity) {
	first := map[string]string{}
	for _, n := range nodes {
		id := identities[n.Name]
		// Nodes in different networks can share a private address, and have a fallback each.
		if id == nil || id.Here != nil || len(id.Fallbacks) > 0 {
			continue
		}
		address, port := strings.ToLower(id.Effective.Get("hostname")), id.Effective.Get("port")
		if command := id.Effective.Get("proxycommand"); command != "" && command != "none" {
			continue
		}
		place := address + " " + port
		for _, hop := range id.Hops {
			place += " " + hop.String()
		}
		if other, taken := first[place]; taken {
			id.SameAddressAs = other
			id.Notes = append(id.Notes, fmt.Sprintf("it has the same address as node %s: %s port %s", other, address, port))
			continue
		}
		first[place] = n.Name
	}
}
