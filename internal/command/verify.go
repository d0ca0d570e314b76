package command

import (
	"context"
	"fmt"
	"maps"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/child"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// UnverifiedError names a store path whose files exist although the store doesn't vouch for them; see verified.sh.
type UnverifiedError struct{ Path string }

func (e *UnverifiedError) Error() string {
	return "this machine's store doesn't vouch for the files in " + e.Path + ", which an interrupted download may have left; remove them with nix-store --delete " + e.Path
}

// Verify returns an [*UnverifiedError] if the texts name an unverified path of the deployer's store. Missing paths pass.
func Verify(ctx context.Context, l child.Local, texts ...string) error {
	return vouched.verify(ctx, l, StorePaths(nodemap.Place{}, texts))
}

// verifyTimeout bounds a question to the store.
const verifyTimeout = time.Minute

// vouched belongs to the machine's one store.
var vouched memory

// memory has the paths that the store has vouched for, since a start of Nix costs more than most commands do. An answer
// counts while the path is the same file with the same date: Nix dates its files 1970, and a download has today's date.
type memory struct {
	mu    sync.Mutex // held while Nix answers, so that nodes with one question ask it once
	files map[string]os.FileInfo
}

func (m *memory) verify(ctx context.Context, runner child.Runner, paths []string) error {
	if len(paths) == 0 {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var unknown []string
	found := map[string]os.FileInfo{}
	for _, path := range paths {
		now, err := os.Lstat(path)
		if then := m.files[path]; err != nil || then != nil && os.SameFile(then, now) && then.ModTime().Equal(now.ModTime()) {
			continue
		}
		unknown, found[path] = append(unknown, path), now
	}
	if len(unknown) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, verifyTimeout, fmt.Errorf("no answer within %v", verifyTimeout))
	defer cancel()
	// NIX_REMOTE can name another store than the one whose files a command runs.
	result, err := runner.Run(ctx, child.Command{
		Name: "nix-store", Args: append([]string{"--store", "auto", "--check-validity", "--print-invalid"}, unknown...),
		Subject: "asking this machine's store about " + unknown[0],
	})
	if err != nil {
		return err
	}
	if invalid := strings.Fields(string(result.Stdout)); len(invalid) > 0 {
		return &UnverifiedError{invalid[0]}
	}
	if m.files == nil {
		m.files = map[string]os.FileInfo{}
	}
	maps.Copy(m.files, found)
	return nil
}
