package diagnosis

import "strings"

// NoSandbox reports whether an error of Nix says that this machine can't build in a sandbox.
func NoSandbox(text string) bool {
	return strings.Contains(text, "cannot perform a sandboxed build") || strings.Contains(text, "required for sandboxing")
}
