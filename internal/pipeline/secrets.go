package pipeline

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/session/elevate"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// readSecrets reads those that the run needs, before a host is contacted: nobody should find out half-way that a key is
// missing. A rollback needs those of steps, and those that hosts may lose by a reboot. The others must not keep a host from
// going back, so it only hides those that are at hand, and reads them if a host turns out to lack one.
func (p *Pipeline) readSecrets(ctx context.Context) (err error) {
	nodes := slices.Clone(p.Nodes)
	for i := range nodes {
		n := &nodes[i]
		reboots := p.credentials().secrets == required && job.RebootMode(p.Job.Goal, p.Overrides, *n) != nodemap.RebootNever
		onlyEntry := p.Verb.Has(deploys|previewsDeploy) && p.Job.Goal == job.GoalBoot && !reboots
		needsNone := p.SkipsSecrets() || p.Verb.Has(rollsBack) && !reboots
		if needsNone || onlyEntry && !n.HasLastingSecrets() {
			n.Secrets = nil
		}
		if !needsNone {
			p.Nodes[i].Unhonoured = refuseBadKeys(n.Unhonoured)
		}
		if p.Job.NoSteps || p.Verb.Has(onlySecrets) || onlyEntry {
			n.Before, n.DuringReboot, n.After = nil, nil, nil
		} else if !reboots {
			n.DuringReboot = nil // only a reboot needs a disk's passphrase
		}
	}
	p.vault, err = p.openVault(ctx, nodes)
	if err != nil {
		if p.credentials().secrets == required || ctx.Err() != nil {
			return err
		}
		defer p.warnOfUnreadSecrets(err) // once the redactor knows the other secrets
	}
	p.Redactor.addVault(p.vault, nodes)
	if p.Verb.Has(rollsBack) && !p.SkipsSecrets() {
		p.atHand = vault.AtHand(ctx, p.Local(), p.Nodes)
		p.Redactor.addVault(p.atHand, p.Nodes)
		p.vault = p.vault.WithRest(func() *vault.Vault { return p.readForRefill(ctx) })
	}
	return nil
}

// SkipsSecrets reports whether the run leaves the hosts' secrets as they are.
func (p *Pipeline) SkipsSecrets() bool { return p.Job.NoSecrets || p.Source.Untrusted || p.outsideMap }

// canDeclareSecrets reports whether the nodes come from a map, and not from the environment or a flake's bare configurations.
func (p *Pipeline) canDeclareSecrets() bool {
	isBare := p.Map.Implied && !p.Map.OnlyDefaults || strings.HasSuffix(p.Map.Ref, "#"+nodemap.Configurations)
	return p.Source.Ref != "" && !isBare
}

// readForRefill reads as many of the nodes' own secrets as it can.
func (p *Pipeline) readForRefill(ctx context.Context) *vault.Vault {
	nodes := slices.Clone(p.Nodes)
	for i := range nodes {
		nodes[i].Before, nodes[i].DuringReboot, nodes[i].After = nil, nil, nil
	}
	secrets, err := p.openVault(ctx, nodes)
	p.Redactor.addVault(secrets, nodes)
	if err != nil && ctx.Err() == nil {
		p.warnOfUnreadSecrets(err)
	}
	return secrets
}

// openVault reads the secrets of the nodes. With an error, the vault has those that could be read.
func (p *Pipeline) openVault(ctx context.Context, nodes []nodemap.Node) (*vault.Vault, error) {
	if err := p.buildSources(ctx, nodes, nodemap.Node.SourceNeeds); err != nil {
		return nil, err
	}
	defer p.Pause()()
	secrets, err := vault.Open(ctx, p.Local(), nodes, p.keyTexts)
	if unread, ok := errors.AsType[*vault.Error](err); ok {
		secrets = unread.Others
	}
	return secrets, err
}

func (p *Pipeline) warnOfUnreadSecrets(err error) {
	text := err.Error()
	if unread, ok := errors.AsType[*vault.Error](err); ok {
		text = unread.List()
	}
	p.Say("warning: %s", p.Redactor.Text(text))
}

