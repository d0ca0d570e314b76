package vault

import (
	"fmt"
	"os"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// A password manager may ask at each start, so it starts only if its key is needed, and then once.
func TestKeyCommandRunsOnce(t *testing.T) {
	p, usual, printed := newPlace(t), newKey(t), newKey(t)
	p.write(".config/sops/age/keys.txt", usual.String())
	p.write("k", printed.String())
	p.write("usual.age", encrypted(t, text, false, usual.Recipient()))
	p.local.Env = append(p.local.Env, "SOPS_AGE_KEY_CMD=sh -c 'printf x >>count; cat k'")
	var nodes []nodemap.Node
	for _, name := range []string{"a", "b"} {
		nodes = append(nodes, node(name, nodemap.Source{Age: p.write(name, encrypted(t, text, false, printed.Recipient()))}))
	}
	started := func(what string, err error, want int) {
		t.Helper()
		if count, _ := os.ReadFile(p.home + "/count"); err != nil || len(count) != want {
			t.Errorf("%s: %v; %d starts so far, want %d", what, err, len(count), want)
		}
	}
	_, err := Open(t.Context(), p.local, []nodemap.Node{node("web", nodemap.Source{Age: "usual.age"})}, nil)
	started("another key fits", err, 0)
	AtHand(t.Context(), p.local, nodes)
	started("only what is at hand", nil, 0)
	_, err = Open(t.Context(), p.local, nodes, nil)
	started("two secrets", err, 1)
	keys := NewKeys(t.Context(), p.local)
	for _, name := range []string{"a", "b", "new"} {
		file, err := OpenFile(keys, name)
		if err == nil {
			_, err = file.Check(Recipients{printed.Recipient()})
		}
		started("editing "+name, err, 2)
	}
}

func TestSplitWords(t *testing.T) {
	for line, want := range map[string]string{
		` op  read "op://a b/key" `: `["op" "read" "op://a b/key"]`,
		`cat ~/k $HOME * | x;y`:     `["cat" "~/k" "$HOME" "*" "|" "x;y"]`,
		`a\ b 'c\"' "d\"\e"f ''`:    `["a b" "c\\\"" "d\"ef" ""]`,
		"a#b # comment\nc":          `["a#b" "c"]`,
		`a 'b`:                      `[]`, `a "`: `[]`, `a \`: `[]`, ` # nothing`: `[]`,
	} {
		words, err := splitWords(line)
		if got := fmt.Sprintf("%q", words); got != want || (err != nil) != (want == "[]") {
			t.Errorf("%s: %s, %v; want %s", line, got, err, want)
		}
	}
}
