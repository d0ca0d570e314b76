// Package vault has the secrets of a run. It gets them from age files, commands and files on the deployer, before a
// host is contacted, and keeps them in memory only.
package vault

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// Vault has the texts of secrets by their sources. A nil Vault has none.
type Vault struct {
	texts   map[string]redact.Secret
	digests map[string]string
	// rest, if not nil, reads the secrets that the run needs only in some cases.
	rest func() *Vault
}

// New returns a vault with these texts, by the keys of their sources; see [nodemap.Source.Key].
func New(texts map[string]redact.Secret) *Vault { return &Vault{texts: texts} }

// WithRest returns a vault with the same texts, whose [Vault.Rest] calls read, at most once.
func (v *Vault) WithRest(read func() *Vault) *Vault {
	more := &Vault{rest: sync.OnceValue(read)}
	if v != nil {
		more.texts = v.texts
	}
	return more
}

// Rest returns the secrets whose reading was put off, or v itself if nothing was.
func (v *Vault) Rest() *Vault {
	if v == nil || v.rest == nil {
		return v
	}
	return v.rest()
}

// Get returns the text of a secret.
func (v *Vault) Get(source nodemap.Source) (redact.Secret, error) {
	if v != nil {
		if found, ok := v.texts[source.Key()]; ok {
			return found, nil
		}
	}
	return redact.Secret{}, fmt.Errorf("%s was not read", source)
}

// Ciphertexts returns a digest of each age file that [Open] has read, by path. It says nothing about the value.
func (v *Vault) Ciphertexts() map[string]string {
	if v == nil {
		return nil
	}
	return v.digests
}

// Lacks reports whether one of these secrets was not read.
func (v *Vault) Lacks(sources []nodemap.Source) bool {
	return slices.ContainsFunc(sources, func(s nodemap.Source) bool {
		_, err := v.Get(s)
		return err != nil
	})
}

// Fill returns a text with its secrets.
func (v *Vault) Fill(text nodemap.Text) (redact.Secret, error) {
	var all strings.Builder
	for _, part := range text {
		if part.Secret == nil {
			all.WriteString(part.Text)
			continue
		}
		found, err := v.Get(*part.Secret)
		if err != nil {
			return redact.Secret{}, err
		}
		all.WriteString(found.Reveal())
	}
	return redact.New(all.String()), nil
}

// Secrets are all of them, for redactors.
func (v *Vault) Secrets() []redact.Secret {
	if v == nil {
		return nil
	}
	return slices.Collect(maps.Values(v.texts))
}
