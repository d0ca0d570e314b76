package cli

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// identify makes a node's identity. It alone decides whether a node is this machine.
func identify(ctx context.Context, client *ssh.Client, n nodemap.Node, s ssh.Settings) (*ssh.Identity, error) {
	if !n.Local {
		return client.Prepare(ctx, n.Name, s)
	}
	why := local.This().Differs(n)
	if why == "" {
		return client.Here(n.Name, local.User(), local.Open(client.Local.Env), s.Remote)
	}
	id, err := client.Prepare(ctx, n.Name, s)
	if err == nil {
		id.NotHere = "this machine is not the local node " + n.Name + ": " + why
	}
	return id, err
}

// unlessHere is the name of a build host, or "" for none if that is a local node on this machine.
func (m loaded) unlessHere(name *string) *string {
	if name != nil && *name != "" {
		if n, err := m.buildHost(*name); err == nil && n.Local && local.This().Differs(n) == "" {
			return new(string)
		}
	}
	return name
}
