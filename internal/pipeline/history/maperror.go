package history

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"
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
	if err := os.MkdirAll(w.dir, 0o700); err != nil {
		return err
	}
	text, err := json.Marshal(MapError{w.head, reason})
	if err != nil {
		return err
	}
	return renameio.WriteFile(filepath.Join(w.dir, mapErrorFile), text, 0o600, renameio.WithTempDir(w.dir))
}

// LastMapError returns the directory's map error, if it is newer than all of its runs, which are the newest first.
func LastMapError(dir string, runs []Run) (last MapError, found bool) {
	file, err := open(filepath.Join(dir, mapErrorFile))
	if err != nil {
		return last, false
	}
	defer func() { _ = file.Close() }()
	if info, err := file.Stat(); err != nil || !own(info) {
		return last, false
	}
	err = json.NewDecoder(io.LimitReader(file, MaxBytes)).Decode(&last)
	return last, err == nil && (len(runs) == 0 || last.Time.After(runs[0].Time))
}
