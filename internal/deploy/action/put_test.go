package action

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

var placeFunctions = scripts.Program("place.sh", shell.Vars{"folder": "", "name": ""}).String()

// tree describes what is in a folder, one line each.
func tree(t testing.TB, folder string) string {
	t.Helper()
	var all strings.Builder
	entries, err := os.ReadDir(folder)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		name := filepath.Join(folder, entry.Name())
		info, err := os.Lstat(name)
		if err != nil {
			t.Fatal(err)
		}
		content, err := os.Readlink(name)
		if err != nil && info.Mode().IsRegular() {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			content = string(text)
		}
		owner := info.Sys().(*syscall.Stat_t)
		fmt.Fprintf(&all, "%s %v %d:%d %q\n", entry.Name(), info.Mode(), owner.Uid, owner.Gid, content)
	}
	return all.String()
}

func put(path, text string) nodemap.Step {
	me, group := fmt.Sprint(os.Getuid()), fmt.Sprint(os.Getgid())
	return nodemap.Step{Name: "put it", Put: &nodemap.Put{Path: path, Text: nodemap.Plain(text), Owner: me, Group: group, Mode: "0640"}}
}

// shellHere runs a script in a folder.
func shellHere(t testing.TB, folder, script string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-e", "-c", "umask 022\n"+script)
	cmd.Dir = folder
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func TestPut(t *testing.T) {
	me := fmt.Sprintf("%d:%d", os.Getuid(), os.Getgid())
	// Nix's sandbox lets nobody set the setuid bit, so there the test uses the sticky bit.
	special, letter := "4", "u"
	if os.Chmod(t.TempDir(), os.ModeSetuid|0o700) != nil {
		special, letter = "1", "t"
	}
	all := "\x00\xff\r\n"
	for b := range 256 {
		all += string([]byte{byte(b)})
	}
	for _, tt := range []struct {
		name string
		// before makes what is there.
		before string
		step   func(file string) nodemap.Step
		// want is the tree after the step; empty means that it is as before.
		want, err string
	}{
		{name: "new", want: "it -rw-r----- ME \"text\"\n"},
		{name: "any bytes", step: func(f string) nodemap.Step { return put(f, all) }, want: fmt.Sprintf("it -rw-r----- ME %q\n", all)},
		{name: "empty", step: func(f string) nodemap.Step { return put(f, "") }, want: "it -rw-r----- ME \"\"\n"},
		{name: "another text", before: "echo old >it; chmod " + special + "755 it", want: "it -rw-r----- ME \"text\"\n"},
		{name: "another mode", before: "printf text >it; chmod 600 it", want: "it -rw-r----- ME \"text\"\n"},
		{name: "as wanted", before: "printf text >it; chmod 640 it"},
		{name: "special mode", step: func(f string) nodemap.Step {
			s := put(f, "text")
			s.Put.Mode = special + "711"
			return s
		}, want: "it " + letter + "rwx--x--x ME \"text\"\n"},
		{name: "a link", before: "echo old >other; ln -s other it", want: "it -rw-r----- ME \"text\"\nother -rw-r--r-- ME \"old\\n\"\n"},
		{name: "a link to nothing", before: "ln -s /nowhere it", want: "it -rw-r----- ME \"text\"\n"},
		{name: "a folder", before: "mkdir it", err: "/it is a directory, which no file replaces"},
		{name: "a device", before: "mkfifo it", err: "/it is a fifo, which no file replaces"},
		{name: "no folder", step: func(f string) nodemap.Step { return put(filepath.Join(f, "x"), "text") }, err: "there is no folder"},
		{name: "no path", step: func(string) nodemap.Step { return put("it", "text") }, err: `"it" is not the absolute path of a file`},
		{name: "no mode", step: func(f string) nodemap.Step {
			s := put(f, "text")
			s.Put.Mode = "rw"
			return s
		}, err: "the mode is not an octal number"},
		{name: "no such user", step: func(f string) nodemap.Step {
			s := put(f, "text")
			s.Put.Owner = "no-such-user"
			return s
		}, err: "invalid user"},
		// Only root can give a file to any group, so this row shows by chown's error that the file doesn't count as up to date.
		{name: "only the group differs", before: "printf text >it; chmod 640 it", step: func(f string) nodemap.Step {
			s := put(f, "text")
			s.Put.Group = "no-such-group"
			return s
		}, err: "invalid group"},
		{name: "absent", before: "echo old >it", step: absent, want: "-"},
		{name: "an absent link", before: "ln -s /nowhere it", step: absent, want: "-"},
		{name: "absent already", step: absent, want: "-"},
		{name: "an absent folder", before: "mkdir it", step: absent, err: "which no file replaces"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			a, folder := actor(t), filepath.Join(t.TempDir(), "it's  a\tfolder")
			if err := os.Mkdir(folder, 0o755); err != nil {
				t.Fatal(err)
			}
			shellHere(t, folder, tt.before)
			was := tree(t, folder)
			if tt.step == nil {
				tt.step = func(file string) nodemap.Step { return put(file, "text") }
			}
			step := tt.step(filepath.Join(folder, "it"))
			err := a.Do(t.Context(), step, nil)
			if (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
				t.Errorf("error %v, want %q", err, tt.err)
			}
			want := strings.ReplaceAll(strings.TrimPrefix(tt.want, "-"), "ME", me)
			if tt.want == "" {
				want = was
			}
			if diff := cmp.Diff(want, tree(t, folder)); diff != "" {
				t.Errorf("after the step (-want +got):\n%s", diff)
			}
			if noted := a.noted(t); (noted == "") != (want == was) && tt.err == "" {
				t.Errorf("the host noted %q", noted)
			}
			for range 2 {
				if err := a.Undo(t.Context(), step, nil); err != nil && tt.err == "" {
					t.Error(err)
				}
				if diff := cmp.Diff(was, tree(t, folder)); diff != "" {
					t.Errorf("after the undo (-want +got):\n%s", diff)
				}
			}
		})
	}
}

