package pipeline

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/inputfile"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// prepareLogins makes the identities, or leaves that to the evaluation if nothing needs them earlier. Passwords depend on
// the login users, and nobody should wait for a build to be asked for one. Offline hosts are looked for during the
// evaluation. A plan file has no evaluation left.
func (p *Pipeline) prepareLogins(ctx context.Context) (err error) {
	offersPassword := p.passwords.Ask != nil || p.passwords.File != ""
	loginsCannotWait := p.Source.Plan != nil || p.replicas != nil
	if offersPassword && !loginsCannotWait && !slices.ContainsFunc(p.Nodes, elevates) {
		p.Say(`note: no password is needed, because no selected node sets elevate (such as elevate = "sudo")`)
	}
	if loginsCannotWait || slices.ContainsFunc(p.Nodes, func(n nodemap.Node) bool { return elevates(n) || n.MaySkip }) {
		return p.prepareLoginsNow(ctx)
	}
	p.identifyLater = true
	p.runDir, err = p.newRunDir()
	return err
}

func (p *Pipeline) prepareLoginsNow(ctx context.Context) (err error) {
	if p.runDir, err = p.newRunDir(); err != nil {
		return err
	}
	if p.Identities, err = p.identifyAll(ctx, p.Nodes); err != nil {
		return err
	}
	replicas := p.identifyReplicas(ctx)
	if p.credentials().passwords == unused {
		return nil
	}
	return p.readPasswords(ctx, slices.Concat(p.Nodes, replicas))
}

// newRunDir makes a private directory that lasts as long as the run.
func (p *Pipeline) newRunDir() (*ssh.RunDir, error) {
	dir, err := ssh.NewRunDir(p.Getenv)
	if err == nil {
		p.onClose(func() { _ = dir.Close() })
	}
	return dir, err
}

func (r Request) sshClient(dir *ssh.RunDir) *ssh.Client {
	o := r.Login.SSH
	return &ssh.Client{Local: r.Local(), Dir: dir, ConnectTimeout: o.ConnectTimeout, LoginTimeout: o.LoginTimeout, Keepalive: o.Keepalive, WaitForHost: o.WaitForHost}
}

// parallelChecks is how many nodes' settings ssh checks at once.
const parallelChecks = 8

// identifyAll makes the identity of each node. ssh itself checks the options, the key files and
// the jump hosts, without contacting anybody. The error has the problems of all nodes, in
// their order.
func (p *Pipeline) identifyAll(ctx context.Context, nodes []nodemap.Node) (map[string]*ssh.Identity, error) {
	client := p.sshClient(p.runDir)
	identities := make([]*ssh.Identity, len(nodes))
	failures := make([]error, len(nodes))
	work := pool.New().WithMaxGoroutines(parallelChecks)
	for i, n := range nodes {
		if n.EvalError != "" {
			continue
		}
		s := p.sshSettings(n)
		s.Tool = p.loginTool()
		s.KeyNeed = p.credentials().sshKeys
		s.Waiting = func(text string) { p.Banner(n.Name, text) }
		if p.Trace != nil {
			s.Remote.Trace = func(source, text string) { p.Trace(n.Name, source, text) }
		}
		work.Go(func() { identities[i], failures[i] = identify(ctx, client, n, s) })
	}
	work.Wait()
	var problems []settings.Problem
	var remedy string
	byName := map[string]*ssh.Identity{}
	for i, n := range nodes {
		var refused *ssh.SettingsError
		switch {
		case errors.As(failures[i], &refused):
			remedy = cmp.Or(remedy, p.keyRemedy(n, refused))
			for _, problem := range refused.Problems {
				placed := withOrigin(n, problem)
				// Report a wrong setting of the defaults, or an error in the ssh configuration, only once.
				same := slices.IndexFunc(problems, func(earlier settings.Problem) bool { return earlier.Text == placed.Text })
				if problem.Field == "" && same >= 0 {
					problems[same].Source = ""
				} else if !slices.Contains(problems, placed) {
					problems = append(problems, placed)
				}
			}
		case failures[i] != nil:
			return nil, failures[i]
		case identities[i] != nil:
			byName[n.Name] = identities[i]
		}
	}
	noteSameAddress(nodes, byName)
	if err := settings.Err(problems); err != nil {
		return byName, fmt.Errorf("%w%s", err, remedy)
	}
	return byName, nil
}

// loginTool names the tool whose settings choose the nodes' login user; empty for our own node map.
func (p *Pipeline) loginTool() string {
	switch {
	case p.UnderOpenTofu():
		return "OpenTofu"
	case p.Map.Tool == "" && p.Map.Implied:
		return nodemap.Configurations
	}
	return p.Map.Tool
}

// keyRemedy returns lines to append to an error about the key file that a map names; empty for any other error.
func (p *Pipeline) keyRemedy(n nodemap.Node, err error) string {
	refused, ok := errors.AsType[*ssh.SettingsError](err)
	aboutKey := ok && slices.ContainsFunc(refused.Problems, func(p ssh.Problem) bool { return p.Field == "key" })
	isOverride := strings.HasPrefix(n.Origin("ssh.key"), "DEPLOY_") || strings.HasPrefix(n.Origin("ssh.key"), callerInput)
	if !aboutKey || isOverride {
		return ""
	}
	override := map[string]any{"key": cmp.Or(p.Getenv(settings.KeyKey), "FILE")}
	if strings.Contains(n.Origin("ssh.key"), " defaults") {
		override = map[string]any{"defaults": override}
	} else {
		override = map[string]any{"nodes": map[string]any{n.Name: override}}
	}
	text, _ := json.Marshal(override) // maps of strings always encode
	how := "override the setting:\n  export " + settings.KeyNodes + "=" + shell.Line(string(text))
	if p.Getenv(settings.KeyNodes) != "" { // replacing it could drop addresses and pins
		how = "add this to " + settings.KeyNodes + ":\n  " + string(text)
	}
	return "\nThe map's ssh.key wins over " + settings.KeyKey + " and your agent. Put a usable key in that file, or " + how
}

