// Package evaluation knows what the answer of `nix eval` depends on. It saves answers, and
// returns one again for as long as nothing that it depends on has changed. It also notices when
// several runs of Nix would read different sources.
package evaluation

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sourcegraph/conc"
	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evalcache"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/nix"
)

// Features lets Nix work where the new command line isn't enabled.
var Features = []string{"--extra-experimental-features", "nix-command flakes"}

// Cache says where answers are saved, and which Nix gives them.
type Cache struct {
	// Base is the user's cache directory, such as ~/.cache; "" when there is none.
	Base string
	// Nix is the path of the program that evaluates.
	Nix string
	// Env is the environment that it runs in.
	Env []string
	// Off is why no answer is reused or saved; "" if they are.
	Off string
}

// Question is what is evaluated, without the expression.
type Question struct {
	// Ref is the flake reference with the attribute, such as .#nodes.
	Ref string
	// Flags and Args are the arguments for Nix before and after the reference.
	Flags, Args []string
	// Options are the settings of Nix that Flags contain, as arguments.
	Options []string
	// Stderr receives what Nix prints; nil means nobody.
	Stderr io.Writer
	// Revision, if not nil, receives the flake's revision, also where no answer can be saved.
	Revision *Revision
}

// Answers returns saved answers to one question, and collects new ones to save.
type Answers struct {
	run child.Runner
	// cache is nil if no answer can be reused or saved; off is the reason.
	cache *evalcache.Cache
	off   error
	// metadata asks Nix what the flake's source is.
	metadata child.Command
	// options are settings as arguments.
	options []string
	// knownSettings is Nix's answer about its settings; nil if nobody has asked.
	knownSettings []byte
	source        source
	// content is our own hash of the files of local sources.
	content [sha256.Size]byte
	// parts are all that an answer depends on except the attribute and the expression.
	parts     [][]byte
	attribute string
	// before is the state of the source's files when the run began, and checked the last one of which it
	// is known that they have the same content.
	before, checked state
	// wasAtRest says that the source can't have changed between the metadata and that first state.
	wasAtRest bool
	// fresh and freshSystems are the answers of this run.
	fresh        map[evalcache.Key]Answer
	freshSystems map[evalcache.Key][]Part
}

// coarsestClock is how far the time of a write may lag behind, on file systems that round it.
const coarsestClock = 2 * time.Second

// Answer is what Nix printed: all of standard output, and standard error without progress.
type Answer struct {
	Stdout json.RawMessage `json:"stdout"`
	Stderr string          `json:"stderr"`
}

// ChoiceError says which argument or setting of the operator keeps answers from being reused.
type ChoiceError struct{ error }

// Open finds out what the answers to a question depend on. The error says why that isn't known.
func (c Cache) Open(ctx context.Context, run child.Runner, q Question) (*Answers, error) {
	flake, attribute, ok := strings.Cut(q.Ref, "#")
	if !ok {
		return nil, errors.New("the reference names no attribute")
	}
	flake = cmp.Or(flake, ".")
	a := &Answers{run: run, attribute: attribute, fresh: map[evalcache.Key]Answer{}, freshSystems: map[evalcache.Key][]Part{}}
	a.metadata = child.Command{
		Name: "nix", Subject: "nix flake metadata",
		Args: slices.Concat([]string{"flake", "metadata", "--json"}, Features, q.Flags, []string{flake}, q.Args),
	}
	began := time.Now()
	var metadata []byte
	var err error
	var asked conc.WaitGroup
	asked.Go(func() { metadata, err = a.lock(ctx, q.Stderr) })
	a.off = c.settle(ctx, a, q)
	asked.Wait()
	if err == nil && q.Revision != nil {
		*q.Revision = readRevision(metadata)
	}
	if err == nil {
		a.source, err = readSource(metadata, cmp.Or(child.Getenv(c.Env, "NIX_STORE_DIR"), "/nix/store"))
	}
	if err != nil {
		return nil, err
	}
	a.source.addCommitted()
	var lastWrite time.Time
	if a.before, lastWrite, err = stateOf(ctx, a.run, a.source); err != nil {
		return nil, err
	}
	a.wasAtRest = began.Sub(lastWrite) > coarsestClock && !a.source.canMove
	a.checked = a.before
	if a.content, err = contentOf(ctx, a.run, a.source.repositories, a.source.unhashed); err != nil {
		return nil, err
	}
	a.parts = append(a.parts, metadata, a.content[:], nix.Schema)
	if a.off == nil {
		a.cache, a.off = evalcache.Open(c.Base)
	}
	return a, nil
}

