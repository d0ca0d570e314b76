package command

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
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

// Open opens a file of the deployer that the map names, unless it is in an unverified path.
func Open(ctx context.Context, l child.Local, name string) (*os.File, error) {
	if !filepath.IsAbs(name) {
		name = filepath.Join(l.Dir, name)
	}
	if err := Verify(ctx, l, name); err != nil {
		return nil, err
	}
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() && name != os.DevNull {
		return nil, fmt.Errorf("%s is not a regular file", name) // it could have no end
	}
	return os.Open(name)
}

// verifyTimeout bounds a question to the store, with the wait for those of other nodes.
const verifyTimeout = time.Minute

// vouched belongs to the machine's one store.
var vouched = newMemory()

// memory has the paths that the store has vouched for, since a start of Nix costs more than most commands do. An answer
// counts while the path is the same file with the same date: Nix dates its files 1970, and a download has today's date.
type memory struct {
	turn  chan struct{} // held while Nix answers, so that nodes with one question ask it once
	files sync.Map      // os.FileInfo by path
}

func newMemory() *memory { return &memory{turn: make(chan struct{}, 1)} }

// unknown returns the paths that exist and have no answer, with their files.
func (m *memory) unknown(paths []string) map[string]os.FileInfo {
	found := map[string]os.FileInfo{}
	for _, path := range paths {
		now, err := os.Lstat(path)
		if err != nil {
			continue
		}
		kept, _ := m.files.Load(path)
		if then, ok := kept.(os.FileInfo); !ok || !os.SameFile(then, now) || !then.ModTime().Equal(now.ModTime()) {
			found[path] = now
		}
	}
	return found
}

func (m *memory) verify(ctx context.Context, runner child.Runner, paths []string) error {
	if len(m.unknown(paths)) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, verifyTimeout, fmt.Errorf("no answer within %v", verifyTimeout))
	defer cancel()
	subject := "asking this machine's store about " + paths[0]
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", subject, context.Cause(ctx))
	}
	found := m.unknown(paths) // another node may have asked meanwhile
	if len(found) == 0 {
		return nil
	}
	// NIX_REMOTE can name another store than the one whose files a command runs.
	args := append([]string{"--store", "auto", "--check-validity", "--print-invalid"}, slices.Sorted(maps.Keys(found))...)
	result, err := runner.Run(ctx, child.Command{Name: "nix-store", Args: args, Subject: subject})
	if err != nil {
		return err
	}
	if invalid := strings.Fields(string(result.Stdout)); len(invalid) > 0 {
		return &UnverifiedError{invalid[0]}
	}
	for path, file := range found {
		m.files.Store(path, file)
	}
	return nil
}
