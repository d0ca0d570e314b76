package closure

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// refusal is the error of a host that did not get everything, in its own words.
type refusal struct{ said string }

func (r *refusal) Error() string { return r.said }

func isRefusal(err error) bool { return errors.As(err, new(*refusal)) }

// waysOut is advice for a store that accepts only signed paths.
const waysOut = `
The host's store accepts unsigned paths only from trusted users. Do one of these:
  - become root: log in as root, pass --sudo, or set elevate = "sudo" (or "doas") for the node
  - trust the login user: add it to nix.settings.trusted-users on the host (without NixOS: trusted-users in /etc/nix/nix.conf)
  - let the host build: --build-on-target
  - sign what is built: secret-key-files on the deployer, and the public key in nix.settings.trusted-public-keys on the host`

// UnsignedError is the error of a user from whom the store accepts only signed paths.
type UnsignedError struct{ User, Reason string }

func (e *UnsignedError) Error() string {
	return fmt.Sprintf("%s\n(the user %s is not in the host's trusted-users)%s", e.Reason, e.User, waysOut)
}

// signatureHint adds advice to an error about signatures.
func signatureHint(said string) error {
	if aboutSignatures(said) {
		said += waysOut
	}
	return errors.New(said)
}

// errorLines are the reasons in Nix's output: its errors, each once. Without errors it is all of it.
func errorLines(text string) string {
	const most = 6
	var kept []string
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if (strings.Contains(line, "error:") || aboutSignatures(line)) && !slices.Contains(kept, line) && len(kept) < most {
			kept = append(kept, line)
		}
	}
	if kept == nil {
		return strings.TrimSpace(text)
	}
	// A missing signature explains the other errors, so it comes first.
	return strings.Join(lists.Distinct(lists.Filter(kept, aboutSignatures), kept), "\n")
}

// aboutSignatures recognises what Nix says about a path without a trusted signature, when a store
// receives it and when it fetches it.
func aboutSignatures(line string) bool {
	return strings.Contains(line, "lacks a signature") || strings.Contains(line, "lacks a valid signature") ||
		strings.Contains(line, "not signed by any of the keys")
}