// lock returns the flake's metadata, for which Nix writes the lock file if it must. Nix 2.35 then describes the flake
// as it was without that change, so we ask again.
func (a *Answers) lock(ctx context.Context, stderr io.Writer) ([]byte, error) {
	c := a.metadata
	c.Stderr = stderr
	result, err := a.run.Run(ctx, c)
	if err == nil && wroteLock.Match(result.Stderr) {
		return a.ask(ctx, a.metadata)
	}
	return result.Stdout, err
}

var wroteLock = regexp.MustCompile(`(creating|updating) lock file`)

// settle finds out what answers depend on apart from the flake. The error says why none can be reused.
func (c Cache) settle(ctx context.Context, a *Answers, q Question) error {
	switch {
	case c.Off != "":
		return ChoiceError{errors.New(c.Off)}
	case slices.Contains(q.Flags, "--impure"):
		return ChoiceError{errors.New("evaluation isn't pure (--impure)")}
	case c.Base == "":
		return ChoiceError{errors.New("there is no cache directory: neither XDG_CACHE_HOME nor HOME is set")}
	}
	options, err := settingsIn(q.Args)
	if err != nil {
		return ChoiceError{err}
	}
	a.options = slices.Concat(options, q.Options)
	program, err := identity(c.Nix)
	if err != nil {
		return err
	}
	// Nix saves in this file what the user answered about flakes' own settings.
	answered, err := os.ReadFile(trustedSettings(c.Env))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	arguments, err := json.Marshal([][]string{q.Flags, q.Args})
	if err != nil {
		return err
	}
	var version, settings []byte
	var errs [2]error
	var asked conc.WaitGroup
	asked.Go(func() { version, errs[0] = a.ask(ctx, child.Command{Name: "nix", Args: []string{"--version"}}) })
	asked.Go(func() { settings, errs[1] = a.settings(ctx) })
	asked.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	a.knownSettings = settings
	a.parts = [][]byte{version, program, settings, answered, nixEnvironment(c.Env), arguments}
	if err := checkSettings(settings); err != nil {
		return ChoiceError{err}
	}
	return nil
}

// About turns to another attribute of the same flake. The answers so far are still saved.
func (a *Answers) About(attribute string) { a.attribute = attribute }

// Of is the same cache for another attribute, to look up and add answers; nil if a is.
func (a *Answers) Of(attribute string) *Answers {
	if a == nil {
		return nil
	}
	other := *a
	other.attribute = attribute
	return &other
}

// Off is why no answer is reused or saved; nil if they are.
func (a *Answers) Off() error { return a.off }

// Close closes the cache.
func (a *Answers) Close() error {
	if a.cache == nil {
		return nil
	}
	return a.cache.Close()
}

func (a *Answers) ask(ctx context.Context, c child.Command) ([]byte, error) {
	result, err := a.run.Run(ctx, c)
	return result.Stdout, err
}

// settings are those that Nix uses, from its files, its environment and its arguments.
func (a *Answers) settings(ctx context.Context) ([]byte, error) {
	// All versions so far know the old name of the command.
	out, err := a.ask(ctx, child.Command{Name: "nix", Subject: "nix show-config", Args: slices.Concat([]string{"show-config", "--json"}, Features, a.options)})
	if err != nil && ctx.Err() == nil {
		out, err = a.ask(ctx, child.Command{Name: "nix", Subject: "nix config show", Args: slices.Concat([]string{"config", "show", "--json"}, Features, a.options)})
	}
	return out, err
}

// identity tells program files of the same version apart.
func identity(program string) ([]byte, error) {
	path, err := filepath.EvalSymlinks(program)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "%s %d %d", path, info.Size(), info.ModTime().UnixNano()), nil
}

func (a *Answers) key(expression string) evalcache.Key {
	return evalcache.KeyOf(append(slices.Clone(a.parts), []byte(a.attribute), []byte(expression))...)
}

func (a *Answers) get(key evalcache.Key) ([]byte, error) {
	if a.cache == nil {
		return nil, nil
	}
	return a.cache.Get(key)
}

// Saved returns the saved answer to an expression; nil when there is none. The error says why
// there is one that can't be used.
func (a *Answers) Saved(expression string) (*Answer, error) {
	body, err := a.get(a.key(expression))
	if err != nil || body == nil {
		return nil, err
	}
	answer := &Answer{}
	return answer, json.Unmarshal(body, answer)
}

// Missing returns the derivations that the store no longer has. While it has one, it also has
// everything that this refers to.
func (a *Answers) Missing(ctx context.Context, derivations []string) ([]string, error) {
	if len(derivations) == 0 {
		return nil, nil
	}
	out, err := a.ask(ctx, child.Command{
		Name: "nix-store", Subject: "nix-store --check-validity", Args: slices.Concat([]string{"--check-validity", "--print-invalid"}, a.options, derivations),
	})
	return strings.Fields(string(out)), err
}

// ErrChanged says that the source has other content than when this run began, or had it meanwhile.
var ErrChanged = errors.New("the flake changed while it was evaluated")

