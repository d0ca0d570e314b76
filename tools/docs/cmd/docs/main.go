// Command docs writes the generated documentation. Run it in the project's folder.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/deploy-ssh/deploy-ssh/tools/docs"
)

func main() {
	if err := write("."); err != nil {
		fmt.Fprintln(os.Stderr, "docs:", err)
		os.Exit(1)
	}
}

func write(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
		return fmt.Errorf("this is not the project's folder: %w", err)
	}
	files, err := docs.Generate(os.DirFS(dir))
	if err != nil {
		return err
	}
	// Remove the pages of verbs that no longer exist.
	for _, generated := range docs.Owned {
		old, err := filepath.Glob(filepath.Join(dir, generated))
		if err != nil {
			return err
		}
		for _, path := range old {
			if err := os.Remove(path); err != nil {
				return err
			}
		}
	}
	for path, text := range files {
		path = filepath.Join(dir, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
