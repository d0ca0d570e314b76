package hostkeys

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

const nobody = 65534

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// create writes a private file, and the folders that lead to it.
func create(t *testing.T, file, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600))
}

// dropRoot makes permissions apply to the rest of a test. It affects the whole process, so the test must not be parallel.
func dropRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		return
	}
	if err := syscall.Seteuid(nobody); err != nil {
		t.Skip("can't become another user:", err)
	}
	t.Cleanup(func() { must(t, syscall.Seteuid(0)) })
	// Root's own temporary folder may be private.
	t.Setenv("TMPDIR", "/tmp")
	t.Setenv("GOTMPDIR", "/tmp")
}

func TestSavedKeysOfAnOrdinaryUser(t *testing.T) {
	dropRoot(t)
	// The folder has one file, known_hosts.
	for _, tt := range []struct {
		name, path   string
		folder, file os.FileMode
		state        FileState
		canSave      bool
		editor       Editor
	}{
		{"their own file", "known_hosts", 0o700, 0o600, Writable, true, ByUs},
		{"a read-only file", "known_hosts", 0o700, 0o400, ReadOnly, false, ByRoot},
		{"an unreadable file", "known_hosts", 0o700, 0o200, Untrusted, true, ByRoot},
		{"a file in a read-only folder", "known_hosts", 0o500, 0o600, Writable, true, ByRoot},
		{"a new file there", "new", 0o500, 0o600, Absent, false, ByRoot},
		{"a new folder there", ".ssh/new", 0o500, 0o600, Absent, false, ByRoot},
	} {
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, "known_hosts"), nil, tt.file), os.Chmod(dir, tt.folder))
		path := filepath.Join(dir, tt.path)
		if inspect(path) != tt.state || CanSave(path) != tt.canSave || Editable(path) != tt.editor {
			t.Errorf("%+v: got %d, %t and %d", tt, inspect(path), CanSave(path), Editable(path))
		}
		must(t, os.Chmod(dir, 0o700))
	}
}

func TestFilesOfOtherUsers(t *testing.T) {
	file, theirs := write(t, ""), write(t, "")
	dir := filepath.Dir(file)
	if os.Geteuid() != 0 || os.Chown(theirs, nobody, nobody) != nil {
		t.Skip("only root can give files away")
	}
	must(t, os.Symlink(theirs, dir+"/ours"), os.Symlink(file, dir+"/theirs"), os.Lchown(dir+"/theirs", nobody, nobody))
	for name, path := range map[string]string{"their file": theirs, "our link to their file": dir + "/ours", "their link to our file": dir + "/theirs"} {
		if !Exposed(path) || CanProtect(path) {
			t.Errorf("%s: exposed %t, chmod helps %t", name, Exposed(path), CanProtect(path))
		}
	}

	must(t, os.Chown(dir, nobody, nobody), os.Chmod(dir, os.ModeSticky|0o777))
	if !Exposed(file) {
		t.Error("the owner of a sticky folder can replace our file, but it counts as safe")
	}

	roots := filepath.Dir(theirs)
	must(t, os.Chown(theirs, 0, 0), os.Chmod(roots, 0o755))
	t.Chdir(roots) // its parent is private
	dropRoot(t)
	if name := filepath.Base(theirs); !Protected(name) || CanProtect(name) {
		t.Errorf("root's file: protected %t, chmod helps %t", Protected(name), CanProtect(name))
	}
}

func TestHasRoom(t *testing.T) {
	for _, tt := range []struct {
		name             string
		disk             unix.Statfs_t
		forUser, forRoot bool
	}{
		{"one block is left", unix.Statfs_t{Blocks: 100, Bfree: 6, Bavail: 1}, true, true},
		{"only the reserve is left", unix.Statfs_t{Blocks: 100, Bfree: 5}, false, true},
		{"nothing is left", unix.Statfs_t{Blocks: 100}, false, false},
		{"ramfs", unix.Statfs_t{}, true, true},
	} {
		if user, root := hasRoom(tt.disk, false), hasRoom(tt.disk, true); user != tt.forUser || root != tt.forRoot {
			t.Errorf("%s: got %t for a user and %t for root", tt.name, user, root)
		}
	}
}

func TestPrepare(t *testing.T) {
	dropRoot(t)
	dir := t.TempDir()
	locked, beside := dir+"/locked", filepath.Join(dir, besideKey)
	t.Chdir("/tmp") // an empty path must not stand for the working directory, which others can write to
	must(t, os.Chmod(dir, 0o700), os.Mkdir(locked, 0o500))
	for _, tt := range []struct {
		name   string
		places Places
		want   error
	}{
		{"there is no place", Places{}, nil},
		{"there is no state directory", Places{Write: beside}, nil},
		{"a file in the state directory needs no link", Places{Write: dir + "/known_hosts", Index: locked}, nil},
		{"the folder can't be made", Places{Write: locked + "/new/known_hosts"}, os.ErrPermission},
		{"the index can't be made", Places{Write: beside, Index: locked + "/index"}, os.ErrPermission},
		{"the link can't be made", Places{Write: beside, Index: locked}, os.ErrPermission},
	} {
		if err := tt.places.Prepare(); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, err, tt.want)
		}
	}
}

func TestFindFollowsOnlyOurOwnIndex(t *testing.T) {
	o, saved := Origin{StateHome: t.TempDir(), Home: t.TempDir(), UID: -7}, write(t, "web "+keyA)
	index := filepath.Join(o.Home, ".local/state/deploy-ssh", indexName)
	create(t, index+"/.DS_Store", "")
	must(t, os.Symlink(saved, index+"/link"))
	if got := Find(o); !slices.Equal(got.Links, []Link{{index + "/link", saved}}) || !slices.Contains(got.All(), saved) {
		t.Errorf("our index: got %+v", got)
	}
	if os.Geteuid() != 0 || os.Chown(index, nobody, nobody) != nil {
		return
	}
	if got := Find(o); slices.Contains(got.All(), saved) {
		t.Errorf("another user's index: got %+v", got)
	}
}
