package child

import (
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

//go:embed watchdog.sh
var watchdogScript string

// watchdogLimit is how long a watchdog may leave its pipe full before another one replaces it.
const watchdogLimit = 5 * time.Second

// watchdog is a shell that sends SIGTERM to the process groups of our running children when this process ends, as by
// SIGKILL. It learns of that from a pipe that only we write to. Not Linux's PR_SET_PDEATHSIG, because macOS lacks it, and
// it doesn't reach a child's own children.
//
// If no shell starts, children run without one: it only tidies up.
type watchdog struct {
	mu     sync.Mutex
	groups map[int]bool
	shell  *exec.Cmd // nil while there is none
	pipe   *os.File
}

// orphans watches all children of this process.
var orphans = &watchdog{groups: map[int]bool{}}

// prepare starts the shell ahead of a child, which would be unwatched meanwhile.
func (w *watchdog) prepare() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.shell == nil {
		w.start()
	}
}

func (w *watchdog) watch(group int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.groups[group] = true
	if !w.tell('+', group) {
		w.start()
	}
}

// forget must follow a child's end at once, because its id is then free for the processes of others.
func (w *watchdog) forget(group int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.groups, group)
	if !w.tell('-', group) {
		w.start()
	}
}

// tell reports whether the shell has got a change. One that has missed it is killed, so that it never acts on a wrong list.
func (w *watchdog) tell(change rune, group int) bool {
	if w.shell == nil {
		return false
	}
	_ = w.pipe.SetWriteDeadline(time.Now().Add(watchdogLimit))
	if _, err := fmt.Fprintf(w.pipe, "%c %d\n", change, group); err == nil {
		return true
	}
	_, _, _ = w.shell.Process.Kill(), w.shell.Wait(), w.pipe.Close()
	w.shell = nil
	return false
}

// start starts a shell, and tells it of all groups.
func (w *watchdog) start() {
	theirs, ours, err := os.Pipe()
	if err != nil {
		return
	}
	// #nosec G204 -- our own script
	shell := exec.Command("/bin/sh", "-c", watchdogScript, "watchdog")
	shell.Stdin, shell.Dir, shell.Env = theirs, "/", []string{}
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // a signal to our group must not end it
	seal(shell)
	err = shell.Start()
	_ = theirs.Close()
	if err != nil {
		_ = ours.Close()
		return
	}
	w.shell, w.pipe = shell, ours
	for group := range w.groups {
		w.tell('+', group)
	}
}
