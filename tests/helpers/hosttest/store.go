package hosttest

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// Store has systems on disk, as the deployer has them in its Nix store.
type Store struct {
	Dir     string
	Systems map[string]System
}

// Path is the toplevel with this name.
func (s Store) Path(name string) string {
	return filepath.Join(s.Dir, strings.Repeat("0", 32)+"-"+name)
}

// NewStore writes systems that differ in their kernels, inhibitors, specialisations and secrets to a temporary folder.
func NewStore(t *testing.T) Store {
	s := Store{Dir: t.TempDir(), Systems: map[string]System{}}
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(path, text string) {
		check(os.MkdirAll(filepath.Dir(path), 0o755))
		check(os.WriteFile(path, []byte(text), 0o644))
	}
	linux, dbus := s.Path("linux"), `{"dbus":"old"}`
	for name, system := range map[string]System{
		"first": {linux, dbus, "", ""}, "second": {linux, dbus, "", ""}, "needy": {linux, dbus, "", "db"}, "old": {linux, dbus, s.Path("old-gui"), ""},
		"new": {linux, dbus, "", ""}, "new-kernel": {s.Path("linux-2"), dbus, "", ""}, "new-dbus": {linux, `{"dbus":"new"}`, "", ""},
		"new-special": {linux, dbus, s.Path("new-gui"), ""}, "new-needy": {linux, dbus, "", "db"},
	} {
		dir := s.Path(name)
		s.Systems[dir] = system
		for file, text := range map[string]string{
			"nixos-version": name, "bin/switch-to-configuration": "", "system": "x86_64-linux", "switch-inhibitors": system.inhibitors, "etc/deploy-ssh-secrets": system.NeedsSecret,
		} {
			if write(filepath.Join(dir, file), text); system.Specialisation != "" {
				write(filepath.Join(system.Specialisation, file), text)
			}
		}
		write(system.Kernel, "")
		check(os.Symlink(system.Kernel, filepath.Join(dir, "kernel")))
		if system.Specialisation != "" {
			check(os.Mkdir(filepath.Join(dir, "specialisation"), 0o755))
			check(os.Symlink(system.Specialisation, filepath.Join(dir, "specialisation", "gui")))
		}
	}
	return s
}

// Systems that are nowhere on disk.
const (
	NewSystem     = "/nix/store/00000000000000000000000000000001-new"
	EarlierSystem = "/nix/store/00000000000000000000000000000002-earlier"
)

// WriteSystem makes a toplevel on disk, as the deployer has it in its store.
func WriteSystem(t *testing.T, name string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "00000000000000000000000000000000-"+name)
	for file, text := range map[string]string{"nixos-version": "x", "bin/switch-to-configuration": "", "system": "x86_64-linux"} {
		path := filepath.Join(dir, file)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// EmptyStore is a Nix that knows no path.
type EmptyStore struct{}

func (EmptyStore) Run(_ context.Context, c child.Command) (child.Result, error) {
	if c.Name != "nix" || c.Subject != "nix path-info" {
		return child.Result{}, fmt.Errorf("%s %q is not expected", c.Name, c.Args)
	}
	_, err := io.WriteString(c.Stdout, "{}")
	return child.Result{}, err
}
