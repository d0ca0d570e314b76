package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/command"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/secret"
	"github.com/deploy-ssh/deploy-ssh/internal/vault"
)

// secretFlags say whether a verb deals with the secrets of nodes.
type secretFlags struct {
	none bool
	// reboots reports whether the run may reboot a node's host; nil means none. Only then it needs a disk's passphrase.
	reboots func(nodemap.Node) bool
}

func (f *secretFlags) add(flags *pflag.FlagSet, usage string) {
	flags.BoolVar(&f.none, "no-secrets", false, usage)
}

// openVault reads the secrets of the nodes, and without steps only those that are files on hosts. Call it before a host is
// contacted: nobody should find out half-way that a key is missing.
func (f *secretFlags) openVault(ctx context.Context, p Process, nodes []nodemap.Node, steps bool) (*vault.Vault, error) {
	nodes = slices.Clone(nodes)
	for i := range nodes {
		if f.none {
			nodes[i].Secrets = nil
		}
		if !steps || f.reboots == nil || !f.reboots(nodes[i]) {
			nodes[i].DuringReboot = nil
		}
		if !steps {
			nodes[i].Before, nodes[i].After = nil, nil
		}
	}
	if err := buildSources(ctx, p, nodes, nodemap.Node.SourceNeeds); err != nil {
		return nil, err
	}
	defer p.display.pause()()
	secrets, err := vault.Open(ctx, p.local(), nodes)
	if err != nil {
		return nil, err
	}
	p.hidden.add(secrets.Secrets(), nodes)
	return secrets, nil
}

// buildSources builds what the sources of secrets refer to, such as "${pkgs.sops}/bin/sops". The secrets are read before
// the systems are evaluated and built.
func buildSources(ctx context.Context, p Process, nodes []nodemap.Node, needsOf func(nodemap.Node) []nodemap.Need) error {
	var lacking []nodemap.Node
	for _, n := range nodes {
		needs := slices.DeleteFunc(needsOf(n), func(need nodemap.Need) bool {
			_, err := os.Stat(need.Path.String())
			return err == nil && command.Verify(ctx, p.local(), need.Path.String()) == nil
		})
		if len(needs) > 0 {
			lacking = append(lacking, nodemap.Node{Name: n.Name, Needs: needs})
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	say(p.Stderr, "building what reads the secrets of %s", some(names(lacking)))
	roots, err := os.MkdirTemp("", "deploy-ssh-secrets-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(roots) }()
	failed, err := flake.Builder{Runner: p.local(), Roots: roots}.Build(ctx, lacking)
	if err != nil {
		return err
	}
	var all []error
	for _, name := range slices.Sorted(maps.Keys(failed)) {
		all = append(all, fmt.Errorf("building what reads the secrets of %s: %w", name, failed[name]))
	}
	return errors.Join(all...)
}

// hidden is what no output of a run shows. Nothing is hidden by a nil one but passwords and tokens in URLs.
type hidden struct {
	mu    sync.RWMutex
	all   []secret.Secret
	known secret.Redactor
	names map[string]bool
}

// add hides more secrets. The names of nodes stay as they are.
func (h *hidden) add(secrets []secret.Secret, nodes []nodemap.Node) {
	if h == nil || len(secrets) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = append(h.all, secrets...)
	h.known, h.names = secret.NewRedactor(h.all...), map[string]bool{}
	for _, node := range nodes {
		h.names[node.Name] = true
	}
}

func (h *hidden) redactor() secret.Redactor {
	if h == nil {
		return secret.Redactor{}
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.known
}

func (h *hidden) public() map[string]bool {
	if h == nil {
		return nil
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.names
}
