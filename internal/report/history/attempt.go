package history

import (
	"os"
	"path/filepath"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// AttemptFile names a map's last deploy until one has succeeded. A deploy that stops before its first node leaves no
// report, and a rollback would otherwise take the deploy before it for the last one.
type AttemptFile string

// AttemptOf returns the file of the map with this checksum, in a directory of reports.
func AttemptOf(dir, mapSum string) AttemptFile {
	return AttemptFile(filepath.Join(dir, "attempt-"+mapSum+".json"))
}

// Write replaces the attempt.
func (f AttemptFile) Write(a lastchange.Attempt) error { return writeJSON(string(f), a) }

// Read returns the attempt, if there is one.
func (f AttemptFile) Read() (a lastchange.Attempt, found bool) {
	found = readJSON(string(f), &a)
	return a, found
}

// Remove forgets the attempt.
func (f AttemptFile) Remove() error { return os.Remove(string(f)) }
