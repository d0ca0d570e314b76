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

func TestWhatCopiesLookLike(t *testing.T) {
	const original = `mkdir -p a/sub; echo 1 >a/first; echo 2 >'a/sub/last one'; touch -d '2020-01-01' a/first; touch -d '2020-01-02 00:00:00.5' a/sub/*; `
	cases := []struct {
		commands, from, to string
		want               danger.CopyState
	}{
		{"cp -a a b", "a", "b", "complete"},
		{"cp -r a b", "a", "b", "complete"},
		{"mv a b", "a", "b", ""},
		{"ln -s a b", "a", "b", "complete"},
		{"cp -a a b; touch -d '2020-01-02' b/sub/*", "a", "b", "complete"},
		{"mkdir b; echo converted >b/other", "a", "b", "complete"},
		{"cp -a a b; echo 3 >>a/first", "a", "b", "outdated"},
		{"cp -a a b; touch -d '2020-01-02 00:00:00.9' a/new", "a", "b", "outdated"},
		{"cp -a a/first b; echo 3 >>a/first", "a/first", "b", "outdated"},
		{"cp -a a/first b", "a/first", "b", "complete"},
		{"mkdir b; cp -a a b", "a", "b", "nested"},
		{"mkdir b; mv a b", "a", "b", "nested"},
		{"mkdir b; cp -a a b; cp -a a/. b", "a", "b", "complete"},
		{"mkdir a/b; mv a/first a/sub a/b", "a", "a/b", "complete"},
		{"true", "a/sub", "a", "nested"},
		{"cp -a a/sub/. a", "a/sub", "a", "complete"},
		{"true", "a", "b", ""},
	}
	var script string
	for i, c := range cases {
		script += fmt.Sprintf("(mkdir %d; cd %[1]d; %s%s)\n", i, original, c.commands)
	}
	var pairs []danger.Copy
	h, _ := prepared(t, script, func(dir string) danger.Questions {
		for i, c := range cases {
			pairs = append(pairs, danger.Copy{From: fmt.Sprint(dir, "/", i, "/", c.from), To: fmt.Sprint(dir, "/", i, "/", c.to)})
		}
		return danger.Questions{Copies: pairs}
	})
	for i, c := range cases {
		if got := h.Copies[pairs[i]]; got != c.want {
			t.Errorf("%s to %s after %q: expected %q, got %q", c.from, c.to, c.commands, c.want, got)
		}
	}
}
