package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestVerbsAreDeclaredOnce(t *testing.T) {
	root := Root()
	if len(root.Commands()) != len(verbs()) {
		t.Errorf("the program has the commands %q, but %d are declared", verbsOf(root), len(verbs()))
	}
	suggested := regexp.MustCompile(`deploy-ssh ([a-z]+)`)
	for _, v := range verbs() {
		cmd, _, _ := root.Find([]string{v.name})
		if cmd.Name() != v.name {
			t.Errorf("the row of %s makes another command", v.name)
			continue
		}
		if has(cmd, contactsHosts) && (cmd.Flags().Lookup("require-pins") == nil || has(cmd, inspectsMap)) {
			t.Errorf("the traits of %s contradict its flags", v.name)
		}
		for word, answer := range v.guesses {
			if slices.Contains(verbsOf(root), word) {
				t.Errorf("%q is a command, and no guess for %s", word, v.name)
			}
			if found := suggested.FindStringSubmatch(answer); found != nil && found[1] != v.name {
				t.Errorf("the answer to %q suggests %s, but is in the row of %s", word, found[1], v.name)
			}
			if code, _, errs := call(t, nil, word); code != 2 || !strings.Contains(errs, "command") {
				t.Errorf("%s: exit code %d\n%s", word, code, errs)
			}
		}
	}
}

// Only words that were verbs in the first two releases may ignore a file's attribute of their name.
func TestNewVerbsYieldToAttributes(t *testing.T) {
	old := strings.Fields("apply check completion exec explain facts hostkeys plan report rollback schema secrets status version")
	for _, cmd := range Root().Commands() {
		if has(cmd, neverAttribute) != slices.Contains(old, cmd.Name()) {
			t.Errorf("%s: neverAttribute is %v", cmd.Name(), has(cmd, neverAttribute))
		}
	}
}

func TestVerbOrAttribute(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ }`)
	const file = `let
	  of = name: { ${name} = { host = "${name}.invalid"; toplevel = "${builtins.storeDir}/00000000000000000000000000000000-system"; }; };
	in { nodes = of "usual"; list = of "listed"; ssh = of "shelled"; diff = of "compared"; plan = of "planned"; boot = throw "broken"; }`
	if err := os.WriteFile(filepath.Join(f.dir, "fleet.nix"), []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		line, taken, said string
		terminal          bool
	}{
		{line: "list --goal push --json", taken: "push listed", said: "warning"},
		{line: "--on shelled --settle 0s ssh --json", taken: "switch shelled", said: "warning"},
		{line: "diff --json", taken: "switch compared", said: "warning"},
		{line: "list --json", terminal: true, said: "is a command and a node map"},
		{line: "boot --json", said: "doesn't evaluate as a node map"},
		{line: "generations --json", taken: "usual"},
		{line: "generations --json", terminal: true, taken: "usual"},
		{line: "plan --json", taken: "usual"},
	} {
		var stdin *os.File
		if tt.terminal {
			stdin = someTerminal(t)
		}
		code, out, errs, contacted := f.run(t, stdin, "CI= "+tt.line+" -- -f fleet.nix")
		if takenBy(out) != tt.taken || !strings.Contains(errs, tt.said) || (tt.taken == "" && (code != 2 || contacted)) {
			t.Errorf("%s: exit code %d, took %q; want %q and %q\n%s%s", tt.line, code, takenBy(out), tt.taken, tt.said, out, errs)
		}
	}
}