// Unchanged returns an error unless Nix has read the same source since this run began. An edit that was
// undone, such as git stash in a hook, counts: Nix may have read it. It is fast while no file changes.
func (a *Answers) Unchanged(ctx context.Context) error {
	now, _, unread := stateOf(ctx, a.run, a.source)
	if unread == nil && now == a.checked && !a.source.canMove {
		return nil
	}
	if err := a.sameContent(ctx); err != nil {
		return err
	}
	if unread != nil || now.files != a.before.files { // a file has gone away meanwhile, or was written
		return ErrChanged
	}
	a.checked = now
	return nil
}

// sameContent returns an error unless the source has the content with which this run began.
func (a *Answers) sameContent(ctx context.Context) error {
	metadata, err := a.ask(ctx, a.metadata)
	if err != nil {
		return err
	}
	content, err := contentOf(ctx, a.run, a.source.repositories, a.source.unhashed)
	if err == nil && (content != a.content || !bytes.Equal(metadata, a.source.document)) {
		err = ErrChanged
	}
	return err
}

// Add takes the result of an evaluation, for [Answers.Save].
func (a *Answers) Add(expression string, result child.Result) {
	a.fresh[a.key(expression)] = Answer{result.Stdout, WithoutProgress(result.Stderr)}
}

// Save saves the answers of this run. Nix reads the source once to name it, and once more to
// evaluate it. An edit in between that is undone since would save the answer to other content
// under this key. So no file may have changed, and the source must still have the name of the key.
func (a *Answers) Save(ctx context.Context) error {
	if a.cache == nil || len(a.fresh) == 0 && len(a.freshSystems) == 0 {
		return nil
	}
	// Asked here and not before each use, since the key of a saved answer stands for the same flake.nix.
	texts, err := a.flakeTexts(ctx)
	if err != nil {
		return err
	}
	if err := checkFlake(strings.Join(texts, "")); err != nil {
		return ChoiceError{err}
	}
	if !a.wasAtRest {
		if err := a.sameContent(ctx); err != nil {
			return err
		}
	}
	now, _, err := stateOf(ctx, a.run, a.source)
	if err != nil {
		return err
	}
	if now != a.before {
		return ErrChanged
	}
	entries := map[evalcache.Key]any{}
	for key, answer := range a.fresh {
		entries[key] = answer
	}
	for key, parts := range a.freshSystems {
		entries[key] = a.withSaved(key, parts)
	}
	for key, entry := range entries {
		body, err := json.Marshal(entry)
		if err == nil {
			err = a.cache.Put(key, body)
		}
		if err != nil {
			return fmt.Errorf("saving the evaluation: %w", err)
		}
	}
	return nil
}

// flakeTexts returns the flake.nix that Nix reads, from each place where it may do so.
func (a *Answers) flakeTexts(ctx context.Context) (all []string, err error) {
	for _, path := range a.source.flakes {
		if text, err := os.ReadFile(path); err == nil { // newer Nix makes no copy
			all = append(all, string(text))
		}
	}
	if len(all) > 0 {
		return all, nil
	}
	text, err := a.ask(ctx, child.Command{
		Name: "nix", Subject: "reading flake.nix", Env: []string{a.lockedVariable()},
		Args: slices.Concat([]string{"eval", "--raw", "--impure"}, Features, a.options, []string{"--expr", "builtins.readFile (" + lockedFlake + ")"}),
	})
	return []string{string(text)}, err
}

func (a *Answers) lockedVariable() string {
	return "LOCKED_FLAKE=" + gjson.GetBytes(a.source.document, "locked").Raw
}

// lockedFlake is the path of flake.nix in the locked source that [Answers.lockedVariable] names.
const lockedFlake = `with builtins; let locked = fromJSON (getEnv "LOCKED_FLAKE"); in
  "${fetchTree (removeAttrs locked [ "dir" "__final" ])}/${locked.dir or "."}/flake.nix"`

// progressWords begin the lines in which Nix reports its own work during an evaluation.
// Other lines come from what is evaluated, such as warnings and traces.
var progressWords = []string{"building ", "copying ", "downloading ", "unpacking ", "fetching ", "these ", "this path", "this derivation", "  /nix/store/"}

// WithoutProgress returns the lines that an evaluation prints each time.
func WithoutProgress(stderr []byte) string {
	return lists.WithoutLines(string(stderr), func(line string) bool {
		return Busy(line) || slices.ContainsFunc(progressWords, func(word string) bool { return strings.HasPrefix(line, word) })
	})
}

// Busy reports whether Nix says in a line that it waits for another process. Without a daemon,
// processes that write to the store at the same time do so all the time.
func Busy(line string) bool {
	return strings.HasPrefix(line, "warning: ") && strings.Contains(line, "SQLite database") && strings.Contains(line, "is busy")
}
