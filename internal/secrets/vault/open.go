package vault

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

const (
	// commandLimit is how long a command may take to print a secret. It may wait for a finger on a key.
	commandLimit = time.Minute
	// handLimit is how long [AtHand] waits for a file.
	handLimit = 2 * time.Second
	// readers is how many secrets are read at once.
	readers = 8
	// mostNamed is how many nodes an error names.
	mostNamed = 5
)

// Error says which secrets can't be read, all at once.
type Error struct {
	Problems []Problem
	// Others has the secrets that could be read.
	Others *Vault
}

// Problem is a secret that can't be read.
type Problem struct {
	Source nodemap.Source
	// Uses are the places in the map that need it, such as `nodes.web.secrets.db`.
	Uses []string
	Why  error
}

func (e *Error) Error() string { return "no host was contacted, because " + e.List() }

// List describes the problems, one after the other.
func (e *Error) List() string {
	var all strings.Builder
	if len(e.Problems) == 1 {
		all.WriteString("a secret can't be read")
	} else {
		fmt.Fprintf(&all, "%d secrets can't be read", len(e.Problems))
	}
	for _, p := range e.Problems {
		fmt.Fprintf(&all, "\n%s: %s: %v", few(p.Uses), p.Source, p.Why)
	}
	return all.String()
}

// few names the first of many.
func few(names []string) string { return lists.Some(names, mostNamed, mostNamed) }

// Evaluate returns the values of options. Its error has none of them.
type Evaluate func(context.Context, []nodemap.KeyText) (map[nodemap.KeyText]redact.Secret, error)

// Open reads the secrets of these nodes, each distinct one once. The deployer's programs run as local says. evaluate is
// called once, if any secret is an option. The error is an [*Error] if secrets can't be read.
func Open(ctx context.Context, local child.Local, nodes []nodemap.Node, evaluate Evaluate) (*Vault, error) {
	return open(ctx, local, nodes, evaluate, commandLimit)
}

func open(ctx context.Context, local child.Local, nodes []nodemap.Node, evaluate Evaluate, limit time.Duration) (*Vault, error) {
	wanted := problems(nodes)
	if len(wanted) == 0 {
		return nil, nil
	}
	guard()
	sources := make([]nodemap.Source, len(wanted))
	var options []nodemap.KeyText
	for i, p := range wanted {
		if sources[i] = p.Source; p.Source.Option != (nodemap.KeyText{}) {
			options = append(options, p.Source.Option)
		}
	}
	r := reader{local: local, keys: NewKeys(ctx, local).ring, digests: new(sync.Map)}
	if len(options) > 0 {
		r.options, r.unread = evaluate(ctx, options)
	}
	texts, failures := r.readAll(ctx, sources, limit)
	if err := ctx.Err(); err != nil {
		return nil, context.Cause(ctx)
	}
	found := &Vault{texts: map[string]redact.Secret{}, digests: map[string]string{}}
	for file, digest := range r.digests.Range {
		found.digests[file.(string)] = fmt.Sprintf("%.12x", digest)
	}
	for i, p := range wanted {
		if wanted[i].Why = failures[i]; failures[i] == nil {
			found.texts[p.Source.Key()] = texts[i]
		}
	}
	failed := slices.DeleteFunc(wanted, func(p Problem) bool { return p.Why == nil })
	if len(failed) > 0 {
		return nil, &Error{failed, found}
	}
	return found, nil
}

// AtHand returns those secrets of the nodes that regular files have and that can be read now. It is for a run that needs none,
// but should hide them: so it starts no command, and reports no error.
func AtHand(ctx context.Context, local child.Local, nodes []nodemap.Node) *Vault {
	var sources []nodemap.Source
	for _, p := range problems(nodes) {
		file := cmp.Or(p.Source.Age, p.Source.File)
		if info, err := os.Stat(reader{local: local}.path(file)); err == nil && info.Mode().IsRegular() {
			sources = append(sources, p.Source)
		}
	}
	if len(sources) == 0 {
		return nil
	}
	guard()
	texts, _ := reader{local: local, keys: newKeys(ctx, local, true).ring}.readAll(ctx, sources, handLimit)
	found := map[string]redact.Secret{}
	for i, text := range texts {
		if !text.IsZero() {
			found[sources[i].Key()] = text
		}
	}
	return New(found)
}

// readAll returns for each source its text, or why it can't be read within the limit.
func (r reader) readAll(ctx context.Context, sources []nodemap.Source, limit time.Duration) (texts []redact.Secret, failures []error) {
	if slices.ContainsFunc(sources, func(s nodemap.Source) bool { return len(s.Command) > 0 }) {
		defer showToChildren()()
	}
	var named []string
	for _, source := range sources {
		named = append(append(named, source.Age), source.Command...)
	}
	_ = command.Verify(ctx, r.local, named...) // one run of Nix answers for all; each read reports its own problem
	texts, failures = make([]redact.Secret, len(sources)), make([]error, len(sources))
	read := func(i int) {
		limited, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it took longer than %v", limit))
		defer cancel()
		texts[i], failures[i] = r.read(limited, sources[i])
	}
	// A password manager that is locked asks for each secret by itself if all are read at once. So each program has to
	// answer once before it is asked for more.
	first, rest := pool.New(), pool.New().WithMaxGoroutines(readers)
	var later []int
	programs := map[string]bool{}
	for i, source := range sources {
		switch {
		case len(source.Command) == 0:
			rest.Go(func() { read(i) })
		case !programs[source.Command[0]]:
			programs[source.Command[0]] = true
			first.Go(func() { read(i) })
		default:
			later = append(later, i)
		}
	}
	first.Wait()
	for _, i := range later {
		rest.Go(func() { read(i) })
	}
	rest.Wait()
	return texts, failures
}

// problems are all secrets of the nodes, with the places that need them. Each is a problem until it is read.
func problems(nodes []nodemap.Node) []Problem {
	var all []Problem
	places := map[string]int{}
	for _, node := range nodes {
		for place, source := range node.SecretPlaces() {
			source.Secret = "" // it is the text's origin that counts, not its name
			key := source.Key()
			i, known := places[key]
			if !known {
				i = len(all)
				places[key] = i
				all = append(all, Problem{Source: source})
			}
			all[i].Uses = append(all[i].Uses, "nodes."+node.Name+"."+place)
		}
	}
	return all
}