// With Force, a file that is as wanted is written anew, and only then.
func TestPutByForce(t *testing.T) {
	a, file := actor(t), filepath.Join(t.TempDir(), "it")
	write := func() os.FileInfo {
		t.Helper()
		if err := a.Do(t.Context(), put(file, "text"), nil); err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		return info
	}
	first := write()
	if !os.SameFile(first, write()) {
		t.Error("a file that is as wanted was written anew")
	}
	a.Force = true
	if os.SameFile(first, write()) {
		t.Error("the file was not written anew")
	}
}

func absent(file string) nodemap.Step {
	return nodemap.Step{Name: "put it", Put: &nodemap.Put{Path: file, Absent: true}}
}

// The file that is restored is the one that was there before the first try, unless somebody else has
// changed it since.
func TestPutAgain(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, between, want string }{
		{"a try that was cut off", "", "old"},
		{"and a change by hand", "printf new >it", "new"},
		{"removed by hand", "rm it", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			a, folder := actor(t), t.TempDir()
			file := filepath.Join(folder, "it")
			shellHere(t, folder, "printf old >it")
			for i, step := range []nodemap.Step{put(file, "first"), put(file, "second"), absent(file), put(file, "third")} {
				if i == 2 {
					shellHere(t, folder, tt.between)
				}
				if err := a.Do(t.Context(), step, nil); err != nil {
					t.Fatal(err)
				}
			}
			if err := a.Undo(t.Context(), put(file, "third"), nil); err != nil {
				t.Fatal(err)
			}
			if text, err := os.ReadFile(file); string(text) != tt.want || (err == nil) != (tt.want != "") {
				t.Errorf("restored %q, %v; want %q", text, err, tt.want)
			}
			if err := a.Close(t.Context()); err != nil {
				t.Error(err)
			}
			if _, err := os.Stat(filepath.Join(a.root, "nix/var/deploy-ssh")); !os.IsNotExist(err) {
				t.Errorf("the host's notes are still there: %v", err)
			}
		})
	}
}

