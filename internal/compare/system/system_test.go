package system

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
)

// source describes two systems by the texts of their files. <NAME> is a store path, and {OLD|NEW} is what differs. A key is a
// service of the host, a file in its toplevel, or a file in the store.
type source map[string]string

// memory is the store of one of these systems.
type memory struct {
	texts      map[string]string
	references map[string][]string
}

var (
	choice      = regexp.MustCompile(`\{([^{|}]*)\|([^{|}]*)\}`)
	placeholder = regexp.MustCompile(`<[^<>]+>`)
)

// read returns the old system for "$1" and the new one for "$2". As after an update of nixpkgs, all their store paths differ.
func (s source) read(t *testing.T, side string) *System {
	t.Helper()
	storePath := func(name string) string {
		return fmt.Sprintf("/nix/store/%.16x-%s", sha256.Sum256([]byte(side+name)), strings.Trim(name, "<>"))
	}
	toplevel := storePath("<nixos-system-web>")
	m := memory{map[string]string{}, map[string][]string{toplevel: nil}}
	for file, text := range s {
		file, text = choice.ReplaceAllString(file, side), choice.ReplaceAllString(text, side)
		switch {
		case file == "":
			continue
		case file[0] == '/':
			file = "<nixos-system-web>" + file
		case file[0] != '<':
			file = "<nixos-system-web>/etc/systemd/system/" + file + ".service"
		}
		owner := storePath(placeholder.FindString(file))
		for _, name := range placeholder.FindAllString(file+text, -1) {
			m.references[owner] = append(m.references[owner], storePath(name))
			m.references[storePath(name)] = append(m.references[storePath(name)], storePath(name))
		}
		m.texts[placeholder.ReplaceAllStringFunc(file, storePath)] = placeholder.ReplaceAllStringFunc(text, storePath)
	}
	r := NewReader(Wanted{})
	if err := r.Read(t.Context(), m, toplevel); err != nil {
		t.Fatal(err)
	}
	return r.Systems[toplevel]
}

func (m memory) References(context.Context, []string) (map[string][]string, error) {
	return m.references, nil
}

func (m memory) below(folder string) (all files.Listing) {
	for file := range m.texts {
		if strings.HasPrefix(file, folder+"/") {
			all = append(all, files.Entry{Path: file})
		}
	}
	return all
}

func (m memory) List(_ context.Context, folders []files.Folder) (all []files.Listing, _ error) {
	for _, f := range folders {
		all = append(all, m.below(f.Path))
	}
	return all, nil
}

func (m memory) Read(_ context.Context, paths []string, _ int64) ([]files.Content, error) {
	all := make([]files.Content, len(paths))
	for i, file := range paths {
		if text, ok := m.texts[file]; ok {
			all[i] = files.Content{Real: file, Size: int64(len(text)), Whole: true, Text: text}
		} else if m.below(file) != nil {
			all[i] = files.Content{Real: file, Folder: true}
		}
	}
	return all, nil
}

func TestTmpfilesRules(t *testing.T) {
	s := container("", "")
	s["/etc/tmpfiles.d/a.conf"] = "# R /no\nR! /a/\n'L+' '/my link' '-' 'ann' '-' '-' /b\nf /c 0600 - - - -"
	s["<nixos-system-box>/etc/tmpfiles.d/a.conf"] = "R /srv/a\nR /run/a"
	const want = "[{R! /a  } {L+ /my link ann /b} {f /c - } {R /var/lib/nixos-containers/box/srv/a  }]"
	if got := fmt.Sprint(s.read(t, "$2").Tmpfiles); got != want {
		t.Errorf("expected %s, got %s", want, got)
	}
}

func TestCertainty(t *testing.T) {
	for text, want := range map[string]Certainty{
		"Environment=DATA_DIR=/tank/a":                                 Certain,
		"ExecStart=/bin/a --dbpath /tank/a":                            Certain,
		"ReadWritePaths=-/tank/a":                                      Likely,
		"ReadWritePaths=/tank/a\nEnvironment=LOG_DIR=/tank/a":          Likely,
		"ExecStart=/bin/a /tank/a":                                     Named,
		"ExecStart=/bin/a --data-dir=/tank/b /tank/a":                  Named,
		"DynamicUser=yes\nReadWritePaths=/tank\nEnvironment=A=/tank/a": Likely,
	} {
		best := Certainty(-1)
		for _, p := range (source{"shop": text}).read(t, "$1").Services["shop"].Data {
			if p.Path == "/tank/a" {
				best = max(best, p.Certainty)
			}
		}
		if best != want {
			t.Errorf("%q: expected %d, got %d", text, want, best)
		}
	}
}
