// Package storefiles reads the files of systems for [files.Compare], from this machine's store or from a host's.
package storefiles

import (
	"bytes"
	"compress/gzip"
	"context"
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

//go:embed *.sh
var scriptFiles embed.FS

var scripts = shell.NewLibrary("deploy/storefiles", scriptFiles, probe.Scripts)

// There is the [files.Store] of a host.
type There struct {
	Host Runner
	// Dir is the folder of its store.
	Dir string
	// NoDigests leaves large files unread.
	NoDigests bool
}

// Runner runs scripts on a machine.
type Runner interface {
	Run(context.Context, remote.Script) error
}

// mostFilesAnswer bounds an answer, also unpacked.
const mostFilesAnswer = 4 * files.MostTexts

var errFilesAnswer = errors.New("reading the files of a system: the answer is incomplete")

func (f There) text(calls string) string {
	return scripts.Program("storefiles.sh", shell.Vars{
		"store": f.Dir, "calls": calls, "most_texts": files.MostTexts, "most_digested": files.MostDigested,
	}).String()
}

func (f There) ask(ctx context.Context, calls string) (string, error) {
	var answer bytes.Buffer
	if err := f.Host.Run(ctx, remote.Script{Doing: "reading the files of a system", Text: f.text(calls), Output: &answer, Most: mostFilesAnswer}); err != nil {
		return "", err
	}
	pack, _ := answer.ReadString('\n')
	var text strings.Builder
	var err error
	r := base64.NewDecoder(base64.StdEncoding, &answer)
	if pack == "gzip -1\n" {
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
func (f There) Systems(ctx context.Context, toplevels ...string) ([]files.System, error) {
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
		text, rest, complete := strings.Cut(rest, "\n\n")
		answer = rest
		lines := strings.Split(text, "\n")
		if !complete {
			return nil, errFilesAnswer
		}
		s := files.System{Store: f, Toplevel: toplevel, Label: label, Closure: lines[:len(lines)/2]}
		if s.Sizes, err = storepath.ParseSizes(s.Closure, lines[len(s.Closure):]); err != nil {
			return nil, errFilesAnswer
		}
		all = append(all, s)
	}
	return all, nil
}

// Units reads the state of the host's units, and if asked that of its users' units. It finds out which of some inputs are in use.
func (f There) Units(ctx context.Context, ofUsers bool, inputs []host.Watched) (units.Host, error) {
	patterns := lists.Distinct(lists.Map(inputs, host.Watched.Pattern))
	answer, err := f.ask(ctx, "units "+shell.Words(strconv.FormatBool(ofUsers), strings.Join(patterns, " ")))
	if err != nil {
		return units.Host{}, err
	}
	if !strings.HasSuffix(answer, "\nend\n") {
		return units.Host{}, errors.New("systemctl did not list the units")
	}
	h := units.Host{States: map[string]string{}, Inactive: map[string]bool{}, Users: map[string]map[string]string{}}
	pending := map[string]*[]string{"start": &h.Start, "restart": &h.Restart, "reload": &h.Reload}
	services := host.Services{}
	for line := range strings.Lines(answer) {
		switch fields := strings.Fields(line); {
		case len(fields) >= 4 && fields[0] == "unit" && fields[3] != "inactive":
			h.States[fields[1]] = fields[3]
		case len(fields) == 3 && fields[0] == "inactive":
			h.Inactive[fields[1]] = fields[2] == "yes"
		case len(fields) == 4 && fields[0] == "user" && fields[3] != "inactive":
			if h.Users[fields[1]] == nil {
				h.Users[fields[1]] = map[string]string{}
			}
			h.Users[fields[1]][fields[2]] = fields[3]
		case len(fields) == 2 && fields[0] == "unread-user":
			h.UnreadUsers = append(h.UnreadUsers, fields[1])
		case len(fields) == 2 && pending[fields[0]] != nil:
			*pending[fields[0]] = append(*pending[fields[0]], fields[1])
		case len(fields) > 1 && fields[0] == "service":
			services.Add(line)
		case line == "inputs-unread\n":
			h.InputsUnread = true
		case line == "diverged\n":
			h.Diverged = true
		}
	}
	h.Inputs = services.InUse(inputs)
	return h, nil
}

// mostInBatch keeps the arguments of find far below the limit of any system.
const mostInBatch = 1000

// List implements [files.Store]. Small folders share the processes that list them.
func (f There) List(ctx context.Context, folders []files.Folder) ([]files.Listing, error) {
	var batches [][]string
	var calls strings.Builder
	for rest := folders; len(rest) > 0; {
		batch, most := []string{rest[0].Path}, files.MostEntries
		if rest[0].Small {
			most = files.MostListed
			for len(batch) < min(len(rest), mostInBatch) && rest[len(batch)].Small {
				batch = append(batch, rest[len(batch)].Path)
			}
		}
		fmt.Fprintf(&calls, "list %d %s\n", most+1, shell.Words(slices.Concat(batch, pruning(rest[0].Closed))...))
		batches, rest = append(batches, batch), rest[len(batch):]
	}
	answer, err := f.ask(ctx, fmt.Sprintf("bounded %d %s", files.MostListed, shell.Quote(calls.String())))
	if err != nil {
		return nil, err
	}
	answer, complete := strings.CutSuffix("\n"+answer, "\nend\n")
	if !complete {
		return nil, errFilesAnswer
	}
	// What follows the last "listed" was cut off by the limit.
	parts := strings.Split(answer+"\n", "\nlisted")
	var all []files.Listing
	for i, batch := range batches {
		lines := ""
		if i < len(parts)-1 {
			lines = strings.TrimPrefix(parts[i], "\n")
		}
		all = append(all, f.parseListings(batch, lines)...)
	}
	return all, nil
}

// pruning is an expression for find that is true for everything, and doesn't enter some folders.
func pruning(closed []string) []string {
	if len(closed) == 0 {
		return nil
	}
	words := []string{"("}
	for _, folder := range closed {
		words = append(words, "-path", folder, "-prune", "-o")
	}
	return append(words, "-name", "*", ")")
}

// parseListings sorts the lines of ls into the folders of a batch.
func (f There) parseListings(batch []string, lines string) []files.Listing {
	all := make([]files.Listing, len(batch))
	index := map[string]int{}
	for i, folder := range batch {
		index[folder] = i
	}
	broken := map[int]bool{}
	i := 0
	for line := range strings.Lines(lines) {
		line = strings.TrimSuffix(line, "\n")
		if line == "failed" {
			return make([]files.Listing, len(batch))
		}
		e, ok := f.parseEntry(line)
		if len(batch) > 1 && e.Path != "" {
			name, _, _ := strings.Cut(strings.TrimPrefix(e.Path, f.Dir+"/"), "/")
			i = index[f.Dir+"/"+name]
		}
		if !ok || !strings.HasPrefix(e.Path+"/", batch[i]+"/") { // a name has a line break in it
			broken[i] = true
		}
		all[i] = append(all[i], e)
	}
	for i := range all {
		if broken[i] || len(all[i]) > files.MostEntries {
			all[i] = nil
		}
	}
	return all
}

// parseEntry reads a line of ls -ldn: the mode, the number of links, the owner, the group, the size, the time and the path.
func (f There) parseEntry(line string) (e files.Entry, ok bool) {
	at := strings.Index(line, " "+f.Dir+"/")
	fields := strings.Fields(line[:max(at, 0)])
	if len(fields) < 5 || len(fields[0]) < 10 {
		return e, false
	}
	size, err := strconv.Atoi(fields[4])
	if err != nil || size < 0 {
		return e, false
	}
	e.Path = line[at+1:]
	switch mode := fields[0]; mode[0] {
	case 'd':
		e.Folder = true
	case 'l': // its size is the length of its text, which may itself contain an arrow
		start := max(len(e.Path)-size, 0)
		name, found := strings.CutSuffix(e.Path[:start], " -> ")
		if !found {
			return e, false
		}
		e.Path, e.Link = name, e.Path[start:]
	default:
		e.Size, e.Executable = int64(size), mode[3] == 'x'
	}
	return e, true
}

// Read implements [files.Store].
func (f There) Read(ctx context.Context, paths []string, mostText int64) ([]files.Content, error) {
	digestRoom := files.MostDigests
	if f.NoDigests {
		digestRoom = 0
	}
	lines := make([]string, len(paths))
	for i, path := range paths {
		lines[i] = path
		if strings.Contains(path, "\n") { // no file, for the script
			lines[i] = "/"
		}
	}
	answer, err := f.ask(ctx, fmt.Sprintf("contents %d %d %s", mostText, digestRoom, shell.Quote(strings.Join(lines, "\n"))))
	if err != nil {
		return nil, err
	}
	head, rest, complete := strings.Cut(answer, "\ntexts\n")
	lines = strings.SplitN(head, "\n", 3*len(paths)+1)
	if !complete || len(lines) < len(paths) {
		return nil, errFilesAnswer
	}
	found := map[string]files.Content{}
	var digested []string
	for _, line := range lines[len(paths):] {
		kind, line, _ := strings.Cut(line, " ")
		value, path, _ := strings.Cut(line, " ")
		if kind == "sum" && len(digested) > 0 {
			if c := found[digested[0]]; !c.Whole {
				c.Digest = value
				found[c.Real] = c
			}
			digested = digested[1:]
			continue
		}
		c := files.Content{Real: path, Folder: kind == "folder", Whole: kind == "text"}
		c.Size, err = strconv.ParseInt(value, 10, 64)
		if err != nil || c.Size < 0 || (c.Whole && c.Size > min(mostText, int64(len(rest)))) {
			return nil, errFilesAnswer
		}
		if c.Whole {
			c.Text, rest = rest[:c.Size], rest[c.Size:]
		}
		if kind == "digest" {
			digested = append(digested, path)
		}
		if !found[path].Whole { // several links can lead to one file
			found[path] = c
		}
	}
	if rest != "" || len(digested) > 0 {
		return nil, errFilesAnswer
	}
	all := make([]files.Content, len(paths))
	for i := range all {
		all[i] = found[lines[i]]
	}
	return all, nil
}
