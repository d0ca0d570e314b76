// Package memory has a store in memory, for the tests of packages system and upgrade.
package memory

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
)

// Source describes two systems by the texts of their files. <NAME> is a store path, and {OLD|NEW} is what differs. A key is a
// service of the host, a file in its toplevel, or a file in the store.
type Source map[string]string

// Store is the store of one of these systems.
type Store struct {
	Toplevel   string
	Texts      map[string]string
	references map[string][]string
}

var (
	choice      = regexp.MustCompile(`\{([^{|}]*)\|([^{|}]*)\}`)
	placeholder = regexp.MustCompile(`<[^<>]+>`)
)

// Build makes the old system for "$1" and the new one for "$2". As after an update of nixpkgs, all their store paths differ, and
// refer to another glibc. But <NAME#CONTENT> depends on its content alone, and has no such reference.
func (s Source) Build(side string) Store {
	storePath := func(name string) string {
		name, content, isOwn := strings.Cut(strings.Trim(name, "<>"), "#")
		if !isOwn {
			content = side
		}
		return fmt.Sprintf("/nix/store/%.16x-%s", sha256.Sum256([]byte(content+name)), name)
	}
	m := Store{storePath("<nixos-system-web>"), map[string]string{}, map[string][]string{}}
	m.Texts[m.Toplevel+"/etc/systemd/system/multi-user.target"] = ""
	m.references[m.Toplevel] = nil
	for file, text := range s {
		file, text = choice.ReplaceAllString(file, side), choice.ReplaceAllString(text, side)
		switch {
		case file == "":
			continue
		case file[0] == '/':
			file = "<nixos-system-web>" + file
		case file[0] != '<':
			file, text = "<nixos-system-web>/etc/systemd/system/"+file+".service", "[Service]\n"+text
		}
		owner := storePath(placeholder.FindString(file))
		for _, name := range placeholder.FindAllString(file+text, -1) {
			m.references[owner] = append(m.references[owner], storePath(name))
			m.references[storePath(name)] = append(m.references[storePath(name)], storePath(name))
			if !strings.Contains(name, "#") {
				m.references[storePath(name)] = append(m.references[storePath(name)], storePath("glibc-2.42"))
			}
		}
		m.Texts[placeholder.ReplaceAllStringFunc(file, storePath)] = placeholder.ReplaceAllStringFunc(text, storePath)
	}
	return m
}

// Add gives the store another one's system too.
func (m Store) Add(other Store) {
	maps.Copy(m.Texts, other.Texts)
	maps.Copy(m.references, other.references)
}

func (m Store) References(context.Context, []string) (map[string][]string, error) {
	return m.references, nil
}

func (m Store) below(folder string) (all files.Listing) {
	for file := range m.Texts {
		if strings.HasPrefix(file, folder+"/") {
			all = append(all, files.Entry{Path: file})
		}
	}
	return all
}

func (m Store) List(_ context.Context, folders []files.Folder) (all []files.Listing, _ error) {
	for _, f := range folders {
		all = append(all, m.below(f.Path))
	}
	return all, nil
}

func (m Store) Read(_ context.Context, paths []string, most int64) ([]files.Content, error) {
	all := make([]files.Content, len(paths))
	for i, file := range paths {
		if text, ok := m.Texts[file]; ok {
			all[i] = files.Content{Real: file, Size: int64(len(text)), Whole: int64(len(text)) <= most, Text: text}
		} else if m.below(file) != nil {
			all[i] = files.Content{Real: file, Folder: true}
		}
	}
	return all, nil
}