// identify makes a node's identity. It alone decides whether a node is this machine.
func identify(ctx context.Context, client *ssh.Client, n nodemap.Node, s ssh.Settings) (*ssh.Identity, error) {
	if !n.Local {
		return client.Prepare(ctx, n.Name, s)
	}
	why := local.This().Differs(n)
	if why == "" {
		return client.Here(n.Name, local.User(), local.Open(client.Local.Env), s.Remote)
	}
	id, err := client.Prepare(ctx, n.Name, s)
	if err == nil {
		id.NotHere = "this machine is not the local node " + n.Name + ": " + why
	}
	return id, err
}

// isHere reports whether a node is a local one, and this is its machine.
func isHere(n nodemap.Node) bool { return n.Local && local.This().Differs(n) == "" }

// sshSettings converts a node's settings.
func (p *Pipeline) sshSettings(n nodemap.Node) ssh.Settings {
	o := p.Login.SSH
	if p.Source.Untrusted {
		o.HostKeyCheck = ssh.Strict
	}
	return ssh.Settings{
		Host: n.Host, User: n.SSH.User, DefaultUser: n.Origin("ssh.user") == nodemap.OriginBuiltIn, Key: n.SSH.Key,
		HostKeys: n.SSH.HostKeys(), PinOrigin: origin(n.Origin("ssh.hostKey"), "hostKey"), Taken: n.Taken.Keys,
		Options: n.SSH.Options, SpareKeys: n.Theirs != nil, ClientConfig: p.SSHConfig, Fallbacks: n.FallbackHosts, Check: o.HostKeyCheck, Untrusted: p.Source.Untrusted,
		Remote: remote.Settings{Timeout: o.CommandTimeout, LoginTimeout: o.LoginTimeout, Patience: o.Keepalive},
		OtherPins: func(yield func(ssh.Settings) bool) {
			for _, other := range n.Taken.Pinned {
				if !yield(p.sshSettings(other)) {
					return
				}
			}
		},
	}
}

// withOrigin adds to a problem the layer that has the wrong setting.
func withOrigin(n nodemap.Node, p ssh.Problem) settings.Problem {
	at := n.Origin("ssh." + p.Field)
	if p.Field == "host" {
		at = n.Origin(p.Field)
	}
	switch {
	case p.Field == "" || p.Field == "options" && len(n.SSH.Options) == 0:
		return settings.Problem{Source: "node " + n.Name, Text: p.Text}
	case p.Field == "options" && p.Index >= 0:
		return settings.Problem{Source: origin(at, fmt.Sprintf("options[%d]", p.Index)), Text: p.Text}
	}
	return settings.Problem{Source: origin(at, p.Field), Text: p.Text}
}

// origin names a field of a layer. A layer's name is a place in its source; an environment
// variable has no fields.
func origin(layer, field string) string {
	if strings.Contains(layer, " ") && layer != nodemap.OriginHost && layer != nodemap.OriginNodeName {
		return layer + "." + field
	}
	return layer
}

// noteSameAddress adds a note to nodes that have the address of an earlier node, as when
// somebody copied an entry and forgot to change the host. Only the answer proves that it is
// the same machine; the second node then ends as wrong-host. A ProxyCommand may lead to
// different machines, so nodes with one are left out.
func noteSameAddress(nodes []nodemap.Node, identities map[string]*ssh.Identity) {
	first := map[string]string{}
	for _, n := range nodes {
		id := identities[n.Name]
		// Nodes in different networks can share a private address, and have a fallback or a proxy command each.
		if id == nil || id.Here != nil || len(id.Fallbacks) > 0 || id.Effective.Given("proxycommand") != "" {
			continue
		}
		address, port := strings.ToLower(id.Effective.Get("hostname")), id.Effective.Get("port")
		place := address + " " + port
		for _, hop := range id.Hops {
			place += " " + hop.String()
		}
		if other, taken := first[place]; taken {
			id.SameAddressAs = other
			id.Notes = append(id.Notes, fmt.Sprintf("it has the same address as node %s: %s port %s", other, address, port))
			continue
		}
		first[place] = n.Name
	}
}

// readableConfig returns the path of the operator's ssh client configuration, which is the given one or else that of the
// environment; empty for none. An unreadable file is an error: ssh must not silently connect without it.
func readableConfig(d Deployer, given string) (string, error) {
	path := cmp.Or(given, d.Getenv(settings.KeyConfig))
	if path == "" {
		return "", nil
	}
	if err := rereadable(d.Path(path)); err != nil {
		return "", fmt.Errorf("reading the ssh client configuration (%s or --ssh-config): %w", settings.KeyConfig, err)
	}
	return d.Path(path), nil
}

// rereadable says why a file doesn't give its text to each reader. A pipe gives it only to the first.
func rereadable(path string) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && path != os.DevNull {
		return fmt.Errorf("%s is not a regular file; save the configuration in one, because every connection reads it again", path)
	}
	_, err := inputfile.Read(path, input.SSHFile)
	return err
}
