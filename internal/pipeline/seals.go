package pipeline

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/question"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// checkSeals finds out, by node, whether the plan file still holds for its secrets and files.
func (p *Pipeline) checkSeals(ctx context.Context) (err error) {
	plan := p.Source.Plan
	var now planfile.Sealer
	if plan.SealedBy != "" {
		if now, err = sealer(p.Deployer); err != nil {
			return err
		}
		if now.Name() != plan.SealedBy {
			p.Say("note: the plan %s was made with another plan.key than the one in this state folder, so deploy-ssh can't tell whether its secrets or files have changed since", plan.Name)
		}
	}
	p.outdated = map[string]string{}
	for _, n := range plan.Nodes {
		if p.Job.NoSteps {
			n.Before, n.DuringReboot, n.After = nil, nil, nil
		}
		if why := n.Broken(now.Seals(n.Node, p.vault.Get, looseFiles(ctx, p.Deployer, n.Node)), now.Name() == plan.SealedBy); why != "" {
			p.outdated[n.Name] = why
		}
	}
	return nil
}

// sealer makes the seals of plan files. Its key never leaves this machine.
func sealer(d Deployer) (planfile.Sealer, error) {
	bad := func(err error) (planfile.Sealer, error) {
		return planfile.Sealer{}, fmt.Errorf("the key for the secrets in plan files: %w", err)
	}
	dir, err := ReportDir(d, "")
	if err != nil {
		return bad(errors.New("neither XDG_STATE_HOME nor HOME is an absolute path"))
	}
	path := filepath.Join(dir, "plan.key")
	key, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		if err := makeKey(path); err != nil {
			return bad(err)
		}
		key, err = os.ReadFile(path) // somebody else may have made it at the same time
	}
	// Earlier releases wrote random bytes, which must be taken as they are.
	if len(key) != planfile.KeySize {
		key = []byte(input.Value(string(input.Decode(key))))
	}
	if err == nil && len(key) != planfile.KeySize {
		err = fmt.Errorf("%s has %d bytes instead of %d; remove it", path, len(key), planfile.KeySize)
	}
	if err != nil {
		return bad(err)
	}
	return planfile.NewSealer(key), nil
}

// makeKey writes a new key, unless there is one.
func makeKey(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Dir(path), ".plan.key.*")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	// The key is text, so that it survives an editor.
	_, err = file.WriteString((rand.Text() + rand.Text())[:planfile.KeySize])
	if err := cmp.Or(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := os.Link(file.Name(), path); !errors.Is(err, os.ErrExist) {
		return err
	}
	return nil
}

// looseFiles returns the digests of the files that a node's steps put and that can change, by place. The step itself
// reports a file that can't be read.
func looseFiles(ctx context.Context, d Deployer, n nodemap.Node) map[string]string {
	all := map[string]string{}
	for _, step := range slices.Concat(n.Before, n.DuringReboot, n.After) {
		if step.Put != nil && step.Put.File != "" && !fixedInStore(step.Put.File) {
			all[fmt.Sprintf("steps.%q.put.file", step.Name)], _ = question.Digest(ctx, d.Local(), *step.Put, nil, "")
		}
	}
	return all
}

// fixedInStore reports whether the store's path fixes a file's content. A link on the way can lead out of the store, and back.
func fixedInStore(path string) bool {
	if !strings.HasPrefix(filepath.Clean(path), "/nix/store/") {
		return false
	}
	for part := path; part != ""; part = part[:strings.LastIndex(part, "/")] {
		if _, err := os.Readlink(part); err == nil {
			return false
		}
	}
	return true
}
