package ssh

import (
	"context"
	"encoding/pem"
	"regexp"
	"slices"
	"strings"
)

// hardwareKey matches the type of a FIDO key, and the comments that gpg-agent, yubikey-agent and PKCS#11 providers give
// the keys of a smart card.
var hardwareKey = regexp.MustCompile(`sk-(ssh-ed25519|ecdsa-sha2-nistp256)(-cert-v01)?@openssh\.com| cardno:| YubiKey | PIV `)

// MayNeedTouch reports whether ssh can offer a hardware key to the node or to one of its jump hosts. Only a debug log
// would say which key a host has accepted.
func (id *Identity) MayNeedTouch(ctx context.Context) bool {
	c := id.client
	if c.offersHardwareKey(ctx, id.Effective) {
		return true
	}
	return slices.ContainsFunc(id.Hops, func(hop Hop) bool {
		return once(c, "hop "+hop.String(), func() bool {
			e, err := c.ask(ctx, slices.Concat([]string{"-F", id.dialer().file("config")}, hop.args())...)
			return err == nil && c.offersHardwareKey(ctx, e)
		})
	})
}

func (c *Client) offersHardwareKey(ctx context.Context, e Effective) bool {
	if e.Given("pkcs11provider") != "" {
		return true
	}
	for _, file := range e["identityfile"] {
		if once(c, "file "+file, func() bool { return isHardwareKeyFile(c.absolute(c.home(file))) }) {
			return true
		}
	}
	agent := c.agentSocket(e)
	if agent == "" || e.Get("identitiesonly") == "yes" {
		return false
	}
	return once(c, "agent "+agent, func() bool {
		listed, _ := c.agentKeys(ctx, agent) // an agent that doesn't answer offers no key
		return hardwareKey.MatchString(listed)
	})
}

// isHardwareKeyFile needs no passphrase, because a private key file has its public half in the clear (PROTOCOL.key).
func isHardwareKeyFile(path string) bool {
	return slices.ContainsFunc([]string{path, strings.TrimSuffix(path, ".pub") + ".pub"}, func(path string) bool {
		text := readRegular(path) // ssh can't offer a key that is unreadable
		if block, _ := pem.Decode(text); block != nil {
			text = block.Bytes
		}
		return hardwareKey.Match(text)
	})
}
