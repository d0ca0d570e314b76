package history

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// Writer is a [report.Handler] that writes the report of a run. It makes the file when the
// first node's turn comes, so a run that fails before, because of the map or the settings,
// leaves no report.
type Writer struct {
	dir     string
	head    Head
	pending []byte   // the records before the first node's turn
	file    *os.File // nil before that turn, and after the end
	logs    logs
	hosts   hostLogs
}

// NewWriter returns the writer of a run's report. It writes nothing yet.
func NewWriter(dir string, head Head) *Writer {
	head.Version = version
	return &Writer{dir: dir, head: head}
}

// Head returns the report's first line, which the caller may change until the first node's turn.
func (w *Writer) Head() *Head { return &w.head }

// Name is the name that the run has in the history.
func (w *Writer) Name() string { return NameAt(w.head.Time) }

// NameAt is the name of the run that this process began at a time.
func NameAt(began time.Time) string {
	return fmt.Sprintf("%s-%d", began.UTC().Format(timeFormat), os.Getpid())
}

// Writable reports whether the report can probably be written: its directory, or the nearest one above it, lets us write.
func (w *Writer) Writable() bool {
	for dir := w.dir; ; dir = filepath.Dir(dir) {
		info, err := os.Stat(dir)
		if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return err == nil && info.IsDir() && unix.Access(dir, unix.W_OK) == nil
		}
	}
}

// maxText is the length in bytes up to which a report keeps a text.
const maxText = 64 << 10

// redactor knows no secrets of a run, but what looks like one in a URL.
var redactor redact.Redactor

// Handle implements [report.Handler]. After an error it must not be called again.
func (w *Writer) Handle(r report.Record) error {
	switch {
	case r.Progress != nil:
		w.logs.add(*r.Progress)
		w.hosts.add(*r.Progress)
		w.hosts.keepBuildLog(*r.Progress)
		if !beginsReboot(r) {
			return nil
		}
	case r.Output != nil:
		return nil
	case r.Phase != nil:
		r.Phase = w.logs.attach(*r.Phase)
	}
	text, err := line(shortened(r))
	if err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	text = []byte(redactor.Text(string(text)))
	if w.file == nil {
		w.pending = append(w.pending, text...)
		if r.Announce == nil && r.Result == nil && (r.Phase == nil || r.Phase.Node == "") {
			return nil
		}
		return w.create()
	}
	if _, err := w.file.Write(text); err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	if r.Summary == nil {
		return nil
	}
	return w.finish()
}

// create makes the file and writes the records so far.
func (w *Writer) create() error {
	if err := os.MkdirAll(w.dir, 0o700); err != nil {
		return fmt.Errorf("making the directory of reports: %w", err)
	}
	if err := prune(w.dir, w.head.kind(), MaxRuns, MaxBytes); err != nil {
		return err
	}
	head, err := line(w.head)
	if err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	name := prefix + w.Name() + suffix + part
	file, err := os.OpenFile(filepath.Join(w.dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	w.file, w.hosts.dir = file, logsOf(file.Name())
	// The lock shows that the run has not ended; the kernel releases it however the program
	// ends. On a file system without locks a running run looks like one that was cut off.
	// Readers take the lock for a moment, hence the tries.
	for range 20 {
		if unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
			break
		}
		time.Sleep(5 * time.Millisecond)
	}
	if _, err := file.Write(bytes.Join([][]byte{head, w.pending}, nil)); err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	w.pending = nil
	return nil
}

// finish gives a complete report its final name.
func (w *Writer) finish() error {
	path := w.file.Name()
	err := w.file.Sync()
	if err == nil {
		err = os.Rename(path, path[:len(path)-len(part)])
	}
	w.Close()
	if err != nil {
		return fmt.Errorf("finishing the report: %w", err)
	}
	return nil
}

// Close closes the file. A report without a summary remains that of a run that was cut off.
func (w *Writer) Close() {
	for _, log := range w.hosts.nodes {
		log.close()
	}
	if w.file != nil {
		_ = w.file.Close()
		w.file = nil
	}
}

// shortened returns a record as it is stored, with bounds on the texts of Nix and of hosts.
func shortened(r report.Record) report.Record {
	if r.Result != nil {
		result := *r.Result
		result.Reason = result.Reason.Edit(short)
		r.Result = &result
	}
	if r.Phase != nil {
		phase := *r.Phase
		phase.Detail = short(phase.Detail)
		r.Phase = &phase
	}
	return r.WithParts()
}

func short(text string) string {
	if len(text) > maxText {
		text = redactor.Text(text) // in half a URL it would not find the password
	}
	if len(text) <= maxText {
		return text
	}
	return text[:maxText] + "…"
}
