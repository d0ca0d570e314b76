package pipeline

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/othertools"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
)

// operator is who logs in where another tool takes the operator's own name.
func operator(env settings.Environment) othertools.Login {
	if env.User != "" {
		return othertools.Login{User: env.User, Origin: settings.KeyUser}
	}
	return othertools.Login{User: local.User()}
}

// HasFlake reports whether the working directory belongs to a flake.
func HasFlake(d Deployer) bool {
	dir, _ := filepath.Abs(d.Path("."))
	return HasFile(d, filepath.Join(flakeRoot(real(dir)), "flake.nix"))
}

// HasFile reports whether the working directory has a file.
func HasFile(d Deployer, name string) bool {
	_, err := os.Stat(d.Path(name))
	return err == nil
}

// ColmenaConfig is colmena's variable for an ssh configuration.
const ColmenaConfig = "SSH_CONFIG_FILE"

// honourOtherTool applies what another tool's map says about the whole run.
func (p *Pipeline) honourOtherTool() {
	if p.Map.Builders != "" && !p.Source.Untrusted {
		p.buildOptions = slices.Concat([][2]string{{"builders", p.Map.Builders}}, p.buildOptions) // the operator's own come later, and so win
	}
	if p.Overrides.BuildHost != nil || p.Overrides.OnTarget() { // the flag replaces a build host that we can't use
		for i, n := range p.Map.Nodes {
			p.Map.Nodes[i].Unhonoured = slices.DeleteFunc(slices.Clone(n.Unhonoured), func(u nodemap.Unhonoured) bool { return u.Unless == nodemap.OwnBuildHost })
		}
	}
	for i, n := range p.Map.Nodes {
		if !n.Selected || n.Theirs == nil || !n.Theirs.LocalOnly || !n.Local {
			continue
		}
		if why := local.This().Differs(n); why != "" {
			p.Map.Nodes[i].Unhonoured = append(slices.Clip(n.Unhonoured), nodemap.Unhonoured{
				Reason: "deployment.targetHost is null, and this machine is not the node: " + why + "; run deploy-ssh there, or use --target-host",
			})
		}
	}
}

// withholdUnreachable leaves out the manual nodes that nobody has named and that ssh can't reach, such as a hive's laptop
// without an address. A deploy skips them too, so they are no failure of a verb that only looks at hosts.
func (p *Pipeline) withholdUnreachable() {
	isSkipped := func(n nodemap.Node) bool { return n.Selected && n.Manual && !n.Named && n.Refusal(false) != "" }
	isLeft := func(n nodemap.Node) bool { return n.Selected && !isSkipped(n) }
	if p.Verb.Has(aboutSettings) || p.Flake == nil || !slices.ContainsFunc(p.Map.Nodes, isLeft) {
		return
	}
	for i, n := range p.Map.Nodes {
		if isSkipped(n) {
			p.Map.Nodes[i].Selected, p.Map.Nodes[i].Withheld = false, true
			p.Flake.Map.Nodes[slices.Index(names(p.Flake.Map.Nodes), n.Name)].Selected = false
		}
	}
}
