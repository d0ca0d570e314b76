package hostkeys

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// One file is written, and every file that may ever have been is read.
func TestChoose(t *testing.T) {
	const (
		beside  = "/keys/deploy-ssh.known_hosts"
		state   = "/home/me/.local/state/deploy-ssh/known_hosts"
		index   = "/home/me/.local/state/deploy-ssh/known_hosts.d"
		temp    = "/tmp/deploy-ssh-1000/known_hosts"
		another = "/run/shell/deploy-ssh-1000/known_hosts"
	)
	me := Origin{Home: "/home/me", OwnHome: "/home/me", UID: 1000}
	with := func(change func(*Origin)) Origin {
		o := me
		change(&o)
		return o
	}
	withKey := with(func(o *Origin) { o.KeyFile = "/keys/id" })
	for _, tt := range []struct {
		name   string
		origin Origin
		there  map[string]FileState
		want   Places
	}{
		{"a key file", withKey, map[string]FileState{beside: Free, state: Free, temp: Free}, Places{Write: beside, Index: index}},
		{"no key file", me, map[string]FileState{state: Free, temp: Free}, Places{Write: state, Index: index}},
		{"a later run", me, map[string]FileState{state: Writable, temp: Free}, Places{Write: state, Index: index}},
		{"a key folder that can't be written", withKey, map[string]FileState{state: Free, temp: Free}, Places{Write: state, Index: index}},
		{"a key folder that can't be written any more", withKey, map[string]FileState{beside: ReadOnly, state: Free, temp: Free},
			Places{Write: state, Read: []string{beside}, Index: index}},
		{"a key folder that others can write to", withKey, map[string]FileState{beside: Untrusted, state: Free, temp: Free},
			Places{Write: state, Untrusted: []string{beside}, Index: index}},
		{"keys in a temporary folder from before", me, map[string]FileState{state: Free, temp: Writable}, Places{Write: state, Read: []string{temp}, Index: index}},
		{"another TMPDIR", with(func(o *Origin) { o.Temp = "/run/shell" }), map[string]FileState{state: Writable, another: Free, temp: Writable},
			Places{Write: state, Read: []string{temp}, Index: index}},
		{"another key file", withKey, map[string]FileState{beside: Free, state: Writable}, Places{Write: beside, Read: []string{state}, Index: index}},
		{"a key file that moved", with(func(o *Origin) { o.Remembered = []string{beside} }), map[string]FileState{beside: Writable, state: Free},
			Places{Write: state, Read: []string{beside}, Index: index}},
		{"a later run with a key file", with(func(o *Origin) { o.KeyFile, o.Remembered = "/keys/id", []string{beside} }),
			map[string]FileState{beside: Writable, state: Writable}, Places{Write: beside, Read: []string{state}, Index: index}},
		{"a remembered file that is read-only, and another one", with(func(o *Origin) { o.KeyFile, o.Remembered = "/keys/id", []string{beside, "/old"} }),
			map[string]FileState{beside: ReadOnly, "/old": Writable}, Places{Read: []string{beside, "/old"}}},
		{"a remembered file that others can write to", with(func(o *Origin) { o.KeyFile, o.Remembered = "/keys/id", []string{beside} }),
			map[string]FileState{beside: Untrusted}, Places{Untrusted: []string{beside}}},
		{"a file beside the key that was deleted", with(func(o *Origin) { o.KeyFile, o.Remembered = "/keys/id", []string{beside} }),
			map[string]FileState{beside: Free, state: Free}, Places{Write: beside, Index: index}},
		{"another node's file is never written", with(func(o *Origin) { o.Remembered = []string{beside} }), map[string]FileState{beside: Writable},
			Places{Read: []string{beside}}},
		{"a home that can't be written", me, map[string]FileState{temp: Free}, Places{Write: temp}},
		{"a home that can't be written any more", me, map[string]FileState{state: ReadOnly, temp: Free}, Places{Write: temp, Read: []string{state}}},
		{"a home that can't be written, another TMPDIR", with(func(o *Origin) { o.Temp = "/run/shell" }), map[string]FileState{another: Free, temp: Writable},
			Places{Write: another, Read: []string{temp}}},
		{"no home", Origin{UID: 1000}, map[string]FileState{temp: Free}, Places{Write: temp}},
		{"nothing can be written", withKey, nil, Places{}},
		{"nothing can be written any more", withKey, map[string]FileState{beside: ReadOnly, state: ReadOnly, temp: ReadOnly}, Places{Read: []string{beside, state, temp}}},
		{"somebody else's folder in /tmp", Origin{UID: 1000}, map[string]FileState{temp: Untrusted}, Places{}},
		{"sudo, with the home of the one who called it", Origin{Home: "/home/me", OwnHome: "/root"},
			map[string]FileState{"/root/.local/state/deploy-ssh/known_hosts": Free, "/tmp/deploy-ssh-0/known_hosts": Free},
			Places{Write: "/root/.local/state/deploy-ssh/known_hosts", Index: "/root/.local/state/deploy-ssh/known_hosts.d"}},
		{"a state directory of one's own, after one without", with(func(o *Origin) { o.StateHome = "/state" }),
			map[string]FileState{"/state/deploy-ssh/known_hosts": Free, state: Writable},
			Places{Write: "/state/deploy-ssh/known_hosts", Read: []string{state}, Index: "/state/deploy-ssh/known_hosts.d"}},
		{"relative variables", Origin{StateHome: "state", Home: ".", Temp: "tmp", UID: 1000}, map[string]FileState{temp: Free, "tmp/deploy-ssh-1000/known_hosts": Free}, Places{Write: temp}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := Choose(tt.origin, func(path string) FileState { return tt.there[path] })
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// Who made a file or folder, and who can change it, decides about it.
func TestLook(t *testing.T) {
	root := t.TempDir()
	make := func(path string, mode os.FileMode) string {
		t.Helper()
		path = filepath.Join(root, path)
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if err == nil && strings.HasSuffix(path, "known_hosts") {
			err = os.WriteFile(path, nil, 0o600)
		} else if err == nil {
			err = os.Mkdir(path, 0o700)
		}
		if err := cmp.Diff(nil, err); err != "" {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		return path
	}
	link := func(target, name string) string {
		t.Helper()
		name = filepath.Join(root, name)
		if err := os.Symlink(target, name); err != nil {
			t.Fatal(err)
		}
		return name
	}
	file := make("a/known_hosts", 0o600)
	open := make("open", 0o777)
	sticky := make("tmp", 0o777|os.ModeSticky)
	tests := []struct {
		name, path string
		want       FileState
	}{
		{"there", file, Writable},
		{"not there", filepath.Join(root, "a/other"), Free},
		{"no folder", filepath.Join(root, "a/b/c/known_hosts"), Free},
		{"in a folder that others can write to", filepath.Join(open, "known_hosts"), Absent},
		{"a folder of ours in a shared one", filepath.Join(sticky, "deploy-ssh-1/known_hosts"), Free},
		{"a file that others can write to", make("b/known_hosts", 0o666), Untrusted},
		{"a link of ours to a file of ours", link(file, "linked"), Writable},
		{"a link to nothing", link(filepath.Join(root, "nothing"), "dangling"), Untrusted},
		{"a folder", make("folder", 0o700), Untrusted},
	}
	if os.Getuid() == 0 {
		theirs := make("theirs/known_hosts", 0o644)
		their := link(filepath.Dir(file), "tmp/deploy-ssh-2")
		for _, path := range []string{theirs, filepath.Dir(theirs)} {
			if err := os.Chown(path, 7, 7); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Lchown(their, 7, 7); err != nil {
			t.Fatal(err)
		}
		tests = append(tests, []struct {
			name, path string
			want       FileState
		}{
			{"somebody else's file", theirs, Untrusted},
			{"somebody else's folder", filepath.Join(root, "theirs/other"), Absent},
			{"below somebody else's folder", filepath.Join(root, "theirs/x/known_hosts"), Absent},
			{"somebody else's link to a folder of ours", filepath.Join(their, "known_hosts"), Untrusted},
			{"somebody else's link to a folder of ours, no file", filepath.Join(their, "other"), Absent},
		}...)
	}
	for _, tt := range tests {
		if got := inspect(tt.path); got != tt.want {
			t.Errorf("%s: %d, want %d", tt.name, got, tt.want)
		}
	}
}

// Looking makes nothing; preparing makes the folder, and a file beside a key is found
// again by a node that has another key.
func TestPlaces(t *testing.T) {
	home, keys := t.TempDir(), t.TempDir()
	withKey := Origin{KeyFile: filepath.Join(keys, "id"), Home: home, Temp: t.TempDir()}
	places := Find(withKey)
	if want := filepath.Join(keys, "deploy-ssh.known_hosts"); places.Write != want {
		t.Fatalf("new keys go to %q, want %q", places.Write, want)
	}
	for _, dir := range []string{home, keys} {
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("looking for places made %v", left)
		}
	}
	for range 2 {
		if err := places.Prepare(); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(places.Write, []byte("web1 "+keyA+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if later := Find(withKey); later.Write != places.Write {
		t.Errorf("a later run saves new keys in %q, want %q", later.Write, places.Write)
	}
	without := withKey
	without.KeyFile = ""
	again := Find(without)
	if want := filepath.Join(home, ".local/state/deploy-ssh/known_hosts"); again.Write != want || !slices.Contains(again.Read, places.Write) {
		t.Errorf("without the key: %+v, want %s to be written and %s to be read", again, want, places.Write)
	}
	if err := again.Prepare(); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(filepath.Dir(again.Write)); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the folder in the state directory: %v, %v; want mode 0700", info, err)
	}
}

func TestNoKeysInASharedTempDir(t *testing.T) {
	o := Origin{Temp: t.TempDir()}
	for mode, used := range map[os.FileMode]bool{0o700: true, 0o777: false} {
		if err := os.Chmod(o.Temp, mode); err != nil {
			t.Fatal(err)
		}
		if all := Find(o).All(); slices.Contains(all, o.temporary()[0]) != used {
			t.Errorf("mode %o: %q", mode, all)
		}
	}
}

func TestNoKeysInAHomeThatDoesNotExist(t *testing.T) {
	o := Origin{Home: t.TempDir() + "/nonexistent", Temp: t.TempDir(), UID: -7}
	if got := Find(o).Write; strings.HasPrefix(got, o.Home) {
		t.Errorf("new keys go to %s", got)
	}
}