func (p *Pipeline) keyTexts(ctx context.Context, keys []nodemap.KeyText) (map[nodemap.KeyText]redact.Secret, error) {
	return p.Flake.KeyTexts(ctx, keys)
}

// refuseBadKeys has a key that we can't place refuse its node in any run about secrets, which would otherwise leave it out.
func refuseBadKeys(all []nodemap.Unhonoured) []nodemap.Unhonoured {
	all = slices.Clone(all)
	for i, u := range all {
		all[i].OnlyDeploy = u.OnlyDeploy && u.Unless != nodemap.NoSecrets
	}
	return all
}

func elevates(n nodemap.Node) bool { return len(n.Elevate) > 0 }

// unmistakable is how long a password must be to be hidden in all output. Package elevate hides each one in the words of
// the programs that get it. Elsewhere a mark in the place of "admin" or "nixos" would give the password away.
const unmistakable = 12

// readPasswords reads the passwords of the nodes, and adds to their identities how they become root.
func (p *Pipeline) readPasswords(ctx context.Context, nodes []nodemap.Node) error {
	source := p.passwords
	if source.Ask == nil && source.File == "" {
		source.Command = p.env.PasswordCommand
	}
	var logins []vault.Login
	for _, n := range nodes {
		if id := p.Identities[n.Name]; id != nil && elevates(n) && id.Effective.Get("user") != nodemap.Root {
			logins = append(logins, vault.Login{Node: n.Name, User: id.Effective.Get("user"), Elevate: n.Elevate})
		}
	}
	if err := p.buildSources(ctx, nodes, nodemap.Node.PasswordNeeds); err != nil {
		return err
	}
	defer p.Pause()()
	passwords, err := vault.Passwords(ctx, p.Local(), logins, source)
	if err != nil {
		return err
	}
	var all []redact.Secret
	for _, l := range logins {
		id := p.Identities[l.Node]
		elevator := elevate.New(l.Elevate, l.User, passwords[l.Node])
		elevator.ForwardsAgent = id.Effective.ForwardsAgent()
		id.Settings.Remote.Elevator = elevator
		for _, password := range passwords[l.Node] {
			if len(password.Text.Reveal()) >= unmistakable {
				all = append(all, password.Text)
			}
		}
	}
	p.Redactor.Add(all, nodes)
	return nil
}

// buildSources builds what the sources of secrets refer to, such as "${pkgs.sops}/bin/sops". The secrets are read before
// the systems are evaluated and built.
func (p *Pipeline) buildSources(ctx context.Context, nodes []nodemap.Node, needsOf func(nodemap.Node) []nodemap.Need) error {
	var paths []string
	for _, n := range nodes {
		for _, need := range needsOf(n) {
			paths = append(paths, need.Path.String())
		}
	}
	_ = command.Verify(ctx, p.Local(), paths...) // one run of Nix answers for all of them below
	var lacking []nodemap.Node
	for _, n := range nodes {
		needs := slices.DeleteFunc(needsOf(n), func(need nodemap.Need) bool {
			_, err := os.Stat(need.Path.String())
			return err == nil && command.Verify(ctx, p.Local(), need.Path.String()) == nil
		})
		if len(needs) > 0 {
			lacking = append(lacking, nodemap.Node{Name: n.Name, Needs: needs})
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	p.Say("building the programs that read the secrets of %s", report.Some(names(lacking)))
	dir, err := ssh.NewRunDir(p.Getenv)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	roots, err := os.MkdirTemp(dir.Path, "roots")
	if err != nil {
		return err
	}
	failed, err := flake.Builder{Runner: p.Local(), Roots: roots}.Build(ctx, lacking)
	if err != nil {
		return err
	}
	var all []error
	for _, name := range slices.Sorted(maps.Keys(failed)) {
		all = append(all, fmt.Errorf("building the programs that read the secrets of %s: %w", name, failed[name]))
	}
	return errors.Join(all...)
}
