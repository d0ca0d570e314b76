// Command manual builds the manual as a site with mdBook, and checks its links. Run it in the project's folder.
//
//	manual FOLDER    replaces FOLDER with the site
package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tools/manual"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: manual FOLDER")
		os.Exit(2)
	}
	if err := build(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "manual:", err)
		os.Exit(1)
	}
}

func build(out string) error {
	out, err := filepath.Abs(out)
	if err != nil {
		return err
	}
	files, err := manual.Book(os.DirFS("."))
	if err != nil {
		return err
	}
	book, err := os.MkdirTemp("", "deploy-ssh-manual")
	if err != nil {
		return err
	}
	defer os.RemoveAll(book)
	for name, text := range files {
		path := filepath.Join(book, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}

	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	mdbook := exec.CommandContext(ctx, "mdbook", "build", "--dest-dir", out, book)
	mdbook.Stdout, mdbook.Stderr = os.Stdout, os.Stderr
	if err := mdbook.Run(); err != nil {
		return fmt.Errorf("running mdbook: %w", err)
	}

	links, err := manual.CheckLinks(os.DirFS(out))
	if err != nil {
		return err
	}
	fmt.Printf("Checked %d links. Open %s\n", links, filepath.Join(out, "index.html"))
	return nil
}
