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

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/command"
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
	p.hidden.addVault(secrets, nodes)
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
	dir, err := ssh.NewRunDir(p.getenv)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	roots, err := os.MkdirTemp(dir.Path, "roots")
	if err != nil {
		return err
	}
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
	all   []redact.Secret
	known redact.Redactor
	names map[string]bool
	// given are the secrets that each node's host gets.
	given map[string][]redact.Secret
}

// add hides more secrets. The names of nodes, steps and secrets stay as they are: programs and plans go by them.
func (h *hidden) add(secrets []redact.Secret, nodes []nodemap.Node) {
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

// addVault is add for the secrets of these nodes.
func (h *hidden) addVault(secrets *vault.Vault, nodes []nodemap.Node) {
	if h == nil {
		return
	}
	h.add(secrets.Secrets(), nodes)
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

// redactorFor is for words of a node's host that go back there. A mark in them would confirm the host's guess, so it hides only
// what the host has anyway.
func (h *hidden) redactorFor(node string) redact.Redactor {
	if h == nil {
		return redact.Redactor{}
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	return redact.NewRedactor(h.given[node]...)
}

// record returns a copy without secrets.
func (h *hidden) record(r report.Record) report.Record {
	clean := redact.In(h.redactor(), r, h.public())
	if r.Result != nil && len(r.Result.Commands) > 0 {
		clean.Result.Commands = redact.In(h.redactorFor(r.Result.Node), r.Result.Commands, h.public())
	}
	return clean
}

// planned returns a copy without secrets for a plan file. The host sees whether an apply accepts its list of secrets.
func (h *hidden) planned(p report.Planned) report.Planned {
	clean := planfile.Redact(h.redactor(), p, h.public())
	if len(p.Secrets) > 0 {
		clean.Secrets = redact.In(h.redactorFor(p.Node), p.Secrets, h.public())
	}
	return clean
}

func (h *hidden) redactor() redact.Redactor {
	if h == nil {
		return redact.Redactor{}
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
