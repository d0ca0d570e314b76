// Package hostkeys decides which host keys a node's connections trust and
// where keys of a first use are saved.
package hostkeys

import "strings"

// PinFile returns the known_hosts text for pinned public keys. The host pattern
// is `*`: the file is used for one node alone, and so it holds through ports,
// aliases, rewritten names and hops. See sshd(8), SSH_KNOWN_HOSTS FILE FORMAT.
func PinFile(publicKeys []string) string {
	var b strings.Builder
	for _, key := range publicKeys {
		b.WriteString("* " + key + "\n")
	}
	return b.String()
}
