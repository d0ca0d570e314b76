package cli

import (
	"cmp"
	"context"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/live"
)

// display is where somebody watches a run: a terminal with a live view, the log of a CI service or, as the zero
// value, plain lines.
type display struct {
	screen *live.Screen
	ci     *screen.CI
	// stdout and stderr are the streams as the process got them.
	stdout, stderr io.Writer
	interrupted    func() bool
	now            func() time.Time
	home           string
}

// shownScreen is the screen that [Abandon] clears.
var shownScreen atomic.Pointer[live.Screen]

// withDisplay chooses the display, and leads the streams through it.
func (p Process) withDisplay(ctx context.Context) Process {
	d := display{
		ci: screen.NewCI(p.getenv, p.Stderr), stdout: p.Stdout, stderr: p.Stderr,
		interrupted: func() bool { return ctx.Err() != nil }, now: time.Now, home: p.getenv("HOME"),
	}
	p.Stdout, p.Stderr = screen.Guard(p.getenv, p.Stdout), screen.Guard(p.getenv, p.Stderr)
	// Some CI services give a job a terminal, and keep every frame.
	if file, ok := p.Stderr.(*os.File); ok && d.ci == nil && p.getenv("CI") == "" && cmp.Or(p.getenv("TERM"), "dumb") != "dumb" {
		if d.screen = live.New(file); d.screen != nil {
			p.Stderr = d.screen
		}
	}
	p.display = d
	return p
}

// direct returns the process with its own streams, for an editor and for output that is a program.
func (p Process) direct() Process {
	if p.display.stdout != nil {
		p.Stdout, p.Stderr = p.display.stdout, p.display.stderr
	}
	return p
}

// begin lets a run's text use the display.
func (d display) begin(text *screen.Text) {
	text.CI, text.Home = d.ci, d.home
	text.OneLog = d.ci == nil && sameFile(text.Out, text.Err) // a CI service folds the earlier lines away
	if d.screen == nil || text.NoProgress {
		return
	}
	board := &screen.Board{Width: d.screen.Width, Colours: text.ErrColours}
	text.Board = board
	shownScreen.Store(d.screen)
	d.screen.Show(func(most int) []string { return board.Lines(d.now(), most, d.interrupted()) })
}

// sameFile reports whether two streams lead to one file or pipe, as after 2>&1.
func sameFile(a, b io.Writer) bool {
	stat := func(w io.Writer) os.FileInfo {
		file, _ := w.(*os.File)
		info, _ := file.Stat() // nil for anything but an open file, and os.SameFile is false for nil
		return info
	}
	return os.SameFile(stat(a), stat(b))
}

// pause leaves the terminal to whoever asks for a password: we, or an agent that a command of the operator calls.
func (d display) pause() (resume func()) {
	if d.screen == nil {
		return func() {}
	}
	view := d.screen.Hide()
	return func() { d.screen.Show(view) }
}

// end removes the view and ends the open group. Call it before anything goes to standard output.
func (d display) end() {
	d.pause()
	d.ci.Unfold(time.Now())
}

// abandonScreen removes the view, unless the terminal takes no output. The program's exit ends the attempt.
func abandonScreen() {
	cleared := make(chan struct{})
	go func() {
		display{screen: shownScreen.Load()}.end()
		close(cleared)
	}()
	select {
	case <-cleared:
	case <-time.After(time.Second):
	}
}