// Nobody but root can lead root to another folder.
func TestPutThroughLinks(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("only root can give folders away")
	}
	for _, tt := range []struct{ name, before, path, err string }{
		{"root's links", "mkdir -p a/b real/c; ln -s ../../real a/b/link; ln -s ./link/../real/c a/b/other", "a/b/other/it", ""},
		{"an absolute one", `mkdir real; ln -s "$PWD/real" link`, "link/it", ""},
		{"a user's folder", "mkdir home real; chown 1000 home", "home/it", ""},
		{"a link in a user's folder", "mkdir home real; ln -s ../real home/link; chown 1000 home", "home/link/it", "home/link is a link that another user can change"},
		{"one behind root's link", "mkdir home real; ln -s ../real home/link; chown 1000 home; ln -s home/link link", "link/it", "home/link is a link that another user can change"},
		{"a folder for everybody", "mkdir tmp real; ln -s ../real tmp/link; chmod 1777 tmp", "tmp/link/it", "tmp/link is a link that another user can change"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			a, folder := actor(t), t.TempDir()
			shellHere(t, folder, tt.before)
			err := a.Do(t.Context(), put(filepath.Join(folder, tt.path), "text"), nil)
			if (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
				t.Errorf("error %v, want %q", err, tt.err)
			}
			if _, there := os.Stat(filepath.Join(folder, tt.path)); (there == nil) != (tt.err == "") {
				t.Errorf("the file: %v", there)
			}
		})
	}
}

// Who owns a folder can exchange what root has just made there.
func TestExchangedWorkshop(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("only root can give folders away")
	}
	for _, tt := range []struct{ name, made string }{
		{"a link to root's folder", `ln -s ../etc/sub "./$work"`},
		{"a folder of their own", `command mkdir "./$work" && chown 1000 "./$work"`},
		{"one of root's that they can write to", `command mkdir -m 777 "./$work"`},
	} {
		folder := t.TempDir()
		shellHere(t, folder, "mkdir -p home etc/sub; cd home\nkey=k cwd=$PWD here=$PWD\n"+placeFunctions+"mkdir() { "+tt.made+"; }\n! workshop 2>said\ngrep -q 'exchanged just now' \"$here/said\"")
	}
}

// Owner, mode and time come back with the old file.
func TestRestoreAttributes(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("only root can give files away")
	}
	a, folder := actor(t), t.TempDir()
	shellHere(t, folder, "echo old >it; chown 1000:1001 it; chmod 2751 it; touch -d 2001-02-03 it")
	was, err := os.Stat(filepath.Join(folder, "it"))
	if err != nil {
		t.Fatal(err)
	}
	before, step := tree(t, folder), put(filepath.Join(folder, "it"), strings.Repeat("new", 1<<20))
	step.Put.Owner, step.Put.Group = "", ""
	if err := a.Do(t.Context(), step, nil); err != nil {
		t.Fatal(err)
	}
	if got := tree(t, folder); !strings.HasPrefix(got, "it -rw-r----- 0:0 ") {
		t.Errorf("the file is %.100s", got)
	}
	if err := a.Undo(t.Context(), step, nil); err != nil {
		t.Fatal(err)
	}
	now, err := os.Stat(filepath.Join(folder, "it"))
	if diff := cmp.Diff(before, tree(t, folder)); diff != "" || err != nil || !now.ModTime().Equal(was.ModTime()) {
		t.Errorf("%v, changed %v (-want +got):\n%s", err, now.ModTime(), diff)
	}
}

// A link that is there only during chdir(2) leaves bash in another folder than its $PWD names.
func TestLinkDuringChdir(t *testing.T) {
	t.Parallel()
	const astray = `cd() { command cd "$@"; case $PWD in */d | */.deploy-ssh-k) was=$PWD; command cd "$top/private"; PWD=$was ;; esac; }`
	// Only root is wary by itself.
	setUp := "mkdir d private; top=$PWD key=k\n" + placeFunctions + "wary=1\n"
	shellHere(t, t.TempDir(), setUp+"folder=$top/d; enter; workshop")
	for _, attack := range []string{"folder=$top/d; ! enter", "folder=$top; enter; ! workshop"} {
		shellHere(t, t.TempDir(), setUp+astray+"\n"+attack)
	}
}

// In a mount namespace of their own, users can give another folder the path of theirs.
func TestLinkIntoAMountNamespace(t *testing.T) {
	t.Parallel()
	if err := exec.CommandContext(t.Context(), "unshare", "-m", "true").Run(); err != nil {
		t.Skip("no mount namespaces:", err)
	}
	shellHere(t, t.TempDir(), placeFunctions+`mkdir home etc; touch etc/shadow; chown 1000 home; folder=$PWD/home/d
		pid=$(unshare -m sh -ec 'mount -t tmpfs none home; mkdir home/d; mount --bind etc home/d; sleep 60 >/dev/null 2>&1 & echo $!')
		trap 'kill $pid' EXIT
		ln -s "/proc/$pid/root$folder" home/d; test -e home/d/shadow
		! enter`)
}

