package action

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// A file is shown whole or not at all, and only if everybody on the host can read it.
func TestContents(t *testing.T) {
	a := actor(t)
	if os.Getuid() != 0 {
		t.Skip("only root can make the folder of another user")
	}
	dir := filepath.Join(t.TempDir(), "it's a folder")
	if err := os.Chmod(filepath.Dir(filepath.Dir(dir)), 0o755); err != nil {
		t.Fatal(err)
	}
	shellHere(t, filepath.Dir(dir), `mkdir "it's a folder" && cd "it's a folder"
		printf 'one\n\0two' >file; : >empty; head -c 70000 /dev/zero >large; mkdir folder; mkfifo fifo
		echo root >secret; chmod 600 secret; install -m 600 -o 65534 secret nobodys; mkdir -m 700 private; echo hunter2 >private/file; ln -s secret link; ln -s private/none nowhere
		mkdir alice; ln -s .. alice/up; chown -h 65534 alice alice/up`)
	text := func(name, text string) nodemap.Put {
		return nodemap.Put{Path: filepath.Join(dir, name), Text: nodemap.Plain(text)}
	}
	source := filepath.Join(t.TempDir(), "source")
	if err := os.WriteFile(source, []byte("from here"), 0o600); err != nil {
		t.Fatal(err)
	}
	files := []nodemap.Put{
		text("file", "new"), text("empty", ""), {Path: filepath.Join(dir, "file"), File: source},
		text("large", ""), text("file", strings.Repeat("x", 70000)), text("folder", ""), text("fifo", ""), text("link", ""), text("nothing", ""),
		text("alice/up/secret", ""), text("secret", ""), text("private/file", ""), text("nobodys", ""),
		text("new", "new"), text("private/new", "hunter2"), text("new-home/.netrc", "hunter2"), text("nowhere/file", "hunter2"),
		{Path: filepath.Join(dir, "file"), File: source, Mode: "0640"},
		{Path: filepath.Join(dir, "secret"), Text: nodemap.Text{{Secret: &nodemap.Source{File: "/x"}}}},
	}
	got, err := a.Contents(t.Context(), files)
	want := make([]Content, len(files))
	want[0] = Content{Found: []byte("one\n\x00two"), Wanted: []byte("new")}
	want[1] = Content{Found: []byte{}, Wanted: []byte{}}
	want[2] = Content{Found: []byte("one\n\x00two"), Wanted: []byte("from here")}
	want[8] = Content{Wanted: []byte{}}
	want[13] = Content{Wanted: []byte("new")}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v (-want +got)\n%s", err, diff)
	}
}
