package flake

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// hiveOf is a hive of the nodes n10 to n29, as colmena's makeHive gives it. ours has passthru.deploy-ssh by name.
func hiveOf(ours string) string {
	return `{ nodes = { __schema = "v0.5"; nodes = builtins.listToAttrs (builtins.genList (i: rec {
		name = "n${toString (10 + i)}";
		value = builtins.trace "read ${name}" {
			options.passthru.definitions = [ { deploy-ssh = { ` + ours + ` }.${name} or { }; } ];
			config.system.build.toplevel = builtins.trace "evaluated ${name}" (system name { });
			config.deployment = { targetHost = "${name}.example"; tags = [ "of-${name}" ]; keys.token = {
				text = "text of ${name}"; keyFile = null; keyCommand = null; path = "/run/keys/token";
				user = "root"; group = "root"; permissions = "0600"; uploadAt = "pre-activation";
			}; };
		};
	}) 20); }; }`
}

// read names the nodes that have their own settings and no other node's.
func read(m nodemap.Map) (names []string) {
	for _, n := range m.Nodes {
		if n.Theirs != nil && n.Theirs.SSH.Host == n.Name+".example" && cmp.Equal(n.Tags, []string{"of-" + n.Name}) {
			names = append(names, n.Name)
		}
	}
	return names
}

func TestSettingsOfAHiveInShares(t *testing.T) {
	k := newKeeping(t, hiveOf(`n12.dependsOn = [ "n29" ]; n13.dependsOn = [ "n29" ];`))
	for _, tt := range []struct {
		on                string
		namesOnly         bool
		read, evaluations int
	}{
		{"n10", false, 1, 2}, // with the question about other outputs
		{"n10,n11", false, 2, 3},
		{"n12", false, 20, 4}, // it needs another node
		{"n12,n13", false, 20, 6},
		{"", true, 0, 1},
		{"", false, 20, 4}, // the answer before was not saved
		{"", true, 20, 0},
	} {
		before := k.run.evaluations
		m, _ := k.evaluate(func(r *Request) {
			selecting(t, tt.on, "")(r)
			r.SettingsOnly, r.NamesOnly = true, tt.namesOnly
		})
		if got := k.run.evaluations - before; len(m.Nodes) != 20 || len(read(m)) != tt.read || got != tt.evaluations {
			t.Errorf("%+v: %d evaluations gave %d nodes and the settings of %v", tt, got, len(m.Nodes), read(m))
		}
	}
}

func TestMistakesInSeveralShares(t *testing.T) {
	for ours, want := range map[string]string{
		`n10.optionel = true; n20.needs = [ ]; n29.ssh.user = 5;`: `(?s)n10.*n29|n29.*n10`,
		`n11.needs = [ ]; n28.needs = [ ];`:                       `(?s)n11\.needs.*n28\.needs`,
		`n25 = throw "a slip";`:                                   `a slip`,
	} {
		k := newKeeping(t, hiveOf(ours))
		_, err := Evaluator{Runner: k.run, Processes: 2}.Open(t.Context(), Request{Ref: k.ref})
		if !regexp.MustCompile(want).MatchString(fmt.Sprint(err)) {
			t.Errorf("%s: got %v, want %s", ours, err, want)
		}
	}
}

func TestEditBetweenShares(t *testing.T) {
	k := newKeeping(t, hiveOf(""))
	k.run.before = func([]string) {
		if k.run.evaluations == 3 {
			if err := os.WriteFile(filepath.Join(k.dir, "new.nix"), nil, 0o600); err != nil {
				t.Error(err)
			}
		}
	}
	_, err := Evaluator{Runner: k.run, Cache: k.keep, Processes: 1}.Evaluate(t.Context(), Request{Ref: k.ref, SettingsOnly: true})
	if !errors.Is(err, evaluation.ErrChanged) {
		t.Errorf("got %v, want %v", err, evaluation.ErrChanged)
	}
}

func TestTextsOfKeysInShares(t *testing.T) {
	k := newKeeping(t, hiveOf(""))
	s, err := Evaluator{Runner: k.run, Processes: 2}.Open(t.Context(), Request{Ref: k.ref})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var keys []nodemap.KeyText
	for _, n := range s.Map.Nodes {
		keys = append(keys, nodemap.KeyText{Node: n.Name, Key: "token"})
	}
	texts, err := s.KeyTexts(t.Context(), keys)
	if err != nil || len(texts) != 20 {
		t.Fatalf("%d texts: %v", len(texts), err)
	}
	for key, text := range texts {
		if text.Reveal() != "text of "+key.Node {
			t.Errorf("%v has the text %q", key, text.Reveal())
		}
	}
}

// A process that is stopped for its memory must not have read the settings of the nodes that the next one gets.
func TestASystemOfAHiveWaitsForNoOtherNode(t *testing.T) {
	k := newKeeping(t, hiveOf(""))
	var said *strings.Builder
	r := Request{Ref: k.ref, Stderr: func() io.Writer { said = new(strings.Builder); return said }}
	r.Untrusted = true // so that no head start reads the settings first
	selecting(t, "n10,n11", "")(&r)
	if _, err := (Evaluator{Runner: k.run, Processes: 1}).Evaluate(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`\w+ n1.`).FindAllString(said.String(), -1)
	if want := []string{"read n10", "evaluated n10", "read n11", "evaluated n11"}; !cmp.Equal(got, want) {
		t.Errorf("Nix has %q, want %q", got, want)
	}
}
