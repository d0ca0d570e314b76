package history

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
)

// mapErrorFile has the last [MapError]. It is not a report, because retries and rollbacks must not take it for a deploy.
const mapErrorFile = "map-error.json"

// MapError is a run that left no report, because it could not load its node map.
type MapError struct {
	Head
	Reason string `json:"reason"`
}

// KeepMapError stores why the run could not load its node map, in place of the last such error.
func (w *Writer) KeepMapError(reason string) error {
	return writeJSON(filepath.Join(w.dir, mapErrorFile), MapError{w.head, reason})
}

// writeJSON replaces a file in one step.
func writeJSON(path string, value any) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Split(path))
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	err = json.NewEncoder(file).Encode(value)
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}

// LastMapError returns the directory's map error, if it is newer than all of its runs, which are the newest first.
func LastMapError(dir string, runs []Run) (last MapError, found bool) {
	found = readJSON(filepath.Join(dir, mapErrorFile), &last)
	return last, found && (len(runs) == 0 || last.Time.After(runs[0].Time))
}

// readJSON reads a file if it belongs to this user, and reports whether it could.
func readJSON(path string, value any) bool {
	file, err := open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	if info, err := file.Stat(); err != nil || !own(info) {
		return false
	}
	return json.NewDecoder(io.LimitReader(file, MaxBytes)).Decode(value) == nil
}
