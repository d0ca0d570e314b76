package binarycache

import (
	"io"
	"net/http"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Several copies share compressors, and a host that reads nothing can't take them away from the others.
func TestCopiesSideBySide(t *testing.T) {
	root, paths := nartest.New(t)
	shared := NewCompressors(Compression{Level: 3})
	address := func(s *Cache, path string) string {
		return "http://cache" + s.fileURL("nar/"+storepath.Hash(path)+".nar.zst")
	}
	client := func() (*Cache, *http.Client) {
		s, err := New(paths, Compression{Level: 3}, shared)
		if err != nil {
			t.Fatal(err)
		}
		s.root = root
		client, stop := serve(t, s, filepath.Join(t.TempDir(), "s"))
		t.Cleanup(stop)
		return s, client
	}
	// It takes all the compressors that it can get, and reads nothing of the answers.
	deaf, stalled := client()
	for range sharedCompressors + 1 {
		answer, err := stalled.Get(address(deaf, nartest.Large))
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		time.Sleep(time.Millisecond)
	}
	var copies sync.WaitGroup
	for range 3 {
		s, c := client()
		copies.Go(func() {
			var requests sync.WaitGroup
			for range 4 {
				for _, path := range []string{nartest.Small, nartest.Large} {
					requests.Go(func() {
						answer, err := c.Get(address(s, path))
						if err != nil {
							t.Error(err)
							return
						}
						defer answer.Body.Close()
						if _, err := io.Copy(io.Discard, answer.Body); err != nil {
							t.Error(err)
						}
					})
				}
			}
			requests.Wait()
			if n := s.paths.Load(); n != 2 {
				t.Errorf("%d paths were counted, want 2, each once", n)
			}
			if got, want := s.nars.Load(), int64(paths[0].NarSize+paths[1].NarSize); got != want {
				t.Errorf("%d bytes were counted, want %d", got, want)
			}
		})
	}
	copies.Wait()
}