// A user renames folders: root's tree to the name of the workshop, or their own out of the way after a script has entered.
func TestRenamedFolders(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("only root can give folders away")
	}
	for _, attack := range []string{
		`mkdir -p .deploy-ssh-k/data; (workshop) || :; test -d .deploy-ssh-k/data`,
		`(workshop; mv "$top/$work" "$top/aside"; mkdir -p "$top/$work/data") || :; test -d .deploy-ssh-k/data`,
		`mkdir -p home/d other/d; chown 1000 home; arrive "$top/home/d"; mv "$top/home" "$top/aside"; mv "$top/other" "$top/home"; ! guarded`,
	} {
		shellHere(t, t.TempDir(), placeFunctions+`key=k top=$PWD; arrive "$top"; `+attack)
	}
}

// A user exchanges their folder for one of root's while the workshop is made. A killed script has left one there, too.
func TestWorkshopInAnotherFolder(t *testing.T) {
	t.Parallel()
	shellHere(t, t.TempDir(), placeFunctions+`key=k top=$PWD; mkdir d; mkdir -m 700 private private/.deploy-ssh-k; arrive "$top/d"
		mkdir() { command mkdir "$@" && mv "$top/d" "$top/aside" && mv "$top/private" "$top/d"; }
		(workshop) 2>"$top/said" || :
		grep -q 'exchanged just now' "$top/said"`)
}

// within is this machine in the mount namespace of a process.
type within struct {
	remotetest.Here
	pid int
}

func (w within) Session(ctx context.Context, s remote.Session) (int, error) {
	s.Command = "exec " + shell.Words("nsenter", "-m", "-t", fmt.Sprint(w.pid), "/bin/sh", "-c", s.Command)
	return w.Here.Session(ctx, s)
}

// An overlay, such as NixOS can have for /etc, gives a folder a new birth time with its first change.
func TestPutInAnOverlay(t *testing.T) {
	t.Parallel()
	a, top := actor(t), t.TempDir()
	if exec.CommandContext(t.Context(), "unshare", "-m", "mount", "-t", "overlay", "-o", "lowerdir="+top+":"+t.TempDir(), "none", top).Run() != nil {
		t.Skip("no right to mount an overlay")
	}
	holder := exec.CommandContext(t.Context(), "unshare", "-m", "sh", "-ec", `mount -t tmpfs none .; cd "$PWD"
		mkdir -p lower/home/d upper scratch all; echo old >lower/home/d/f; chown -R 1000 lower/home; sleep 0.05
		mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=scratch none all; echo; exec sleep 600`)
	holder.Dir = top
	ready, err := holder.StdoutPipe()
	if err == nil {
		err = holder.Start()
	}
	if err == nil {
		t.Cleanup(func() { _ = holder.Wait() })
		_, err = ready.Read(make([]byte, 1))
	}
	if err != nil {
		t.Fatal("making the overlay:", err)
	}
	host := remote.New(within{pid: holder.Process.Pid}, remote.Settings{})
	defer host.Close()
	a.Host = host
	path := filepath.Join(top, "all/home/d/f")
	step := put(path, "new")
	if err := errors.Join(a.Do(t.Context(), step, nil), a.Undo(t.Context(), step, nil)); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(fmt.Sprintf("/proc/%d/root%s", holder.Process.Pid, path)); string(text) != "old\n" {
		t.Errorf("after the undo: %q, %v", text, err)
	}
}

func TestUndoInAnotherFolder(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("only root can give folders away")
	}
	a, home := actor(t), t.TempDir()
	shellHere(t, home, "mkdir -m 700 d; echo private >d/f; chown 1000 .")
	step := put(filepath.Join(home, "d/f"), "new")
	if err := a.Do(t.Context(), step, nil); err != nil {
		t.Fatal(err)
	}
	shellHere(t, home, "mv d aside; mkdir -m 700 d")
	if err := a.Undo(t.Context(), step, nil); err == nil || !strings.Contains(err.Error(), "another folder") {
		t.Errorf("the undo says %v", err)
	}
	shellHere(t, home, "test ! -e d/f")
}
