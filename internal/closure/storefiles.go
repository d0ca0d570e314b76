package closure

import (
	"bytes"
	"compress/gzip"
	"context"
	_ "embed"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/files"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed storefiles.sh
var storeFilesScript string

// FilesThere is the [files.Store] of a host.
type FilesThere struct {
	Host Surveyor
	// Dir is the folder of its store.
	Dir string
}

// Files is the store of the build host.
func (b *BuildHost) Files(dir string) FilesThere { return FilesThere{patiently{b}, dir} }

// patiently runs scripts on a build host when a session is free. Its errors are only text, so that none passes for the
// loss of the node that the files are read for.
type patiently struct{ b *BuildHost }

func (p patiently) Run(ctx context.Context, s remote.Script) error {
	err := p.b.retry(ctx, func() error {
		if answer, ok := s.Output.(*bytes.Buffer); ok {
			answer.Reset()
		}
		return p.b.Host.Run(ctx, s)
	})
	if err != nil {
		return p.b.failure(err)
	}
	return nil
}

// mostFilesAnswer bounds an answer, also unpacked.
const mostFilesAnswer = 2 * files.MostTexts

var errFilesAnswer = errors.New("reading the files of a system: the answer is incomplete")

func (f FilesThere) text(calls string) string {
	return shell.Assign(shell.Vars{
		"store": f.Dir, "calls": calls, "most_text": files.MostText, "most_texts": files.MostTexts, "most_digested": files.MostDigested,
	}) + shell.WithoutComments(storeFilesScript)
}

func (f FilesThere) ask(ctx context.Context, calls string) (string, error) {
	var answer bytes.Buffer
	if err := f.Host.Run(ctx, remote.Script{Doing: "reading the files of a system", Text: f.text(calls), Output: &answer, Most: mostFilesAnswer}); err != nil {
		return "", err
	}
	pack, _ := answer.ReadString('\n')
	var text strings.Builder
	var err error
	r := base64.NewDecoder(base64.StdEncoding, &answer)
	if pack == "gzip\n" {
		r, err = gzip.NewReader(r)
	}
	if err == nil {
		_, err = io.Copy(&text, io.LimitReader(r, mostFilesAnswer))
	}
	if err != nil {
		return "", fmt.Errorf("reading the files of a system: %w", err)
	}
	return text.String(), nil
}

// Systems describes systems that the host has.
func (f FilesThere) Systems(ctx context.Context, toplevels ...string) ([]files.System, error) {
	var calls strings.Builder
	for _, toplevel := range toplevels {
		calls.WriteString("system " + shell.Quote(toplevel) + " || exit\n")
	}
	answer, err := f.ask(ctx, calls.String())
	if err != nil {
		return nil, err
	}
	var all []files.System
	for _, toplevel := range toplevels {
		label, rest, _ := strings.Cut(answer, "\n")
		paths, rest, complete := strings.Cut(rest, "\n\n")
		if answer = rest; !complete {
			return nil, errFilesAnswer
		}
		all = append(all, files.System{Store: f, Toplevel: toplevel, Label: label, Closure: strings.Split(paths, "\n")})
	}
	return all, nil
}

// List implements [files.Store].
func (f FilesThere) List(ctx context.Context, folders []files.Folder) ([]files.Listing, error) {
	var calls strings.Builder
	for _, folder := range folders {
		calls.WriteString("list " + shell.Words(folder.Path, folder.Unless, strconv.Itoa(folder.Most+1)) + "\n")
	}
	answer, err := f.ask(ctx, calls.String())
	if err != nil {
		return nil, err
	}
	all := make([]files.Listing, len(folders))
	for i := range all {
		all[i].Real, answer, _ = strings.Cut(answer, "\x00")
		for {
			entry, rest, ended := strings.Cut(answer, "\x00")
			if answer = rest; ended && entry == "" {
				break
			}
			kind, entry, _ := strings.Cut(entry, " ")
			name, link, ok := strings.Cut(entry, "/./")
			if !ok || !ended || len(all[i].Entries) > folders[i].Most {
				return nil, errFilesAnswer
			}
			all[i].Entries = append(all[i].Entries, files.Entry{Name: name, Link: link, Folder: kind == "d"})
		}
	}
	return all, nil
}

// Read implements [files.Store].
func (f FilesThere) Read(ctx context.Context, paths []string) ([]files.Content, error) {
	lines := make([]string, len(paths))
	for i, path := range paths {
		if lines[i] = path; strings.Contains(path, "\n") { // no file, for the script
			lines[i] = "/"
		}
	}
	answer, err := f.ask(ctx, "contents "+shell.Quote(strings.Join(lines, "\n")))
	if err != nil {
		return nil, err
	}
	head, texts, complete := strings.Cut(answer, "\ntexts\n")
	if lines = strings.SplitN(head, "\n", 3*len(paths)+1); !complete || len(lines) < len(paths) {
		return nil, errFilesAnswer
	}
	found := map[string]files.Content{}
	for _, line := range lines[len(paths):] {
		kind, line, _ := strings.Cut(line, " ")
		value, path, _ := strings.Cut(line, " ")
		path = strings.TrimPrefix(path, " ")
		c := found[path]
		if kind == "sum" {
			c.Digest = value
		} else if c.Size, err = strconv.ParseInt(value, 10, 64); err != nil || c.Size < 0 {
			return nil, errFilesAnswer
		}
		if c.Real = path; kind == "text" {
			if c.Size > min(files.MostText, int64(len(texts))) {
				return nil, errFilesAnswer
			}
			c.Whole, c.Text, texts = true, texts[:c.Size], texts[c.Size:]
		}
		found[path] = c
	}
	if texts != "" {
		return nil, errFilesAnswer
	}
	all := make([]files.Content, len(paths))
	for i := range all {
		all[i] = found[lines[i]]
	}
	return all, nil
}
