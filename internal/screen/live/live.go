// Package live keeps a few changing lines at the end of a terminal, below the text that scrolls.
//
// It only writes. It reads no input, asks the terminal nothing and leaves no mode set, so there is nothing to restore
// if the program dies.
package live

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/charmbracelet/x/ansi"
	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

const (
	interval = 100 * time.Millisecond
	// maxPending is how many bytes may wait for a terminal that takes none, as after Ctrl-S. Then writers wait too.
	maxPending = 16 << 20
)

// Screen is a writer to a terminal. Between [Screen.Show] and [Screen.Hide] its text appears above a view. It is safe
// for concurrent use.
type Screen struct {
	file *os.File

	// drawing is held during each write to the terminal. Take it before mu.
	drawing sync.Mutex
	drawn   []string

	mu      sync.Mutex
	view    View // nil while none is shown
	pending []byte
	timer   *time.Timer
}

// View returns the lines to show, at most that many. They may have colours, but no other control characters.
type View func(most int) []string

// New returns the screen of a file; nil unless that is a terminal with this process in its foreground.
func New(file *os.File) *Screen {
	s := &Screen{file: file}
	if s.Width() == 0 {
		return nil
	}
	return s
}

// Fd is the terminal's descriptor.
func (s *Screen) Fd() uintptr { return s.file.Fd() }

// Width is the present width of the terminal; 0 while the process is in the background.
func (s *Screen) Width() int {
	width, _ := s.size()
	return width
}

func (s *Screen) size() (width, height int) {
	fd := int(s.Fd())
	if group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP); err != nil || group != unix.Getpgrp() {
		return 0, 0
	}
	width, height, _ = term.GetSize(fd)
	return width, height
}

// Show draws a view until [Screen.Hide]. A nil view shows nothing.
func (s *Screen) Show(view View) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.view = view; s.timer == nil {
		s.timer = time.AfterFunc(interval, s.draw)
	}
	s.timer.Reset(interval)
}

// Hide removes the view and returns it. All text has reached the terminal by then.
func (s *Screen) Hide() View {
	s.mu.Lock()
	view := s.view
	s.view = nil
	s.mu.Unlock()
	s.draw()
	return view
}

// Write never fails. While a view is shown, it leaves the text to the next frame and does not wait for the terminal.
func (s *Screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	s.pending = append(s.pending, p...)
	now := s.view == nil || len(s.pending) > maxPending
	s.mu.Unlock()
	if now {
		s.draw()
	}
	return len(p), nil
}

// draw writes one frame, and plans the next one if a view is shown.
func (s *Screen) draw() {
	s.drawing.Lock()
	defer s.drawing.Unlock()
	s.mu.Lock()
	view, text := s.view, s.pending
	if view != nil {
		text = text[:bytes.LastIndexByte(text, '\n')+1] // the view would erase half a line
		defer s.timer.Reset(interval)
	}
	s.pending = s.pending[len(text):]
	s.mu.Unlock()
	if view == nil && len(text)+len(s.drawn) == 0 {
		return // a frame that was planned before Hide
	}

	var lines []string
	switch width, height := s.size(); {
	case width == 0:
		s.drawn = nil // the shell has the terminal now
	case view != nil && height > 1:
		// The other half is for what scrolls, and for lines that wrap when the window shrinks.
		for _, line := range view(height / 2) {
			lines = append(lines, ansi.Truncate(line, width-1, "…"))
		}
	}
	if len(text) > 0 || !slices.Equal(lines, s.drawn) {
		_, _ = s.file.WriteString(frame(len(s.drawn) > 0, string(text), lines))
	}
	s.drawn = lines
}

// frame prints text and replaces the view. The cursor rests on an empty line above the view. So no frame has to know
// how many rows the last one takes after a resize, and none can erase text that has scrolled.
func frame(drawn bool, text string, lines []string) string {
	var b strings.Builder
	if drawn && (text != "" || len(lines) == 0) {
		// One line down first: tmux copies a screen that is erased from its top corner into the history.
		b.WriteString("\r" + ansi.EraseLineRight + "\n" + ansi.EraseScreenBelow + ansi.CursorUp(1))
	}
	b.WriteString(text)
	if len(lines) > 0 {
		// The window may be narrower already than the terminal says. A line that wrapped would move the cursor's place.
		b.WriteString(ansi.ResetModeAutoWrap + "\r" + ansi.EraseLineRight)
		for _, line := range lines {
			b.WriteString("\r\n" + ansi.EraseLineRight + line)
		}
		b.WriteString(ansi.EraseScreenBelow + ansi.CursorUp(len(lines)) + "\r" + ansi.SetModeAutoWrap)
	}
	return b.String()
}
