package ssh

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// heldAfter is how long a login goes on after a banner before we take it for one that waits for a person.
	heldAfter = 2 * time.Second
	// mostBanner bounds what is shown of one login, in bytes.
	mostBanner = 2000
	// mostBannerLines does so in lines.
	mostBannerLines = 30
)

// banner collects what ssh prints during a login, such as the link that Tailscale's check mode wants a person to follow.
type banner struct {
	mu   sync.Mutex
	text []byte // not taken yet
	room int    // for more of it, in bytes
	// since is when the first line that is no noise came, last when the latest one did.
	since, last time.Time
	lines       int // taken so far
}

func (b *banner) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for line := range strings.Lines(string(p)) {
		if b.room == 0 || len(b.text) == 0 && noise(line) {
			continue
		}
		if len(line) >= b.room {
			line, b.room = line[:b.room]+"…", 0
		} else {
			b.room -= len(line)
		}
		b.text, b.last = append(b.text, line...), time.Now()
		if b.since.IsZero() {
			b.since = b.last
		}
	}
	return len(p), nil
}

// take returns the new lines, once the banner is that old. A line can come in pieces, so the text must have rested.
func (b *banner) take(age time.Duration) (lines []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.since) < age || time.Since(b.last) < 100*time.Millisecond {
		return nil
	}
	for line := range strings.Lines(string(b.text)) {
		if !noise(line) && b.lines < mostBannerLines {
			lines, b.lines = append(lines, strings.TrimSpace(line)), b.lines+1
		}
	}
	b.text = nil
	return lines
}

// show passes on the banner of a login that waits. That of a jump host comes only once, because each try to reach a
// node that is down brings it again.
func (d dialer) show(lines []string) {
	if len(lines) == 0 {
		return
	}
	text := "the login is waiting; the host or a proxy says:"
	for _, line := range lines {
		text += "\n  " + strconv.Quote(line)
	}
	if last := d.shownBanner.Swap(&text); d.Settings.Waiting != nil && (last == nil || *last != text || d.witness().sawKey()) {
		d.Settings.Waiting(text)
	}
}

// errHeld ends a login so that a patient one takes its place.
var errHeld = errors.New("the login is waiting for the host")

// patience are the arguments with which ssh waits so long for an answer in a login; nil if it does anyway. It gives up
// after ServerAliveInterval times ServerAliveCountMax (ssh_packet_set_timeout in ssh.c). Not every login gets them,
// because the connection then takes as long to notice that it is dead.
func (e Effective) patience(limit time.Duration) []string {
	interval, _ := strconv.Atoi(e.Get("serveraliveinterval")) // 0 turns the limit off
	count, _ := strconv.Atoi(e.Get("serveralivecountmax"))
	if interval <= 0 || count <= 0 || float64(interval*count) >= limit.Seconds() {
		return nil
	}
	return []string{"-o", fmt.Sprint("ServerAliveCountMax=", int(limit.Seconds())/interval+1)}
}
