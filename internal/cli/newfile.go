package cli

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"
)

// createFile begins a file that only the user can read, and that appears complete or not at all.
func createFile(path string) (*renameio.PendingFile, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}
	return renameio.TempFile(filepath.Dir(path), path)
}
