package remote

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/standin"
)

//go:embed attended.sh
var attendedFunction string

// attendedScript defines the function attended for a script.
func attendedScript(patience time.Duration) string {
	return fmt.Sprintf("patience=%.0f\n%s", math.Ceil(patience.Seconds()), standin.Timeout+shell.WithoutComments(attendedFunction))
}

// attendance is the standard input of an attended script: its text, then its input, and then one
// line each interval, until it is closed or this process ends.
type attendance struct {
	*io.PipeReader
	begun, stop func()
	writing     sync.WaitGroup
}

// attend sends the input, which may be nil, once begun was called: a shell may read ahead of the text
// that it runs, so what follows too early would be lost.
func attend(text string, input io.Reader, interval time.Duration) *attendance {
	r, w := io.Pipe()
	begun := make(chan struct{})
	ctx, stop := context.WithCancel(context.Background())
	a := &attendance{PipeReader: r, begun: sync.OnceFunc(func() { close(begun) }), stop: stop}
	a.writing.Go(func() {
		_, err := io.WriteString(w, text)
		if input != nil && err == nil {
			select {
			case <-begun:
				err = pass(ctx, w, input)
			case <-ctx.Done():
				return
			}
			if err != nil {
				_ = w.Close() // the script sees that its input is too short
				return
			}
		}
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for err == nil {
			select {
			case <-tick.C:
				_, err = io.WriteString(w, ".\n")
			case <-ctx.Done():
				return
			}
		}
	})
	return a
}

// pass copies the input. It closes a pipe when ctx ends, because nothing else ends a read that waits.
func pass(ctx context.Context, w io.Writer, input io.Reader) error {
	if pipe, ok := input.(*io.PipeReader); ok {
		defer context.AfterFunc(ctx, func() { _ = pipe.Close() })()
	}
	_, err := io.Copy(w, input)
	return err
}

// Close ends it, also while a write waits for a reader.
func (a *attendance) Close() error {
	_ = a.PipeReader.Close()
	a.stop()
	a.writing.Wait()
	return nil
}
