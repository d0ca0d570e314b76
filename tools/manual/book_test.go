package manual

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func folder(files map[string]string) fstest.MapFS {
	all := fstest.MapFS{}
	for name, text := range files {
		all[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return all
}

func TestEveryPageIsInTheSite(t *testing.T) {
	if _, err := Book(os.DirFS("../..")); err != nil {
		t.Error(err)
	}
}

func TestBook(t *testing.T) {
	files := map[string]string{
		"README.md":                "![a plan](docs/pictures/plan.svg) [reference](docs/reference/README.md)",
		"CHANGELOG.md":             "[manual](README.md#the-manual) [other](https://example.org/README.md)",
		"docs/reference/README.md": "[top](../../README.md) [code](../../nix/README.md)",
		"docs/pictures/plan.svg":   "[no](link)",
		"docs/reference/a.json":    "{}",
		contents:                   "[A](../README.md) [B](../CHANGELOG.md) [C](reference/README.md)",
	}
	book, err := Book(folder(files))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"README.md":                "![a plan](docs/pictures/plan.svg) [reference](docs/reference/index.md)",
		"CHANGELOG.md":             "[manual](index.md#the-manual) [other](https://example.org/README.md)",
		"docs/reference/README.md": "[top](../../index.md) code (`nix/README.md` in the source)",
		"docs/pictures/plan.svg":   "[no](link)",
		"SUMMARY.md":               "[A](README.md) [B](CHANGELOG.md) [C](docs/reference/README.md)",
	} {
		if got := book["src/"+name]; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}

	files["docs/ssh.md"] = ""
	if _, err := Book(folder(files)); err == nil || !strings.Contains(err.Error(), "docs/ssh.md") {
		t.Errorf("with a page that isn't in the table of contents: %v", err)
	}
}

func TestCheckLinks(t *testing.T) {
	for page, want := range map[string]string{
		`<a href="../index.html#top">`:                "",
		`<a id="here" class="x" href="#here">`:        "",
		`<a href="https://example.org/gone.html">`:    "",
		`<a href="../index.html#bottom">`:             "index.html has no such anchor",
		`<a href="#top">`:                             "docs/a.html has no such anchor",
		`<a href="index.html">`:                       "there is no file docs/index.html",
		`<a href="../../index.html">`:                 "there is no file ../index.html",
		`<img alt="a plan" src="pictures/plan.svg"/>`: "there is no file docs/pictures/plan.svg",
		`<p>only text</p>`:                            "no page with a link",
	} {
		_, err := CheckLinks(folder(map[string]string{"index.html": `<h1 id="top">`, "docs/a.html": page}))
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", page, err, want)
		}
	}
}
