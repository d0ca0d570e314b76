package manual

import (
	_ "embed" // for mdBook's settings
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	//go:embed book.toml
	settings string
	//go:embed manual.css
	style string
)

// readmeLink matches a link to a README.md. mdBook names such a page index.html, but doesn't adjust the links to it.
var readmeLink = regexp.MustCompile(`(\]\((?:[^):\s]*/)?)README\.md([#)])`)

// Book returns the folder that mdBook reads: its settings, and the manual's files below src.
func Book(project fs.FS) (map[string]string, error) {
	files, err := Files(project)
	if err != nil {
		return nil, err
	}
	// mdBook wants the table of contents at the top, so its links have to start there too.
	listed := map[string]bool{}
	summary := link.ReplaceAllStringFunc(files[contents], func(whole string) string {
		part := link.FindStringSubmatch(whole)
		page := path.Join(path.Dir(contents), part[2])
		listed[page] = true
		return "[" + part[1] + "](" + page + ")"
	})
	delete(files, contents)

	book := map[string]string{"book.toml": settings, "manual.css": style, "src/SUMMARY.md": summary}
	var unlisted []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if path.Ext(name) == ".md" && !listed[name] {
			unlisted = append(unlisted, name)
		}
		book["src/"+name] = readmeLink.ReplaceAllString(files[name], "${1}index.md${2}")
	}
	if len(unlisted) > 0 {
		return nil, fmt.Errorf("the site would lack these pages, so add them to %s: %s", contents, strings.Join(unlisted, ", "))
	}
	return book, nil
}
