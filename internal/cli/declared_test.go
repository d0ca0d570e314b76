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

func TestVerbIsNeverAnAttribute(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ }`)
	const file = `let
	  of = name: { ${name} = { host = "${name}.invalid"; toplevel = "${builtins.storeDir}/00000000000000000000000000000000-system"; }; };
	in { nodes = of "usual"; list = of "listed"; diff = of "compared"; plan = of "planned"; boot = throw "broken"; }`
	if err := os.WriteFile(filepath.Join(f.dir, "fleet.nix"), []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out, errs, contacted := f.run(t, nil, "list -- -f fleet.nix"); code != 0 || contacted || !strings.Contains(out, "usual") {
		t.Errorf("list: exit code %d, contacted a host: %v\n%s%s", code, contacted, out, errs)
	}
	for line, want := range map[string]string{
		"diff --no-build": "usual", "plan": "usual", "boot --all": "boot usual", "apply list": "switch listed",
	} {
		if code, out, errs, _ := f.run(t, nil, line+" --json -- -f fleet.nix"); takenBy(out) != want {
			t.Errorf("%s: exit code %d, took %q; want %q\n%s%s", line, code, takenBy(out), want, out, errs)
		}
	}
}
