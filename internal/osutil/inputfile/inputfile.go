// Package inputfile reads files within a limit. It is apart from package input, which pure packages use.
package inputfile

import (
	"errors"
	"io/fs"
	"os"

	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// Read is [os.ReadFile] within a limit. Every error is an [*fs.PathError], and so names the file.
func Read(path string, limit input.Limit) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	all, err := limit.Read(file)
	if errors.As(err, new(*input.TooLarge)) {
		err = &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return all, err
}
