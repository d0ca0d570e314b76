package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// buildHostFlags say which machine builds in place of this one.
type buildHostFlags struct {
	name  *string // nil unless the flag is given
	relay bool
}

func (f *buildHostFlags) add(flags *pflag.FlagSet) {
	flags.Var(f, "build-host", "build on `[USER@]HOST`, which may be a node's name, and send the closures from there; '' for no build host")
}

func (f *buildHostFlags) addRelay(flags *pflag.FlagSet) {
	flags.BoolVar(&f.relay, "build-host-relay", false, "pass the closures through this machine, and let no host log in to the build host")
}

func (f *buildHostFlags) Type() string { return "string" }

func (f *buildHostFlags) String() string { return nodemap.Deploy{BuildHost: f.name}.Builder() }

func (f *buildHostFlags) Set(text string) (err error) {
	if f.name = &text; text != "" {
		_, _, err = settings.ParseBuildHost(text)
	}
	return err
}

// checkBuildHost refuses the flags that contradict --build-host.
func (f *applyFlags) checkBuildHost() error {
	switch {
	case f.buildHost.String() == "":
	case f.results.onTarget:
		return usageError{errors.New("--build-host with --build-on-target: choose one, or set deploy.buildHost and deploy.buildOnTarget node by node")}
	case f.results.keepIn != "":
		return usageError{errors.New("--keep-result with --build-host: this machine never gets the systems")}
	case f.copy.via.to != "":
		return usageError{errors.New("--via-cache with --build-host: this machine has nothing to push; let the build host push to a substituter of the hosts")}
	}
	return nil
}

// buildHostOf returns a function that names each node's build host, given the values of the flags.
func buildHostOf(overrides nodemap.Deploy) func(nodemap.Node) string {
	return func(n nodemap.Node) string { return n.BuildHost(overrides) }
}

// buildElsewhere has the build hosts build the systems that of names them for. The caller must call release when
// the fleet is done.
func (f *buildFlags) buildElsewhere(ctx context.Context, p Process, c *connectionFlags, m prepared, run *fleet.Fleet, of func(nodemap.Node) string) (release func(), err error) {
	var hosts []fleet.BuildHost
	for _, n := range m.online() {
		name := of(n)
		if name == "" {
			continue
		}
		i := slices.IndexFunc(hosts, func(h fleet.BuildHost) bool { return h.Node.Name == name })
		if i < 0 {
			way, err := m.buildHost(name)
			if err != nil {
				return nil, fmt.Errorf("the build host of node %s: %w", n.Name, err)
			}
			i, hosts = len(hosts), append(hosts, fleet.BuildHost{Node: way, Relay: f.buildHost.relay})
		}
		hosts[i].For = append(hosts[i].For, n)
	}
	if len(hosts) == 0 {
		return func() {}, nil
	}
	dir, err := ssh.NewRunDir(p.getenv) // a build host can have the name of a node
	if err != nil {
		return nil, err
	}
	client := c.client(p, dir)
	for i, h := range hosts {
		if hosts[i].Identity, err = client.Prepare(ctx, h.Node.Name, c.sshSettings(h.Node, m.clientConfig)); err != nil {
			_ = dir.Close()
			return nil, fmt.Errorf("the ssh settings of the build host %s: %w", h.Node.Name, err)
		}
	}
	end := run.BuildOn(ctx, hosts, closure.Build{Limit: f.buildTimeout, Logs: f.logs})
	release = func() {
		if err := end(); err != nil {
			say(p.Stderr, "%s", err)
		}
		_ = dir.Close()
	}
	if ctx.Err() != nil {
		release()
		return nil, context.Cause(ctx)
	}
	return release, nil
}
