package flake

import (
	"fmt"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/schema"
	"github.com/deploy-ssh/deploy-ssh/nix"
)

// contract is the function that reads a map; see the head of nix/contract.nix.
var contract = sync.OnceValue(func() string {
	return fmt.Sprintf("(%s) { definitions = builtins.fromJSON %s; uses = %s; }", nix.Contract, nixString(schema.Fields()), nix.Uses)
})

// mapExpression is the text for --apply that returns the map without its systems.
func mapExpression() string { return "value: (" + contract() + " value).answer" }

// systemsExpression is the text for --apply that traces the named systems, each behind the mark.
func systemsExpression(mark string, names []string) string {
	var b strings.Builder
	b.WriteString("value: (" + contract() + " value).announce " + nixString(mark) + " [ ")
	for _, name := range names {
		b.WriteString(nixString(name) + " ")
	}
	b.WriteString("]")
	return b.String()
}

// nixString writes a text as a Nix string literal. Nix strings hold no NUL
// byte; it is dropped.
func nixString(text string) string {
	return `"` + strings.NewReplacer(
		`\`, `\\`,
		`"`, `\"`,
		`$`, `\$`, // no interpolation
		"\n", `\n`,
		"\r", `\r`, // Nix reads a raw carriage return as a newline
		"\x00", "",
	).Replace(text) + `"`
}
