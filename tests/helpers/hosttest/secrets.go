package hosttest

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Secrets has the secrets of a node of a site. What becomes of a secret depends on its name: "vanish" takes the host
// away while it is placed, "full" finds no room, "dies" has a unit that dies of it, "used" one that restarts, "sshd"
// one that then lets nobody in, and "nobody" an owner that never exists.
type Secrets struct {
	*Node
	*placement.Set
}

// SecretNamed is a secret of a node. "disk" and "post" are keys on its disk, the second one for after the activation.
func SecretNamed(name string) nodemap.Secret {
	s := nodemap.Secret{Source: nodemap.Source{File: "/" + name}, AfterActivation: name == "post"}
	if name == "disk" || name == "post" {
		s.Path = "/var/lib/" + name
	}
	return s
}

func (s Secrets) Place(ctx context.Context, _ placement.Host, due []string, since string) error {
	return s.seam(ctx, "place "+strings.Join(due, ","), func() error {
		if s.deeds |= didPlace; s.KeptSecrets == nil || cmp.Or(s.KeptFor, s.Running) != cmp.Or(since, s.Running) {
			s.KeptSecrets, s.KeptFor = maps.Clone(s.SecretStates), cmp.Or(since, s.Running)
		}
		for _, name := range due {
			switch name {
			case "full":
				return errors.New("no room")
			case "vanish":
				s.Disconnected, s.Gone = true, true
				return &remote.Error{Kind: remote.Lost, Doing: "placing", Words: "gone"}
			}
			s.SecretStates[name] = host.SecretSame
			if name == "nobody" {
				s.SecretStates[name] = host.SecretLate
			}
		}
		return ctx.Err()
	})
}

func (s Secrets) Restore(ctx context.Context, _ placement.Host, next string) error {
	return s.seam(ctx, strings.TrimSpace("restore "+next), func() error {
		had := maps.Clone(s.SecretStates)
		if s.restoreSecrets(next); !maps.Equal(had, s.SecretStates) {
			s.deeds |= didPlace
		}
		return ctx.Err()
	})
}

// OldSecrets is old_secrets of observe.sh.
func (m *Machine) OldSecrets() string {
	if !slices.Contains(slices.Collect(maps.Values(m.KeptSecrets)), host.SecretChanged) {
		return ""
	}
	return cmp.Or(m.KeptFor, m.Running)
}

// restoreSecrets is restore.sh.
func (m *Machine) restoreSecrets(next string) {
	for name, state := range m.KeptSecrets {
		switch {
		case state == host.SecretMissing && m.SecretStates[name] == host.SecretSame:
			m.SecretStates[name] = host.SecretUnproven
		case state != host.SecretMissing && (m.KeptFor == "" || m.KeptFor == cmp.Or(next, m.Running)):
			m.SecretStates[name] = state
		}
	}
}

func (s Secrets) Tidy(ctx context.Context, _ placement.Host, back bool) error {
	return s.seam(ctx, "tidy", func() error {
		for _, name := range slices.Sorted(maps.Keys(s.SecretStates)) {
			if state := s.SecretStates[name]; !back && (state == host.SecretMissing || state == host.SecretChanged || state == host.SecretUnproven) {
				return &remote.ExitError{Doing: "checking the secrets", Status: 76, Words: "another deploy, or its owner, has changed the secret " + name + " meanwhile"}
			}
		}
		s.KeptSecrets, s.KeptFor = nil, ""
		maps.DeleteFunc(s.SecretStates, func(_ string, state host.SecretState) bool { return state == host.SecretExtra && !back })
		return ctx.Err()
	})
}

// ParseSecrets reads "NAME:STATE ..."; the state is missing if it is left out.
func ParseSecrets(text string) map[string]host.SecretState {
	all := map[string]host.SecretState{}
	for word := range strings.FieldsSeq(text) {
		name, state, given := strings.Cut(word, ":")
		all[name] = host.SecretMissing
		if given {
			all[name] = host.SecretState(state)
		}
	}
	return all
}

// NodeWithSecrets is a node with these secrets, and a vault that has them.
func NodeWithSecrets(toplevel string, states map[string]host.SecretState) (nodemap.Node, *vault.Vault) {
	node := nodemap.Node{Name: "n", Secrets: map[string]nodemap.Secret{}}
	if toplevel != "" {
		node.Toplevel = storepath.MustParse(toplevel)
	}
	texts := map[string]redact.Secret{}
	for name, state := range states {
		if state != host.SecretExtra {
			secret := SecretNamed(name)
			node.Secrets[name], texts[secret.Key()] = secret, redact.New("text of "+name)
		}
	}
	return node, vault.New(texts)
}
