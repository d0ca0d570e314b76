package vault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// Login is a node whose login user becomes root.
type Login struct {
	Node, User string
	Elevate    nodemap.Elevation
}

// Password is that of a stage.
type Password struct {
	// Text is zero for none.
	Text redact.Secret
	// From names the source, also one that gave nothing; empty if there is no source.
	From string
}

// Operator says where the passwords come from that have no source in the map. It has at most one source.
type Operator struct {
	// Ask asks a person. An empty answer is no password.
	Ask func(ctx context.Context, question string) (redact.Secret, error)
	// File has one password for all nodes. Errors call it FileFrom, in case somebody has taken the password for its path.
	File, FileFrom string
	// Command prints the password for the node in $1 and the user in $2, or nothing for none. It is a script for sh, or
	// the path of a program that gets these arguments.
	Command string
}

// wish is one distinct password, with the places that get it.
type wish struct {
	source nodemap.Source
	// from names the source in errors, account and name a password that a person types.
	from, account, name string
	// optional says that an empty one is none.
	optional bool
	nodes    []string
	places   []*Password
}

// Passwords reads the passwords by which login users become root, each distinct one once. It returns them by node, one for
// each stage; a stage may have none.
func Passwords(ctx context.Context, local child.Local, logins []Login, operator Operator) (map[string][]Password, error) {
	found := map[string][]Password{}
	wishes, err := operator.wishes(logins, found)
	if err != nil || len(wishes) == 0 {
		return nil, err
	}
	guard()
	// Nobody should type a password only to learn that another one can't be read.
	typed := lists.Filter(wishes, func(w *wish) bool { return w.account != "" })
	stored := lists.Filter(wishes, func(w *wish) bool { return w.account == "" })
	sources := lists.Map(stored, func(w *wish) nodemap.Source { return w.source })
	texts, failures := reader{local: local, keys: NewKeys(ctx, local).ring}.readAll(ctx, sources, commandLimit)
	var problems []string
	for i, w := range stored {
		if err = failures[i]; err == nil || w.optional && errors.Is(err, errEmpty) {
			err = w.grant(texts[i])
		}
		if err != nil {
			problems = append(problems, fmt.Sprintf("%s: %s: %v", few(w.nodes), w.from, err))
		}
	}
	if len(problems) > 0 {
		return nil, errors.New("no host was contacted, because a password can't be read\n" + strings.Join(problems, "\n"))
	}
	for _, w := range typed {
		text, err := operator.Ask(ctx, w.question())
		if err == nil {
			err = w.grant(text)
		}
		if err != nil {
			return nil, fmt.Errorf("asking for the %s: %w", w.question(), err)
		}
	}
	return found, nil
}

// wishes returns the distinct passwords of the logins. Their places are in found.
func (o Operator) wishes(logins []Login, found map[string][]Password) ([]*wish, error) {
	var all []*wish
	known := map[string]*wish{}
	for _, l := range logins {
		found[l.Node] = make([]Password, len(l.Elevate))
		for i := range l.Elevate {
			w, key := o.wish(l, i)
			switch first := known[key]; {
			case w == nil:
				continue
			case first == nil:
				all, known[key] = append(all, w), w
			case first.name != w.name:
				return nil, fmt.Errorf("%s has one password, but `password.name` says that %s and %s need different ones; use --ask-password, or select the nodes of one password with --on", w.from, first.nodes[0], l.Node)
			default:
				w = first
			}
			w.nodes, w.places = slices.Compact(append(w.nodes, l.Node)), append(w.places, &found[l.Node][i])
		}
	}
	return all, nil
}

// wish returns the password of a stage, and a key that is the same for the same one; nil if the stage gets none.
func (o Operator) wish(l Login, stage int) (_ *wish, key string) {
	password, account := l.Elevate[stage].Password, l.Elevate.Account(stage, l.User)
	switch source, mapped := password.Source(); {
	case mapped:
		return &wish{source: source, from: password.String()}, source.Key()
	case l.Elevate.Caller(stage, l.User) == nodemap.Root:
	case o.Ask != nil:
		return &wish{from: "--ask-password", account: account, name: password.Name}, "typed " + account + " " + password.Name
	case o.File != "":
		source.File = o.File
		return &wish{source: source, from: o.FileFrom, name: password.Name}, "given"
	case o.Command != "":
		script := o.Command
		if !strings.ContainsFunc(script, unicode.IsSpace) {
			script += ` "$@"`
		}
		source.Command = []string{"/bin/sh", "-c", script, "sh", l.Node, account}
		// Errors don't quote the script: it may be `echo PASSWORD`.
		return &wish{source: source, from: "the password command", optional: true}, source.Key()
	}
	return nil, ""
}

func (w *wish) question() string {
	name := ""
	if w.name != "" {
		name = fmt.Sprintf(" %q", w.name)
	}
	return fmt.Sprintf("password%s of %s on %s", name, w.account, few(w.nodes))
}

// grant gives the password to its places, without the end of its line.
func (w *wish) grant(text redact.Secret) error {
	line := strings.TrimSuffix(strings.TrimSuffix(string(input.Decode([]byte(text.Reveal()))), "\n"), "\r")
	switch {
	case strings.ContainsAny(line, "\r\n"):
		return errors.New("the password has a newline, and a host would take each line for another try; give one line, as `head -n 1` does")
	case strings.ContainsFunc(line, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }):
		return errors.New("the password has a control character, which a host would not read as part of it")
	}
	if err := input.Password.Check(int64(len(line))); err != nil {
		return err
	}
	for _, place := range w.places {
		*place = Password{redact.New(line), w.from}
	}
	return nil
}
