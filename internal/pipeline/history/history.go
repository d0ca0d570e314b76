// Package history keeps reports, the records of earlier runs, in a directory. It reads them
// back, for "deploy-ssh report", and finds the nodes that "--retry-failed" deploys again.
//
// A report is a file of JSON lines: a [Head], then the run's records without progress, except for the start of a reboot. The record
// of a phase has the end of what the host or the step printed. It is written during the run, under a
// name that ends in ".part", and gets its final name once it contains the run's summary.
// So a deployer that is killed leaves what it knew.
package history

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// A directory keeps the newest reports of each [kind], up to these limits.
const (
	MaxRuns  = 50
	MaxBytes = input.ReportBytes
)

const (
	version    = 1
	prefix     = "run-"
	suffix     = ".jsonl"
	part       = ".part"
	timeFormat = "20060102T150405.000Z"
)

// fileName matches the names of reports. The user may choose a directory that holds other
// files, which this package must never remove.
var fileName = regexp.MustCompile(`^run-\d{8}T\d{6}\.\d{3}Z-\d+\.jsonl(\.part)?$`)

// Head is the first line of a report.
type Head struct {
	Version int `json:"report"`
	// Verb is apply, rollback or secrets.
	Verb string `json:"verb"`
	// To is the generation of rollback --to, and Retry is set for --retry-failed.
	To    int  `json:"to,omitempty"`
	Retry bool `json:"retry,omitempty"`
	// Map is a checksum that identifies the node map.
	Map string `json:"map"`
	// Goal is how far the run was to go, and Reboot the value of --reboot; empty where the map decided.
	Goal   string    `json:"goal"`
	Reboot string    `json:"rebootWhen,omitempty"`
	Time   time.Time `json:"time"`
	Origin
}

// Origin says who started a run, and what it deployed. Reports of earlier releases have none of it.
type Origin struct {
	By *host.Deployer `json:"by,omitempty"`
	// Revision is that of the deployed flake, and Subject the first line of its commit message. A rollback has neither.
	Revision *host.Revision `json:"revision,omitempty"`
	Subject  string         `json:"subject,omitempty"`
	// Undoes is the run that rollback --run was to undo.
	Undoes string `json:"undoes,omitempty"`
	// ToCommit is the commit of rollback --to.
	ToCommit string `json:"toCommit,omitempty"`
	// Missed are the nodes that a plain rollback was free to spare, and Surveyed the runs up to the change that it was to undo.
	// Its retry needs both, because that reads only the hosts that have failed.
	Missed   []string            `json:"missed,omitempty"`
	Surveyed []lastchange.Deploy `json:"surveyed,omitempty"`
	// RunID is the name under which the hosts remember a deploy.
	RunID string `json:"runId,omitempty"`
}

// kind groups reports for pruning, so that frequent builds or uploads of secrets don't push out the deploys.
type kind int

const (
	kindDeploy kind = iota
	kindSecrets
	kindPreparation
)

func (h Head) kind() kind {
	switch {
	case h.Goal == report.GoalSecrets:
		return kindSecrets
	case h.Goal != "" && !report.ChangesHosts(h.Goal):
		return kindPreparation
	}
	return kindDeploy
}

// list returns the names of the reports' files, the newest first.
func list(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading reports: %w", err)
	}
	var names []string
	for _, e := range slices.Backward(entries) { // they come sorted by name
		if fileName.MatchString(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// open opens a report for reading. Others may be able to write to the directory, so it
// follows no link and never waits for a pipe.
func open(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
}

// own reports whether a file is a regular one that belongs to this user.
func own(info fs.FileInfo) bool {
	owner, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(owner.Uid) == os.Geteuid() && info.Mode().IsRegular()
}

// running reports whether the program that writes a report still runs: it holds a lock.
func running(file *os.File) bool {
	if unix.Flock(int(file.Fd()), unix.LOCK_SH|unix.LOCK_NB) != nil {
		return true
	}
	_ = unix.Flock(int(file.Fd()), unix.LOCK_UN)
	return false
}

// prune removes the oldest reports of a kind to make room for one more, but never one that is
// still being written.
func prune(dir string, of kind, runs int, size int64) error {
	names, err := list(dir)
	if err != nil {
		return err
	}
	kept, sum, logs := 0, int64(0), int64(0)
	for _, name := range names {
		path := filepath.Join(dir, name)
		info, err := os.Lstat(path)
		if err != nil || !own(info) {
			continue
		}
		stays := true
		if run, _ := read(path, false); run.kind() == of { // one that can't be read counts as a deploy
			kept, sum = kept+1, sum+info.Size()
			stays = kept < runs && sum <= size
		}
		logs += sizeOf(logsOf(path))
		if stays && logs <= maxAllLogs || beingWritten(path) {
			continue
		}
		_ = os.RemoveAll(logsOf(path)) // a folder that stays must not cost this run its report
		if stays {
			continue
		}
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("removing an old report: %w", err)
		}
	}
	return nil
}

func beingWritten(path string) bool {
	file, err := open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	return running(file)
}

// line encodes a value as one line of JSON.
func line(v any) ([]byte, error) {
	var b bytes.Buffer
	err := report.NewEncoder(&b).Encode(v)
	return b.Bytes(), err
}
