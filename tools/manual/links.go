package manual

import (
	"errors"
	"fmt"
	"html"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"strings"
)

var reference = regexp.MustCompile(`<(?:a|img)\s(?:[^>]*\s)?(?:href|src)="([^"]*)"`)

// CheckLinks follows every link and picture of a built site, and returns how many there are. Its
// error lists those that lead to no file or to no anchor. It doesn't follow links to other sites.
func CheckLinks(site fs.FS) (int, error) {
	pages := map[string]string{}
	var names []string
	err := fs.WalkDir(site, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".html" {
			return err
		}
		text, err := fs.ReadFile(site, name)
		pages[name] = string(text)
		names = append(names, name)
		return err
	})
	if err != nil {
		return 0, err
	}
	count := 0
	var broken []error
	for _, name := range names {
		for _, found := range reference.FindAllStringSubmatch(pages[name], -1) {
			count++
			address := html.UnescapeString(found[1])
			if err := follow(site, pages, name, address); err != nil {
				broken = append(broken, fmt.Errorf("%s: the link %s is broken: %w", name, address, err))
			}
		}
	}
	if count == 0 {
		return 0, errors.New("the site has no page with a link")
	}
	return count, errors.Join(broken...)
}

// follow checks one address on the page from.
func follow(site fs.FS, pages map[string]string, from, address string) error {
	parsed, err := url.Parse(address)
	if err != nil || parsed.IsAbs() {
		return err
	}
	target := from
	if parsed.Path != "" {
		target = path.Join(path.Dir(from), parsed.Path)
	}
	if _, err := fs.Stat(site, target); err != nil {
		return fmt.Errorf("there is no file %s", target)
	}
	if parsed.Fragment != "" && !strings.Contains(pages[target], ` id="`+parsed.Fragment+`"`) {
		return fmt.Errorf("%s has no such anchor", target)
	}
	return nil
}
