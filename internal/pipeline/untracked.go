package pipeline

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
)

// warnOfUntracked names the files that Nix leaves out of the flake, but none that a secret or a login reads: nobody should
// add those to git.
func (p *Pipeline) warnOfUntracked(ctx context.Context) error {
	if p.Flake == nil {
		return nil
	}
	private := []string{p.SSHConfig}
	for _, file := range p.plainFiles() {
		private = append(private, file.Path, file.Path+".pub", file.Path+"-cert.pub") // ssh reads these beside a key
	}
	for _, n := range p.Map.Nodes {
		for _, source := range n.SecretPlaces() {
			private = append(append(private, source.Age), vault.CommandWords(source)...)
		}
	}
	p.Flake.WarnOfUntracked(ctx, func(file string) bool { return vault.IsAmong(p.Local(), file, private) })
	return nil
}
