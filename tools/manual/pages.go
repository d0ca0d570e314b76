// Package manual collects the user's manual from the sources, for the release archives and for the site that mdBook builds.
package manual

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// contents is the site's table of contents.
const contents = "docs/SUMMARY.md"

// Files returns the manual's pages, schemas and pictures by their path in the project. Links to other
// files of the project would be dead outside a checkout, so they become plain text.
func Files(project fs.FS) (map[string]string, error) {
	var names []string
	for _, pattern := range []string{"README.md", "CHANGELOG.md", "docs/*.md", "docs/reference/*.md", "docs/reference/*.json", "docs/pictures/*.svg"} {
		found, err := fs.Glob(project, pattern)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, fmt.Errorf("the sources have no %s", pattern)
		}
		names = append(names, found...)
	}
	files := map[string]string{}
	for _, name := range names {
		data, err := fs.ReadFile(project, name)
		if err != nil {
			return nil, err
		}
		files[name] = string(data)
		if path.Ext(name) == ".md" {
			files[name] = WithoutDeadLinks(name, files[name], names)
		}
	}
	return files, nil
}

// link matches a Markdown link to a file. Its groups are the text and the path.
var link = regexp.MustCompile(`\[([^\]]+)\]\(([^):#\s]+)(?:#[^)\s]*)?\)`)

// WithoutDeadLinks replaces each link of a page that leads to none of the files with its path in the source.
func WithoutDeadLinks(page, text string, files []string) string {
	return link.ReplaceAllStringFunc(text, func(whole string) string {
		part := link.FindStringSubmatch(whole)
		words, target := part[1], path.Join(path.Dir(page), part[2])
		switch {
		case slices.Contains(files, target):
			return whole
		case strings.Trim(words, "`") == target:
			return "`" + target + "` in the source"
		}
		return words + " (`" + target + "` in the source)"
	})
}
