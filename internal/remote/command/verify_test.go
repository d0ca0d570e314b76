package command

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// store answers each question alike, and counts them.
type store struct {
	invalid string
	err     error
	asked   int
}

func (s *store) Run(context.Context, child.Command) (child.Result, error) {
	s.asked++
	return child.Result{Stdout: []byte(s.invalid)}, s.err
}

func TestMemoryOfVerifiedPaths(t *testing.T) {
	path, broken := filepath.Join(t.TempDir(), "tool"), errors.New("no daemon")
	m := newMemory()
	try := func(when string, s store, asked int, want error) {
		t.Helper()
		err := m.verify(t.Context(), &s, []string{path})
		if s.asked != asked || (err == nil) != (want == nil) || err != nil && err.Error() != want.Error() {
			t.Errorf("%s: asked %d times with %v, want %d times with %v", when, s.asked, err, asked, want)
		}
	}
	try("missing", store{}, 0, nil)
	if err := errors.Join(os.Mkdir(path, 0o700), os.Chtimes(path, time.Time{}, time.Unix(1, 0))); err != nil {
		t.Fatal(err)
	}
	try("no answer", store{err: broken}, 1, broken)
	try("invalid", store{invalid: path}, 1, &UnverifiedError{path})
	try("valid", store{}, 1, nil)
	try("again", store{invalid: path}, 0, nil)
	if err := errors.Join(os.Remove(path), os.Mkdir(path, 0o700)); err != nil {
		t.Fatal(err)
	}
	try("collected and downloaded", store{invalid: path}, 1, &UnverifiedError{path})
}

// A question that hangs holds up only those who need an answer, and only within their own limits.
func TestHungStore(t *testing.T) {
	known, fresh, m := t.TempDir(), t.TempDir(), newMemory()
	if err := m.verify(t.Context(), &store{}, []string{known}); err != nil {
		t.Fatal(err)
	}
	m.turn <- struct{}{}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := m.verify(ctx, &store{}, []string{known}); err != nil {
		t.Errorf("a known path: %v", err)
	}
	if err := m.verify(ctx, &store{}, []string{fresh}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a new path: %v", err)
	}
}

func TestStorePaths(t *testing.T) {
	const a, b = "/nix/store/00000000000000000000000000000000-a-1.2", "/nix/store/11111111111111111111111111111111-b"
	got := StorePaths(nodemap.Place{Programs: []string{b}}, []string{"PATH=" + a + "/bin:" + b, "see " + a + ".", "/nix/store/short-c"})
	if want := []string{a, b}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
