package question

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Value is the value of a fact.
type Value struct {
	Value json.RawMessage
	// Secret is set if nobody may see the value.
	Secret bool
	// Err names the fact and says why it has no value.
	Err error
}

// Facts reads facts, in their order. The error is that of the connection.
func (a *Asker) Facts(ctx context.Context, wanted []facts.Wanted) ([]Value, error) {
	values := make([]Value, len(wanted))
	var read []int
	var probes []probe
	facts := make([]fact, len(wanted))
	for i, w := range wanted {
		f, err := a.fact(ctx, w, nodemap.Place{}, 0)
		if err == nil {
			err = f.probe.valid()
		}
		if values[i].Secret = f.secret; err != nil {
			values[i].Err = fmt.Errorf("%s: %w", w, err)
			continue
		}
		facts[i], read, probes = f, append(read, i), append(probes, f.probe)
	}
	all, err := a.ask(ctx, probes)
	if err != nil {
		return nil, err
	}
	for n, i := range read {
		value, err := facts[i].value(all[n])
		if err != nil {
			err = fmt.Errorf("%s: %w", wanted[i], err)
		}
		values[i].Value, values[i].Err = value, err
	}
	return values, ctx.Err()
}

// fact is how to read one.
type fact struct {
	probe  probe
	secret bool
	read   func(output []byte) (json.RawMessage, error)
	// hasSchema says that read expects JSON of a certain form, which masking may have destroyed.
	hasSchema bool
}

// value is the fact's value. Nothing that the command printed is in an error of a secret one.
func (f fact) value(s said) (json.RawMessage, error) {
	err := s.err
	if err == nil && s.status != 0 {
		err = message.Quoting(fmt.Sprintf("exit status %d", s.status), orSilent(s.words))
	}
	var value json.RawMessage
	if err == nil && len(bytes.TrimSpace(s.output)) == 0 && lastLines(s.words) != "" {
		// The last command of a pipe may succeed although the first one didn't run.
		err = message.Quoting("it printed no answer", lastLines(s.words))
	}
	switch {
	case err != nil:
	case s.isMasked && f.hasSchema:
		value, err = readMasked(s.output)
	default:
		value, err = f.read(s.output)
		err = message.Unexpected(err)
	}
	if err != nil && f.secret {
		return nil, fmt.Errorf("no answer (exit status %d); its output is hidden, because the fact is secret", s.status)
	}
	return value, err
}

// fact finds out how to read a fact: the map's own one or a built-in one.
func (a *Asker) fact(ctx context.Context, w facts.Wanted, place nodemap.Place, timeout nodemap.Duration) (fact, error) {
	if err := w.Check(a.Node.Facts); err != nil {
		return fact{}, err
	}
	own, ok := a.Node.Facts[w.Name]
	if !ok {
		return a.builtIn(w, place, timeout)
	}
	var schema *match.Pattern
	if own.Schema != nil {
		var err error
		if schema, err = match.Schema(own.Schema); err != nil {
			return fact{}, err
		}
	}
	return fact{
		probe: newProbe(own.Run, place.Over(own.Place), cmp.Or(timeout, own.Timeout), w.Args), secret: own.Secret, hasSchema: schema != nil,
		read: func(output []byte) (json.RawMessage, error) { return readOwn(ctx, output, schema) },
	}, nil
}

// readOwn reads what a fact of the map's prints. With a schema it is JSON. Without one only an object or a
// list is: the version 1.10 is a text.
func readOwn(ctx context.Context, output []byte, schema *match.Pattern) (json.RawMessage, error) {
	text := bytes.ToValidUTF8(bytes.TrimSpace(output), []byte("�"))
	isJSON := json.Valid(text)
	if schema == nil {
		if isJSON && (text[0] == '{' || text[0] == '[') {
			if err := match.Modest(text); err != nil {
				return nil, err
			}
			return text, nil
		}
		return json.Marshal(strings.ToValidUTF8(strings.TrimRight(string(output), "\n"), "�"))
	}
	if !isJSON {
		return nil, fmt.Errorf("it prints no JSON: %q", steps.Short(string(output)))
	}
	wrong, err := compare(ctx, schema, text)
	if len(wrong) > 0 {
		err = errors.New("its answer doesn't match its schema: " + match.Join(wrong))
	}
	if err != nil {
		return nil, err
	}
	return text, nil
}

// readMasked reads JSON with masked secrets. It becomes a string if one of those was a number, or a whole line.
func readMasked(output []byte) (json.RawMessage, error) {
	text := bytes.ToValidUTF8(bytes.TrimSpace(output), []byte("�"))
	if json.Valid(text) {
		return text, match.Modest(text)
	}
	return json.Marshal(string(text))
}

// builtIn is how to read a built-in fact.
func (a *Asker) builtIn(w facts.Wanted, place nodemap.Place, timeout nodemap.Duration) (fact, error) {
	if w.ListsReplaced() {
		return replacedPackages(w.Verbose), nil
	}
	known, _ := facts.Find(w.Name)
	args, err := known.Complete(w.Args)
	if err != nil {
		return fact{}, err
	}
	p := newProbe(nodemap.Command{Words: []string{"/bin/sh", "-c", known.Script()}}, place, timeout, args)
	p.args = append(p.args, "limit="+strconv.FormatFloat(p.limit.Seconds()*0.9, 'f', 1, 64))
	if p.OnDeployer() {
		p.here = a.native(known.Name, args)
	}
	return fact{probe: p, read: known.Read}, nil
}

// replacedPackages is how to read the fact package without a name.
func replacedPackages(verbose bool) fact {
	read := func(output []byte) (json.RawMessage, error) {
		found, err := facts.ReadReplaced(output, verbose)
		if err != nil {
			return nil, err
		}
		return json.Marshal(found)
	}
	return fact{probe: newProbe(nodemap.Command{Words: []string{"/bin/sh", "-c", facts.ReplacedScript()}}, nodemap.Place{}, 0, nil), read: read}
}

// newProbe is a command of the map's with its arguments.
func newProbe(c nodemap.Command, place nodemap.Place, timeout nodemap.Duration, args map[string]string) probe {
	p := probe{Place: place, words: command.Words(c, false), limit: timeout.Or(defaultLimit)}
	for _, name := range slices.Sorted(maps.Keys(args)) {
		p.args = append(p.args, name+"="+args[name])
	}
	return p
}
