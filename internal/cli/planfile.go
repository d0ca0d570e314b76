package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/question"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// createFile makes sure, before deploy-ssh contacts a host, that it can write the plan.
func (f *planFlags) createFile(p Process, ref string) (*newFile, error) {
	if f.out == "" {
		return nil, nil
	}
	if redact.InURL(ref) {
		return nil, usageError{fmt.Errorf("--out %s: the flake reference contains a password or token, which a plan file must not contain; give it to Nix with access-tokens or a netrc file", f.out)}
	}
	file, err := createFile(p.path(f.out))
	if err != nil {
		return nil, usageError{fmt.Errorf("--out %s: %w", f.out, err)}
	}
	return file, nil
}

func writePlan(file *newFile, plan planfile.Plan) error {
	text, err := planfile.Encode(plan)
	if err != nil {
		return err
	}
	return file.write(text)
}

// sealer makes the seals of plan files. Its key never leaves this machine.
func sealer(p Process) (planfile.Sealer, error) {
	bad := func(err error) (planfile.Sealer, error) {
		return planfile.Sealer{}, fmt.Errorf("the key for the secrets in plan files: %w", err)
	}
	dir, err := reportDir(p, "")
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
	key := make([]byte, planfile.KeySize)
	_, _ = rand.Read(key) // never fails, see crypto/rand
	_, err = file.Write(key)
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
func looseFiles(ctx context.Context, p Process, n nodemap.Node) map[string]string {
	all := map[string]string{}
	for _, step := range slices.Concat(n.Before, n.DuringReboot, n.After) {
		if step.Put != nil && step.Put.File != "" && !fixedInStore(step.Put.File) {
			all[fmt.Sprintf("steps.%q.put.file", step.Name)], _ = question.Digest(ctx, p.local(), *step.Put, nil, "")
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

// brokenSeals says, by node, why the plan doesn't hold for its secrets or files.
func brokenSeals(ctx context.Context, p Process, name string, plan planfile.Plan, secrets *vault.Vault, steps bool) (map[string]string, error) {
	var now planfile.Sealer
	if plan.SealedBy != "" {
		var err error
		if now, err = sealer(p); err != nil {
			return nil, err
		}
		if now.Name() != plan.SealedBy {
			say(p.Stderr, "note: the plan %s was made with another state folder, so nobody can tell whether its secrets or files have changed since", name)
		}
	}
	broken := map[string]string{}
	for _, n := range plan.Nodes {
		if !steps {
			n.Before, n.DuringReboot, n.After = nil, nil, nil
		}
		if why := n.Broken(now.Seals(n.Node, secrets.Get, looseFiles(ctx, p, n.Node)), now.Name() == plan.SealedBy); why != "" {
			broken[n.Name] = why
		}
	}
	return broken, nil
}

// configSum is the checksum of the operator's ssh client configuration; empty for none.
func configSum(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("reading the ssh client configuration: %w", err)
	}
	digest := sha256.Sum256(text)
	return hex.EncodeToString(digest[:]), nil
}

// readPlan reads a plan file. The plan decides what runs as root on the hosts, so readPlan
// refuses a file that somebody else could have written.
func readPlan(p Process, name string, now time.Time) (planfile.Plan, error) {
	bad := func(err error) (planfile.Plan, error) {
		return planfile.Plan{}, fmt.Errorf("reading the plan %s: %w", name, err)
	}
	// Don't wait for a writer if it is a pipe.
	file, err := os.OpenFile(p.path(name), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return bad(errors.Unwrap(err))
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return bad(err)
	}
	switch owner, known := info.Sys().(*syscall.Stat_t); {
	case !info.Mode().IsRegular():
		return bad(errors.New("it is not a regular file"))
	case info.Mode().Perm()&0o022 != 0:
		return bad(fmt.Errorf("users other than its owner can write it (mode %04o); plan again, or check its content and run chmod 600", info.Mode().Perm()))
	case known && int(owner.Uid) != os.Geteuid() && owner.Uid != 0:
		return bad(fmt.Errorf("it belongs to another user (uid %d)", owner.Uid))
	}
	if err := input.Plan.Check(info.Size()); err != nil {
		return bad(err)
	}
	text, err := input.Plan.Read(file)
	if err != nil {
		return bad(err)
	}
	plan, err := planfile.Decode(input.Decode(text), now)
	if err != nil {
		return bad(err)
	}
	return plan, nil
}

// checkSystems refuses a plan whose systems are no longer in this machine's store.
func checkSystems(ctx context.Context, p Process, name string, plan planfile.Plan) error {
	var paths []string
	for _, n := range plan.Nodes {
		if !n.Toplevel.IsZero() && !n.Planned.Unbuildable() && n.Planned.Verdict != verdict.Skipped && n.Planned.BuildHost == "" {
			paths = append(paths, n.Toplevel.String())
		}
	}
	if len(paths) == 0 {
		return nil
	}
	invalid, err := closure.Invalid(ctx, p.local(), paths)
	if err != nil || len(invalid) == 0 {
		return err
	}
	var lines []string
	for _, n := range plan.Nodes {
		if slices.Contains(invalid, n.Toplevel.String()) {
			lines = append(lines, "  node "+n.Name+": "+n.Toplevel.String())
		}
	}
	return fmt.Errorf("applying the plan %s: these systems are no longer in this machine's store; plan again:\n%s", name, strings.Join(lines, "\n"))
}
