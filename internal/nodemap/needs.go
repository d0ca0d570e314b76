package nodemap

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Need is a store path that a node needs.
type Need struct {
	Path storepath.Path `json:"path,omitzero"`
	// DrvPath and Output say how to build it. They are empty for a file that the evaluation copied to
	// the store, and for a bare store path.
	DrvPath storepath.Path `json:"drvPath,omitzero"`
	Output  string         `json:"output,omitzero"`
}

// Target is what `nix-store --realise` is asked for.
func (n Need) Target() string {
	if n.DrvPath.IsZero() {
		return n.Path.String()
	}
	return n.DrvPath.String() + "!" + n.Output
}

// SystemNeed is the node's system as a need; zero when there is none.
func (n Node) SystemNeed() Need {
	return Profile{Package: n.Toplevel, DrvPath: n.DrvPath}.Need()
}

// HostNeeds are those of [Node.Needs] that have to be on the host: its commands and files refer to them.
func (n Node) HostNeeds() []Need { return referred(n.Needs, n.texts(false)) }

// DeployerNeeds are those of [Node.Needs] that have to be on the deployer, for commands and for files that it sends.
func (n Node) DeployerNeeds() []Need { return referred(n.Needs, n.texts(true)) }

// SourceNeeds are those of [Node.Needs] that the deployer has to have before it can read the node's secrets.
func (n Node) SourceNeeds() []Need { return referred(n.Needs, []any{n.Sources()}) }

// PasswordNeeds are those of [Node.Needs] that the deployer has to have before it can read the node's passwords.
func (n Node) PasswordNeeds() []Need { return referred(n.Needs, []any{n.Elevate}) }

// referred returns the needs whose paths are in the texts, as Nix itself finds references.
func referred(needs []Need, texts []any) []Need {
	if len(needs) == 0 {
		return nil
	}
	text, _ := json.Marshal(texts) // all of them came as JSON
	return slices.DeleteFunc(slices.Clone(needs), func(need Need) bool {
		return !bytes.Contains(text, []byte(need.Path.String()))
	})
}

// texts are those that the deployer uses, or those that the host does.
func (n Node) texts(deployer bool) []any {
	var all []any
	add := func(onDeployer bool, texts ...any) {
		if onDeployer == deployer {
			all = append(all, texts...)
		}
	}
	for _, step := range slices.Concat(n.Before, n.DuringReboot, n.After) {
		add(step.OnDeployer(), step.Run, step.Undo, step.Stdin.PlainParts(), step.Programs)
		if step.Put != nil {
			add(false, step.Put.Text.PlainParts())
			add(true, step.Put.File)
		}
		for _, check := range []*Check{step.When, step.Check} {
			if check != nil {
				add(check.OnDeployer(), check.Run, check.Args, check.Programs)
			}
		}
	}
	for _, fact := range n.Facts {
		add(fact.OnDeployer(), fact.Run, fact.Programs)
	}
	// Encrypted files and the programs that print secrets never go to a host.
	add(true, n.Sources(), n.Elevate)
	return all
}
