package host

import (
	"regexp"
	"strings"
)

// oldRootsName keeps a host from writing the command that we suggest.
var oldRootsName = regexp.MustCompile(`^\w[\w.+-]*$`)

func parseOldRoots(h *Host, name string) error {
	if oldRootsName.MatchString(name) {
		h.OldRoots = append(h.OldRoots, "/nix/var/nix/gcroots/deploy-ssh-steps/"+name)
	}
	return nil
}

// OldRootsNote says how to remove the [Host.OldRoots]; empty if there are none.
func (h Host) OldRootsNote() string {
	if len(h.OldRoots) == 0 {
		return ""
	}
	return "garbage collector roots of an earlier deploy-ssh keep old profiles in the store; to remove them, run as root on the host: rm -r " + strings.Join(h.OldRoots, " ")
}
