package live

import (
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// TestScreens in package cli looks at a real terminal. Here a full pipe is one that takes nothing.
func TestStalledTerminalStopsNoWriterAndLosesNothing(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if New(w) != nil {
		t.Error("a pipe has a screen")
	}
	s := &Screen{file: w}
	s.Show(func(int) []string { return []string{"only for the foreground"} })
	text := strings.Repeat("a line\n", 50_000)
	giveUp := time.AfterFunc(time.Minute, func() { _ = r.Close() })
	defer giveUp.Stop()
	_, _ = io.WriteString(s, text)
	first := make([]byte, 1)
	_, _ = r.Read(first) // the frame has begun, and can't end
	_, _ = io.WriteString(s, text+"half")

	var hiding sync.WaitGroup
	defer hiding.Wait()
	hiding.Go(func() {
		s.Hide()
		_ = w.Close()
	})
	if rest, err := io.ReadAll(r); err != nil || string(first)+string(rest) != text+text+"half" {
		t.Errorf("got %d bytes: %v", 1+len(rest), err)
	}
}
