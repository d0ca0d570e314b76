package ssh

import (
	"fmt"
	"os"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// Here is the identity of a node whose host is this machine, which way leads to. ssh has no part in it, so its
// settings needn't work here.
func (c *Client) Here(name, user string, way remote.Connection, s remote.Settings) (*Identity, error) {
	dir, err := os.MkdirTemp(c.Dir.Path, "n")
	if err != nil {
		return nil, fmt.Errorf("preparing the node %s: %w", name, err)
	}
	return &Identity{Name: name, Here: way, Settings: Settings{Remote: s}, Effective: Effective{"user": {user}}, client: c, dir: dir}, nil
}

// Dir is the node's private directory.
func (id *Identity) Dir() string { return id.dir }
