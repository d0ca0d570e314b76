package closure

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// heldStore answers each question with an empty closure, once release is closed.
type heldStore struct {
	asked   atomic.Int64
	release chan struct{}
}

func (s *heldStore) Run(_ context.Context, c child.Command) (child.Result, error) {
	s.asked.Add(1)
	<-s.release
	_, err := io.WriteString(c.Stdout, "{}")
	return child.Result{}, err
}

func TestManyCopiesStartFewNixProcesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const copies = 100
		e, store := New(Compression{}), &heldStore{release: make(chan struct{})}
		e.Runner = store
		for range copies {
			go func() {
				if _, err := e.query(t.Context(), nartest.Small); err != nil {
					t.Error(err)
				}
			}()
		}
		synctest.Wait()
		atOnce := store.asked.Load()
		close(store.release)
		synctest.Wait()
		if atOnce != queriesAtOnce || store.asked.Load() != copies {
			t.Errorf("Nix ran %d times at once, and %d times in all", atOnce, store.asked.Load())
		}
	})
}
