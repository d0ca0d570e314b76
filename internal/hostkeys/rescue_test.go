package hostkeys

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestRescue(t *testing.T) {
	for name, otherState := range map[string]bool{"to the home": false, "to a state folder that not every run reads": true} {
		t.Run(name, func(t *testing.T) {
			// No user has this number, so /tmp has no file for it.
			o := Origin{OwnHome: t.TempDir(), Temp: t.TempDir(), UID: -7}
			if otherState {
				o.StateHome = t.TempDir()
			}
			from, to := o.temporary()[0], o.states()[0]
			for file, text := range map[string]string{from: "a key\n\nb key", to: "b key\nc key"} {
				if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			Rescue(o)
			Rescue(o)
			if got, _ := os.ReadFile(to); string(got) != "b key\nc key\na key\n" {
				t.Errorf("the lasting file has %q", got)
			}
			if exists(from) != otherState {
				t.Errorf("the temporary file is there: %v", exists(from))
			}
		})
	}
}

func TestRescueNeverLosesOrAdoptsAKey(t *testing.T) {
	const line = "web " + keyA + "\n"
	for _, tt := range []struct {
		name   string
		change func(*Origin)
		moves  bool
	}{
		{"the home has become writable", func(*Origin) {}, true},
		{"the password file names the same home", func(o *Origin) { o.OwnHome = o.Home }, true},
		{"the home doesn't exist", func(o *Origin) { o.Home += "/nonexistent" }, false},
		{"others can write to the file", func(o *Origin) { must(t, os.Chmod(o.temporary()[0], 0o666)) }, false},
		{"others can replace its folder", func(o *Origin) { must(t, os.Chmod(o.Temp, 0o777)) }, false},
	} {
		o := Origin{Home: t.TempDir(), Temp: t.TempDir(), UID: -7}
		create(t, o.temporary()[0], line)
		tt.change(&o)
		Rescue(o)
		has, lacks := o.temporary()[0], o.states()[0]
		if tt.moves {
			has, lacks = lacks, has
		}
		if textOf(t, has) != line || exists(lacks) {
			t.Errorf("%s: %s has %q, and %s has %q", tt.name, has, textOf(t, has), lacks, textOf(t, lacks))
		}
	}
}

func TestFailedMoveKeepsTheSource(t *testing.T) {
	from := write(t, "web "+keyA)
	for to, want := range map[string]error{t.TempDir(): syscall.EISDIR, from + "/known_hosts": syscall.ENOTDIR} {
		if err := move(from, to, false); !errors.Is(err, want) || !exists(from) {
			t.Errorf("got %v, want %v; the source exists: %t", err, want, exists(from))
		}
	}
}

// Another run may have moved it first.
func TestMoveOfAMissingFile(t *testing.T) {
	dir := t.TempDir()
	if err := move(dir+"/from", dir+"/to", false); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestUnreadSourceIsNotRemoved(t *testing.T) {
	from := t.TempDir() // it can be opened and removed, but not read
	if err := move(from, write(t, ""), false); err == nil || !exists(from) {
		t.Errorf("got %v; the source exists: %t", err, exists(from))
	}
}
