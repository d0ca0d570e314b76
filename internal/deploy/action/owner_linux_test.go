package action

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// The owner of a folder can have each new file in it readable for herself, whoever owns it.
func TestPutInheritsNoACL(t *testing.T) {
	t.Parallel()
	a, folder := actor(t), t.TempDir()
	shellHere(t, folder, "echo old >it; chmod 640 it")
	// u::rwx,u:1000:rwx,g::---,m::rwx,o::---, as in linux/posix_acl_xattr.h
	const noID = "\xff\xff\xff\xff"
	acl := "\x02\x00\x00\x00" + "\x01\x00\x07\x00" + noID + "\x02\x00\x07\x00\xe8\x03\x00\x00" +
		"\x04\x00\x00\x00" + noID + "\x10\x00\x07\x00" + noID + "\x20\x00\x00\x00" + noID
	if err := unix.Setxattr(folder, "system.posix_acl_default", []byte(acl), 0); err != nil {
		t.Skipf("no ACLs here: %v", err)
	}
	step := put(filepath.Join(folder, "it"), "password")
	check := func(what string, err error) {
		if _, acl := unix.Getxattr(step.Put.Path, "system.posix_acl_access", nil); err != nil || !errors.Is(acl, unix.ENODATA) {
			t.Errorf("%s: %v; want a file without an ACL", what, err)
		}
	}
	check("put", a.Do(t.Context(), step, nil))
	check("undo", a.Undo(t.Context(), step, nil))
}

func TestGetThroughLinks(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("only root can give folders away")
	}
	a, folder := actor(t), t.TempDir()
	shellHere(t, folder, `mkdir etc home; echo text >etc/it; cp etc/it home/own; chown 1000 home
		ln -s etc static; ln -s "$PWD/static/it" second; ln -s ../second etc/first
		ln -s ../etc/it home/file; ln -s ../etc home/folder; ln -s home/file behind; mkdir home/roots; ln -s ../../etc/it home/roots/it`)
	for path, allowed := range map[string]bool{"etc/first": true, "home/own": true, "home/file": false, "home/folder/it": false, "behind": false, "home/roots/it": false} {
		to := t.TempDir()
		err := a.Do(t.Context(), nodemap.Step{Name: "get", Get: &nodemap.Get{Path: filepath.Join(folder, path), To: to}}, nil)
		text, _ := os.ReadFile(filepath.Join(to, "web1", filepath.Base(path)))
		if allowed != (string(text) == "text\n") || err != nil && !strings.Contains(err.Error(), "a link that another user can change") {
			t.Errorf("%s: got %q, %v", path, text, err)
		}
	}
}

// The owner of a folder exchanges a file after root has looked at it, just before a program opens it.
func TestExchangedFile(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, script, exchange string }{
		{"get, a link", "get.sh", "ln -s ../private/key it"},
		{"get, a fifo", "get.sh", "mkfifo it"},
		{"put, a folder", "put.sh", "mkdir it; echo hunter2 >it/key"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			folder, err := filepath.EvalSymlinks(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			vars := shell.Vars{"folder": folder + "/home", "name": "it", "root": folder + "/state", "key": "k", "limit": 600, "digest": "none", "most": 100, "orphaned": 1}
			for _, name := range []string{"step", "failed", "known", "system", "size", "owner", "group", "mode", "force", "line"} {
				vars[name] = ""
			}
			shellHere(t, folder, "mkdir home private; echo hunter2 >private/key; echo old >home/it\n"+
				"mkdir bin; printf '#!/bin/sh\\nrm it; "+tt.exchange+"; touch ../exchanged; shift; exec \"$@\"' >bin/timeout\n"+
				"chmod +x bin/timeout; PATH=$PWD/bin:$PATH\n"+
				"("+scripts.Program(tt.script, vars).String()+") >got || :\n[ -e exchanged ] && ! grep -rqs hunter2 got state")
		})
	}
}

// These lead through /proc/self, which is another folder for each process.
func TestGetFromProc(t *testing.T) {
	t.Parallel()
	a, to := actor(t), t.TempDir()
	for path, want := range map[string]string{"/proc/mounts": " /proc ", "/proc/self/limits": "Max open files"} {
		err := a.Do(t.Context(), nodemap.Step{Name: "get", Get: &nodemap.Get{Path: path, To: to}}, nil)
		if text, _ := os.ReadFile(filepath.Join(to, "web1", filepath.Base(path))); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s: got %q, %v", path, text, err)
		}
	}
}
