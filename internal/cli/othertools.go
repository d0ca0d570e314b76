package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/othertools"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
)

// errNeedsVerb ends a command line without a verb at another tool's map. Somebody who tries us must not deploy by accident.
var errNeedsVerb = usageError{errors.New("the command is missing; to deploy another tool's map, write deploy-ssh apply with these arguments")}

// operator is who logs in where another tool takes the operator's own name.
func operator(env settings.Environment) othertools.Login {
	if env.User != "" {
		return othertools.Login{User: env.User, Origin: settings.KeyUser}
	}
	return othertools.Login{User: local.User()}
}

// hasFlake reports whether the working directory belongs to a flake.
func hasFlake(p Process) bool {
	dir, _ := filepath.Abs(p.path("."))
	_, err := os.Stat(filepath.Join(flakeRoot(real(dir)), "flake.nix"))
	return err == nil
}

// hasFile reports whether the working directory has a file.
func hasFile(p Process, name string) bool {
	_, err := os.Stat(p.path(name))
	return err == nil
}

// colmenaConfig is colmena's variable for an ssh configuration.
const colmenaConfig = "SSH_CONFIG_FILE"

// honour applies what another tool's map says about the whole run.
func (f *mapFlags) honour(m *loaded, of nodemap.Map) {
	if of.Builders != "" && !f.untrusted {
		m.options = slices.Insert(m.options, 0, [2]string{"builders", of.Builders}) // the operator's own come later, and so win
	}
	for i, n := range m.nodes {
		if n.Theirs == nil || !n.Theirs.LocalOnly || !n.Local {
			continue
		}
		if why := local.This().Differs(n); why != "" {
			m.nodes[i].Unhonoured = append(m.nodes[i].Unhonoured, nodemap.Unhonoured{
				Reason: "deployment.targetHost is null, and this machine is not the node: " + why + "; run deploy-ssh there, or use --target-host",
			})
		}
	}
}
