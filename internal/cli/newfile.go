package cli

import (
	"errors"
	"os"
	"path/filepath"
)

// newFile is a file that appears complete or not at all. A nil newFile writes nothing.
type newFile struct {
	path string
	file *os.File
	done bool
}

// createFile begins a file that only the user can read.
func createFile(path string) (*newFile, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}
	file, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return nil, err
	}
	return &newFile{path: path, file: file}, nil
}

// write writes the text and gives the file its name.
func (f *newFile) write(text []byte) error {
	if _, err := f.file.Write(text); err != nil {
		return err
	}
	if err := f.file.Sync(); err != nil {
		return err
	}
	if err := f.file.Close(); err != nil {
		return err
	}
	if err := os.Rename(f.file.Name(), f.path); err != nil {
		return err
	}
	f.done = true
	return nil
}

// discard removes a file that was not written completely.
func (f *newFile) discard() {
	if f != nil && !f.done {
		_ = f.file.Close()
		_ = os.Remove(f.file.Name())
	}
}
