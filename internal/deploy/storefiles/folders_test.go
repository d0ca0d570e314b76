package storefiles

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
)

// prepared runs commands in a new folder, and asks about what they have made.
func prepared(t *testing.T, commands string, ask func(dir string) danger.Questions) (danger.Host, string) {
	t.Helper()
	dir := storeDir(t)
	prepare := exec.CommandContext(t.Context(), "sh", "-ec", commands)
	prepare.Dir = dir
	if out, err := prepare.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	h, err := There{Host: localShell{}, Dir: dir}.Facts(t.Context(), "root", ask(dir))
	if err != nil {
		t.Fatal(err)
	}
	return h, dir
}

func TestWhatIsInFolders(t *testing.T) {
	const commands = `mkdir -p deep/a/.b 'my folder' hollow/a links; echo x | tee deep/a/.b/c 'my folder/..a' file.db >/dev/null; : >flag
		ln -s ../file.db links/a; ln -s ../deep links/b; ln -s deep link; ln -s gone dangling; mkfifo links/pipe`
	want := map[string]string{
		"deep": "yes", "my folder": "yes", "hollow": "no", "links": "no", "links/pipe": "no", "missing/a": "no", "file.db/a": "no",
		"file.db": "yes file", "flag": "yes file empty", "link": "yes link", "links/a": "yes link file", "dangling": "no link",
		"*.db": "yes file", "[hm]*": "yes", "*.none": "no",
	}
	h, dir := prepared(t, commands, func(dir string) (q danger.Questions) {
		for name := range want {
			q.Folders = append(q.Folders, dir+"/"+name)
		}
		return q
	})
	for name, answer := range want {
		has, known := h.HasFiles[dir+"/"+name]
		got := strings.Join(append([]string{map[bool]string{true: "yes", false: "no"}[has]}, h.Kinds[dir+"/"+name]...), " ")
		if got != answer || !known {
			t.Errorf("%s: expected %q, got %q (known: %t)", name, answer, got, known)
		}
	}
}

func TestWhatDatabasesAreThere(t *testing.T) {
	const commands = `mkdir -p app/data other pg/16 pg/17 pg/empty; printf 'SQLite format 3\0' >'app/data/my app.db'; echo x >app/main.sqlite3
		echo bolt >other/bolt.db; : >other/empty.sqlite; touch pg/16/PG_VERSION pg/17/PG_VERSION`
	h, dir := prepared(t, commands, func(dir string) danger.Questions {
		return danger.Questions{SQLite: []string{dir + "/app", dir + "/other", dir + "/missing"}, Clusters: []string{dir + "/pg", dir + "/missing"}}
	})
	got := strings.ReplaceAll(fmt.Sprint(h.SQLite, h.Clusters), dir+"/", "")
	if want := "map[app:[app/main.sqlite3 app/data/my app.db] missing:[] other:[]] map[pg:[pg/16 pg/17]]"; got != want {
		t.Errorf("expected %s, got %s", want, got)
	}
}

func TestWhereAFileSystemIsMounted(t *testing.T) {
	h, err := parseFacts("view tank/a\t/sub /mnt/my\\x20disk\nend\n")
	if got := fmt.Sprint(h.Views); err != nil || got != "map[tank/a:[{/sub /mnt/my disk}]]" {
		t.Errorf("got %s, %v", got, err)
	}
}
