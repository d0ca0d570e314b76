package steps

import (
	"crypto/sha256"
	"encoding/hex"
	"path"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Variables are those that every command sees. oldSystem is what the host ran when it was probed.
func Variables(node nodemap.Node, oldSystem string) shell.Vars {
	return shell.Vars{
		"DEPLOY_NODE": node.Name, "DEPLOY_HOST": node.Host, "DEPLOY_SYSTEM": node.Toplevel.String(), "DEPLOY_OLD_SYSTEM": oldSystem,
	}
}

// Key is the name of a path in the host's notes.
func Key(put nodemap.Put) string {
	sum := sha256.Sum256([]byte(path.Clean(put.Path)))
	return hex.EncodeToString(sum[:16])
}
