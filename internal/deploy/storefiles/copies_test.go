package storefiles

import (
	"fmt"
	"os/user"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// copyCase has the commands that make a copy, and what it then looks like: its state, "sample" if the host has listed only a part,
// and the first missing file.
type copyCase struct{ commands, from, to, want string }

func checkCopies(t *testing.T, original string, cases []copyCase) {
	t.Helper()
	var script string
	for i, c := range cases {
		script += fmt.Sprintf("(mkdir %d; cd %[1]d; %s; %s)\n", i, original, c.commands)
	}
	var pairs []danger.Copy
	h, _ := prepared(t, script, func(dir string) danger.Questions {
		for i, c := range cases {
			pairs = append(pairs, danger.Copy{From: fmt.Sprint(dir, "/", i, "/", c.from), To: fmt.Sprint(dir, "/", i, "/", c.to)})
		}
		return danger.Questions{Copies: pairs}
	})
	for i, c := range cases {
		var got string
		if facts, isListed := h.Copies[pairs[i]]; isListed {
			got = string(facts.State(pairs[i].From))
			if missing := facts.Missing(); got == "complete" && len(missing) > 0 {
				got = "lacks " + missing[0]
			}
			if facts.IsSample {
				got = "sample " + got
			}
		}
		if got != c.want && !(strings.HasSuffix(c.want, "/") && strings.HasPrefix(got, c.want)) {
			t.Errorf("%s to %s after %q: expected %q, got %q", c.from, c.to, c.commands, c.want, got)
		}
	}
}

func TestWhatCopiesLookLike(t *testing.T) {
	const original = `mkdir -p a/sub; echo 1 >a/first; echo 22 >'a/sub/last  one'; touch -d '2020-01-01' a/first; touch -d '2020-01-02 00:00:00.5' a/sub/*`
	checkCopies(t, original, []copyCase{
		{"cp -a a b", "a", "b", "complete"},
		{"cp -r a b", "a", "b", "complete"},
		{"mv a b", "a", "b", "complete"},
		{"ln -s a b", "a", "b", "complete"},
		{"cp -a a b; touch -d '2020-01-02' b/sub/*", "a", "b", "complete"},
		{"touch 'a/two\nlines' 'a/-*'; cp -a a b", "a", "b", "complete"},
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

		{"mkdir b; echo converted >b/other", "a", "b", "lacks sub/last  one"},
		{"cp -a a b; rm b/first", "a", "b", "lacks first"},
		{"cp -a a b; : >b/first", "a", "b", "lacks first"},
		{": >b", "a/first", "b", "lacks "},
		{"cp -a a b; mkdir a/logs a/.cache; touch a/logs/today a/.cache/x a/app.lock a/app.pid a/error.log.1", "a", "b", "complete"},
		{"touch -d 2020-01-01 a/app.log; cp -a a b; echo started >>a/app.log", "a", "b", "outdated"},
		{"cp -a a b; echo port >a/app.conf", "a", "b", "complete"},
		{"cp -r a b; touch -d 2020-01-01 a/app.conf a/other.conf", "a", "b", "lacks app.conf"},
		{"echo /a/long/path >a/app.conf; cp -a a b; echo /b >b/app.conf", "a", "b", "complete"},
		{"rm -r a/*; echo data >a/all.yaml; mkdir b; touch b/other", "a", "b", "lacks all.yaml"},
		{"for i in $(seq 20); do echo 1 >a/$i; done; cp -r a b; rm b/7", "a", "b", "complete"},
		{"for i in $(seq 20) app.db; do echo 1 >a/$i; done; cp -r a b; rm b/app.db", "a", "b", "lacks app.db"},
		{"for i in $(seq 20); do echo 1 >a/$i; done; cp -r a b; seq 99 >a/7; touch b/8", "a", "b", "lacks 7"},
	})
}

func TestALargeFolderHidesNothing(t *testing.T) {
	tooltest.Slow(t)
	const original = `mkdir -p a/uploads a/db/main; echo 1 >a/db/main/orders; (cd a/uploads; seq 1500 | xargs touch -d 2020-01-01; mkdir $(seq -f d%g 400))`
	checkCopies(t, original, []copyCase{
		{"cp -a a b", "a", "b", "sample complete"},
		{"cp -a a b; touch -d tomorrow a/db/main/orders", "a", "b", "sample outdated"},
		{"cp -a a b; touch -d tomorrow a/uploads/777", "a", "b", "sample outdated"},
		{"cp -a a b; (cd b/uploads; rm $(seq 1100 1500))", "a", "b", "sample lacks uploads/"},
	})
}

func TestACopyWithUnfinishedLookupsIsUnknown(t *testing.T) {
	if got := parseCopies("copy /a\t/b\noriginal f 1:2 3.0 4 /a/x\ncopied late\n"); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}

func TestAFolderWhoseDataIsNamedLikeLogs(t *testing.T) {
	checkCopies(t, "mkdir -p a/logs b/logs; echo 1 >a/logs/1.log; echo 2 >a/logs/2.log", []copyCase{
		{"cp -a a/. b", "a", "b", "complete"},
		{"cp a/logs/2.log b/logs", "a", "b", "lacks logs/1.log"},
	})
}

func TestHowMuchFoldersHave(t *testing.T) {
	const commands = `mkdir -p a/sub a/inner b; echo 1 >a/one; echo 333 >'a/sub/two
lines'; echo 22 >a/inner/x; ln -s one a/link; ln -s a/sub link; touch -d '2020-01-01 UTC' a/one a/inner/x; touch -d '2020-01-02 UTC' a/sub/*`
	h, dir := prepared(t, commands, func(dir string) danger.Questions {
		pair := func(from, to string) danger.Copy { return danger.Copy{From: dir + "/" + from, To: dir + "/" + to} }
		return danger.Questions{Extents: []danger.Copy{pair("a", "a/inner"), pair("gone", "link"), pair("b", "a/one")}, Owners: []string{dir + "/a", dir + "/b"}}
	})
	for name, want := range map[string]string{
		"a": "2 files, 6 B, last written 2020-01-02 00:00:00 UTC", "a/inner": "1 file, 3 B, last written 2020-01-01 00:00:00 UTC",
		"link": "1 file, 4 B, last written 2020-01-02 00:00:00 UTC", "a/one": "1 file, 2 B, last written 2020-01-01 00:00:00 UTC",
		"gone": "no files", "b": "no files",
	} {
		if got, isKnown := h.Extents[dir+"/"+name]; !isKnown || got.String() != want {
			t.Errorf("%s: expected %s, got %s (%v)", name, want, got, isKnown)
		}
	}
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	if len(h.Owners) != 1 || h.Owners[dir+"/a"] != me.Username {
		t.Errorf("expected only the folder with files to belong to %s, got %v", me.Username, h.Owners)
	}
}
