package nodemap

import (
	"cmp"
	"slices"
	"strings"
)

// PuttingAs returns the node with an account, "USER:GROUP", in the place of root:root for the files whose steps name no
// owner or group. A login user can give no file to root, and a Mac has no group root.
func (n Node) PuttingAs(account string) Node {
	user, group, known := strings.Cut(account, ":")
	if !known {
		return n
	}
	n.Before, n.After = slices.Clone(n.Before), slices.Clone(n.After)
	for _, part := range [][]Step{n.Before, n.After} {
		for i, step := range part {
			if step.Put != nil {
				put := *step.Put
				put.Owner, put.Group = cmp.Or(put.Owner, user), cmp.Or(put.Group, group)
				part[i].Put = &put
			}
		}
	}
	return n
}
