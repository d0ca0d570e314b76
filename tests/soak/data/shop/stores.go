package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// book keeps orders in the file orders-MAJOR. A version takes over the file of an older one, and refuses that of a newer one.
type book struct {
	folder string
	major  int
	linked bool
}

func (b book) append(order string) (string, error) {
	folder, err := os.Open(b.folder)
	if err != nil {
		return "", err
	}
	defer folder.Close()
	// The shop and its worker share the file.
	if err := syscall.Flock(int(folder.Fd()), syscall.LOCK_EX); err != nil {
		return "", err
	}
	path, err := b.migrate()
	if err != nil {
		return "", err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		return "", err
	}
	defer file.Close()
	if order != "" {
		_, err = fmt.Fprintln(file, order)
	}
	return b.folder, errors.Join(err, file.Sync())
}

// migrate returns the path of this version's file.
func (b book) migrate() (string, error) {
	shelf, err := b.shelf()
	if err != nil {
		return "", err
	}
	own := filepath.Join(shelf, fmt.Sprint("orders-", b.major))
	files, err := filepath.Glob(filepath.Join(shelf, "orders-*"))
	if err != nil || len(files) == 0 || files[0] == own {
		return own, err
	}
	var major int
	if _, err := fmt.Sscanf(filepath.Base(files[0]), "orders-%d", &major); err != nil {
		return "", err
	}
	if major > b.major {
		return "", fmt.Errorf("version %d can't read the files of version %d", b.major, major)
	}
	return own, os.Rename(files[0], own)
}

// shelf returns the folder of the file. Like the link `current` of many applications, its link is made only once.
func (b book) shelf() (string, error) {
	if !b.linked {
		return b.folder, nil
	}
	link := filepath.Join(b.folder, "current")
	if _, err := os.Lstat(link); !errors.Is(err, fs.ErrNotExist) {
		return link, err
	}
	books := filepath.Join(b.folder, "books")
	return link, errors.Join(os.MkdirAll(books, 0o750), os.Symlink(books, link))
}

// database is the path of psql.
type database string

func (psql database) insert(order string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	insert := exec.CommandContext(ctx, string(psql), "-XAtq", "--username=postgres", "--set=ON_ERROR_STOP=1", "--set=order="+order)
	insert.Stdin = strings.NewReader("insert into orders values (:'order') returning current_setting('data_directory');")
	folder, err := insert.Output()
	return strings.TrimSpace(string(folder)), err
}
