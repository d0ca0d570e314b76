package pipeline

import (
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// Redactor knows what no output of a run shows. A nil one hides only passwords and tokens in URLs.
type Redactor struct {
	mu    sync.RWMutex
	all   []redact.Secret
	known redact.Redactor
	names map[string]bool
	// given are the secrets that each node's host gets.
	given map[string][]redact.Secret
}

// Add hides more secrets. The names of nodes, steps and secrets stay as they are: programs and plans go by them.
func (h *Redactor) Add(secrets []redact.Secret, nodes []nodemap.Node) {
	if h == nil || len(secrets) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = append(h.all, secrets...)
	names := map[string]bool{} // readers keep the old map without the lock
	maps.Copy(names, h.names)
	for _, node := range nodes {
		names[node.Name] = true
		for name := range node.Secrets {
			names[name] = true
		}
		for _, step := range slices.Concat(node.Before, node.After, node.DuringReboot) {
			names[step.Name] = true
		}
	}
	h.known, h.names = redact.NewRedactor(h.all...), names
}

// addVault is Add for the secrets of these nodes.
func (h *Redactor) addVault(secrets *vault.Vault, nodes []nodemap.Node) {
	if h == nil {
		return
	}
	h.Add(secrets.Secrets(), nodes)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.given == nil {
		h.given = map[string][]redact.Secret{}
	}
	for _, node := range nodes {
		for _, source := range node.HostSources() {
			if text, err := secrets.Get(source); err == nil {
				h.given[node.Name] = append(h.given[node.Name], text)
			}
		}
	}
}

// redactFor is for words of a node's host that go back there. A mark in them would confirm the host's guess, so it hides only
// what the host has anyway. With a large secret, such a redactor is costly to make, so it is only made if there is something to hide.
func redactFor[T any](h *Redactor, node string, words T) T {
	known, names := h.current()
	clean := redact.In(known, words, names)
	if h == nil || reflect.DeepEqual(clean, words) {
		return clean
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	return redact.In(redact.NewRedactor(h.given[node]...), words, h.names)
}

// Record returns a copy without secrets.
func (h *Redactor) Record(r report.Record) report.Record {
	known, names := h.current()
	clean := redact.In(known, r, names)
	if r.Result != nil && len(r.Result.Commands) > 0 {
		clean.Result.Commands = redactFor(h, r.Result.Node, r.Result.Commands)
	}
	if late := r.LateFailure; late != nil && len(late.Commands) > 0 {
		clean.LateFailure.Commands = redactFor(h, late.Node, late.Commands)
	}
	return clean
}

// planned returns a copy without secrets for a plan file. The host sees whether an apply accepts its list of secrets.
func (h *Redactor) planned(p report.Planned) report.Planned {
	known, names := h.current()
	clean := planfile.Redact(known, p, names)
	if len(p.Secrets) > 0 {
		clean.Secrets = redactFor(h, p.Node, p.Secrets)
	}
	return clean
}

// Text returns a text without secrets.
func (h *Redactor) Text(text string) string {
	known, _ := h.current()
	return known.Text(text)
}

func (h *Redactor) current() (known redact.Redactor, names map[string]bool) {
	if h == nil {
		return known, nil
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.known, h.names
}
