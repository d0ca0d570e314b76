// Package hostkeys decides which host keys a node's connections trust and
// where keys of a first use are saved.
package hostkeys

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// PinFile returns the known_hosts text for pinned public keys. The host pattern
// is `*`: the file is used for one node alone, and so it holds through ports,
// aliases, rewritten names and hops. See sshd(8), SSH_KNOWN_HOSTS FILE FORMAT.
func PinFile(publicKeys []string) string {
	return strings.Join(lists.Map(publicKeys, func(key string) string { return "* " + key + "\n" }), "")
}
