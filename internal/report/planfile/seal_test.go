package planfile

import (
	"bytes"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

func TestSeals(t *testing.T) {
	db, key := nodemap.Source{File: "/db"}, nodemap.Source{File: "/key"}
	holds := func(inDB, inKey string) *vault.Vault {
		return vault.New(map[string]redact.Secret{db.Key(): redact.New(inDB), key.Key(): redact.New(inKey)})
	}
	node := nodemap.Node{
		Name: "web", Secrets: map[string]nodemap.Secret{"db": {Source: db}, "same": {Source: db}},
		Before: []nodemap.Step{{Name: "login", Stdin: nodemap.Text{{Secret: &db}, {Secret: &key}}}},
	}
	ours := NewSealer(bytes.Repeat([]byte{1}, KeySize))
	planned := Node{Node: node, Seals: ours.Seals(node, holds("hunter2", "k").Get, nil)}
	if len(planned.Seals) != 3 || planned.Seals["secrets.db"] == planned.Seals["secrets.same"] {
		t.Errorf("seals %v: two equal secrets must not show that they are equal", planned.Seals)
	}
	for _, tt := range []struct {
		name, want string
		now        *vault.Vault
	}{
		{"nothing", "", holds("hunter2", "k")},
		{"one of a step's", `these have changed since the plan was made: steps."login"`, holds("hunter2", "other")},
		{"both", `these have changed since the plan was made: secrets.db, secrets.same, steps."login"`, holds("", "")},
		{"a run without secrets", "", nil},
	} {
		if got := planned.Broken(ours.Seals(node, tt.now.Get, nil), true); got != tt.want {
			t.Errorf("%s has changed: %q, want %q", tt.name, got, tt.want)
		}
	}
	theirs := NewSealer(make([]byte, KeySize))
	elsewhere := theirs.Seals(node, holds("", "").Get, nil)
	if got := planned.Broken(elsewhere, false); got != "" {
		t.Errorf("with another key: %q", got)
	}
	delete(planned.Seals, `steps."login"`)
	if got := planned.Broken(elsewhere, false); !strings.HasPrefix(got, `the plan has not read steps."login";`) {
		t.Errorf("a secret that only the run has read: %q", got)
	}
	if ours.Name() == theirs.Name() || ours.Name() != NewSealer(bytes.Repeat([]byte{1}, KeySize)).Name() || strings.Contains(ours.Name(), "0101") {
		t.Errorf("names %s and %s", ours.Name(), theirs.Name())
	}
}
