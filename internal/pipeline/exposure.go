package pipeline

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
)

// This file keeps plain-text secrets out of the Nix stores of the machines that evaluate the flake.

// mostExposed is how many files an error names.
const mostExposed = 10

// readOtherNodes completes the map with the unselected nodes of another tool. Their secrets would be sent with the flake,
// and their pinned keys show when it would go to the wrong machine.
func (p *Pipeline) readOtherNodes(ctx context.Context) error {
	added, err := p.Flake.ReadOtherNodes(ctx)
	if err != nil || len(added) == 0 {
		return err
	}
	whole, err := settings.Complete(p.Flake.Map, p.env)
	if err != nil {
		return err
	}
	p.Map.Nodes = flake.WithNodes(p.Map.Nodes, whole.Nodes, added)
	taken := p.Map.Taken()
	for i, n := range p.Nodes {
		p.Nodes[i].Taken = taken.From(n)
	}
	return nil
}

// plainFiles are the files that may have a plain-text secret, key or password of any node, selected or not.
func (p *Pipeline) plainFiles() []vault.PlainFile {
	// The environment may have replaced a key or a password that the map names, but the file is still there.
	written := p.Flake.Map
	defaults := nodemap.Node{Name: "defaults", SSH: written.Defaults, Elevate: written.Elevate}
	files := vault.PlainFilesOf(slices.Concat(p.Map.Nodes, written.Nodes, []nodemap.Node{defaults}))
	files = append(files, vault.OwnKeyFiles(p.Env)...)
	if p.passwords.File != "" {
		files = append(files, vault.PlainFile{Use: "--password-file", Path: p.passwords.File})
	}
	return files
}

// warnOfUntracked names the files that Nix leaves out of the flake, but none that a secret or a login reads.
func (p *Pipeline) warnOfUntracked(ctx context.Context) error {
	if p.Flake == nil {
		return nil
	}
	private := []string{p.SSHConfig}
	for _, file := range p.plainFiles() {
		private = append(private, file.Path, file.Path+".pub", file.Path+"-cert.pub") // ssh reads these beside a key
	}
	p.Flake.WarnOfUntracked(ctx, func(file string) bool { return vault.Reads(p.Local(), p.Map.Nodes, private, file) })
	return nil
}

// screenForSecrets returns a function that refuses a source with one of the [Pipeline.plainFiles].
func (p *Pipeline) screenForSecrets() func(evaluation.Source) error {
	files := p.plainFiles()
	return func(source evaluation.Source) error {
		found, err := vault.FindPlain(p.Local(), files, source.Path)
		if err != nil || len(found) == 0 {
			return err
		}
		text := fmt.Sprintf("%s was not sent for the remote evaluation, because every user of the other machine could read these plain-text secrets:", source)
		for _, file := range found[:min(len(found), mostExposed)] {
			text += fmt.Sprintf("\n  %s (%s)", file.Path, file.Use)
		}
		if more := len(found) - mostExposed; more > 0 {
			text += fmt.Sprintf("\n  and %d more", more)
		}
		return errors.New(text + "\nMove them out of the flake, encrypt them with deploy-ssh secrets edit, or pass --remote-eval=false.")
	}
}

// checkGet refuses a get whose file the next command would copy to the store with the flake.
func (p *Pipeline) checkGet(ctx context.Context, node string, get nodemap.Get) error {
	folder, _ := filepath.Abs(p.Path(filepath.Join(get.To, node)))
	folder = realOnceMade(folder)
	file := filepath.Join(folder, filepath.Base(get.Path))
	if p.Source.Ref == "" || copiesFiles(ctx, p.Deployer, p.Source.Ref, folder, ":(literal)"+file) == "" {
		return nil
	}
	return fmt.Errorf("the next command would copy %s to the Nix store with the flake, where everybody can read it; "+
		"set `to` to a folder outside the flake, or keep the flake in git and have git ignore that folder", file)
}

// realOnceMade resolves the links in an absolute path whose last folders may not exist yet.
func realOnceMade(path string) string {
	if path == filepath.Dir(path) {
		return path
	}
	return real(filepath.Join(realOnceMade(filepath.Dir(path)), filepath.Base(path)))
}

// refuseKeyTexts refuses a hive with a key whose text is an option. A pure evaluation can only take that text from the
// flake or its inputs.
func (p *Pipeline) refuseKeyTexts() error {
	for _, n := range p.Map.Nodes {
		for _, source := range n.Sources() {
			if source.Option != (nodemap.KeyText{}) {
				return fmt.Errorf("the flake was not sent for the remote evaluation, because it contains a plain-text secret: %s of node %s\n"+
					"  use keyCommand or a keyFile outside the flake, or pass --remote-eval=false", source, n.Name)
			}
		}
	}
	return nil
}
