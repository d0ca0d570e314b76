package fleet

import (
	"cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// address is the one that answered last, if the node has several.
func (a *access) address() string {
	if c := a.latest.Load(); c != nil {
		return c.Address()
	}
	return ""
}

// reached is the node with the address that answered as its host. Steps must not talk to whoever has another one.
func (a *access) reached() nodemap.Node {
	node := a.node
	node.Host = cmp.Or(a.address(), node.Host)
	return node
}
