package evaluation

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// SnapshotFunction is the Nix function that turns [Snapshot.Graph] into the flake's outputs; see snapshot.nix.
//
//go:embed snapshot.nix
var SnapshotFunction string

// Snapshot is a flake as this machine's Nix sees it, in a form that another machine can evaluate to the same result.
type Snapshot struct {
	// Graph is the JSON for [SnapshotFunction], and Sources are what its indices mean. The first is the flake's own, which
	// this machine's store has.
	Graph   string
	Sources []Source
	// Platform is this machine's, by which Nix looks up the attribute of a reference.
	Platform string
	// Options are the arguments that give another Nix those of our settings that change the language.
	Options []string

	answers *Answers
	options []string

	fetching sync.Mutex
	fetched  map[int]error
}

// Portable says why another machine might get other answers to the question; nil if they only depend on a [Snapshot].
func (a *Answers) Portable(ctx context.Context, q Question) error {
	_, _, err := a.portableSettings(ctx, q)
	if err == nil {
		_, err = readGraph(a.source.document, a.source.store)
	}
	return err
}

// portableSettings returns Nix's settings as JSON, and those that the question sets as arguments.
func (a *Answers) portableSettings(ctx context.Context, q Question) (settings []byte, options []string, err error) {
	if slices.Contains(slices.Concat(q.Flags, q.Args), "--impure") {
		return nil, nil, errors.New("with --impure, a system can depend on this machine's files and environment")
	}
	// --refresh has done its work when the flake is locked.
	options, err = settingsIn(slices.DeleteFunc(slices.Clone(q.Args), func(arg string) bool { return arg == "--refresh" }))
	if err != nil {
		return nil, nil, fmt.Errorf("%w may change the result, and can't be passed on", err)
	}
	options = slices.Concat(options, q.Options)
	if a.knownSettings == nil {
		a.options = options
		if a.knownSettings, err = a.settings(ctx); err != nil {
			return nil, nil, err
		}
	}
	if err := checkSettings(a.knownSettings); err != nil {
		return nil, nil, err
	}
	texts, err := a.flakeTexts(ctx)
	if err != nil {
		return nil, nil, err
	}
	return a.knownSettings, options, checkFlake(strings.Join(texts, ""))
}

// Snapshot describes the flake as it was when the answers were opened, and copies it to the store. config is the flake's
// accepted nixConfig, and scratch a private folder.
func (a *Answers) Snapshot(ctx context.Context, q Question, config [][2]string, scratch string) (*Snapshot, error) {
	settings, options, err := a.portableSettings(ctx, q)
	if err != nil {
		return nil, err
	}
	g, err := readGraph(a.source.document, a.source.store)
	if err != nil {
		return nil, err
	}
	s := &Snapshot{Sources: g.Sources, Options: languageOptions(settings, config), answers: a, options: options, fetched: map[int]error{0: nil}}
	var env []string
	if g.Sources[0].fetch.isLocal() {
		// Nix remembers the hash of a clean tree by its commit, even if the files differ; see [contentOf].
		env = []string{"XDG_CACHE_HOME=" + scratch, "NIX_CACHE_HOME=" + filepath.Join(scratch, "nix")}
	}
	var own struct {
		Path, Platform, Version string
		Names                   []string
	}
	const describe = `with builtins; let tree = fetchTree given; in { path = tree.outPath; names = attrNames tree; platform = currentSystem; version = nixVersion; }`
	err = s.eval(ctx, env, g.Sources[0].fetch, describe, &own)
	if err != nil {
		return nil, err
	}
	g.NixVersion, s.Platform = own.Version, own.Platform
	modified, err := a.lockModified(ctx)
	if err != nil {
		return nil, err
	}
	if own.Path != g.Sources[0].Path {
		return nil, errors.New("the flake's files are not those that Nix has hashed, as happens when git is told to ignore a change (assume-unchanged, skip-worktree)")
	}
	for _, name := range own.Names {
		if !slices.Contains(copiedInfo, name) && !slices.Contains(derivedInfo, name) {
			return nil, fmt.Errorf("your Nix gives flakes the attribute self.%s, which this version of deploy-ssh doesn't know", name)
		}
	}
	if modified { // the revision no longer describes what is evaluated, so Nix hides it
		g.Nodes[g.Root].Info = g.Nodes[g.Root].Info.without("rev", "shortRev", "revCount")
	}
	if err := s.locateRelative(ctx, g, modified); err != nil {
		return nil, err
	}
	g.VersionReader = versionReader(os.DirFS(own.Path))
	text, err := json.Marshal(g)
	s.Graph = string(text)
	return s, err
}

var readsVersion = regexp.MustCompile(`(?m)^[^#\n]*\b(builtins|lib)\.nixVersion\b`)

// versionReader returns a Nix file of a source that reads the version of Nix; empty if it finds none. We don't search
// inputs, because nixpkgs reads the version only to check that it is recent enough.
func versionReader(source fs.FS) (file string) {
	_ = fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || !strings.HasSuffix(name, ".nix") {
			return nil
		}
		text, _ := fs.ReadFile(source, name)
		if bytes.Contains(text, []byte("nixVersion")) && readsVersion.Match(text) {
			file = name
			return fs.SkipAll
		}
		return nil
	})
	return file
}

// lockModified reports whether Nix uses another lock file than the flake has, as with --override-input. It fails if the
// flake has changed.
func (a *Answers) lockModified(ctx context.Context) (bool, error) {
	c := a.metadata
	c.Args = slices.DeleteFunc(slices.Clone(c.Args), func(arg string) bool { return arg == "--quiet" })
	result, err := a.run.Run(ctx, c)
	if err == nil && !bytes.Equal(result.Stdout, a.source.document) {
		err = ErrChanged
	}
	// Only this warning shows it; see forceDirty in Nix's flake.cc.
	return bytes.Contains(result.Stderr, []byte("not writing modified lock file")), err
}

// observe describes some inputs of a flake as Nix does to its `outputs`.
const observe = `with builtins; let flake = getFlake given.url; in mapAttrs (_: way:
  let node = foldl' (node: name: node.inputs.${name}) flake way; info = node.sourceInfo or node; in
  { path = node.outPath; infoPath = info.outPath; info = removeAttrs info [ "outPath" ]; }) given.ways`

// locateRelative asks Nix about the inputs that are relative paths, because its versions spell those differently. Nix can
// only be asked about a flake with its own lock file.
func (s *Snapshot) locateRelative(ctx context.Context, g *graph, lockModified bool) error {
	ways := map[string][]string{}
	for _, key := range slices.Sorted(maps.Keys(g.Nodes)) {
		node := g.Nodes[key]
		if node.Relative && lockModified {
			return fmt.Errorf("the input %s is a relative path, which can't be combined with --override-input or a lock file that is out of date", strings.Join(node.way, "/"))
		}
		if node.Relative {
			ways[key] = node.way
		}
	}
	if len(ways) == 0 {
		return nil
	}
	url := gjson.GetBytes(s.answers.source.document, "url").Str
	if g.Sources[0].fetch.isLocal() {
		url = gjson.GetBytes(s.answers.source.document, "resolvedUrl").Str
	}
	var seen map[string]struct {
		Path, InfoPath string
		Info           attributes
	}
	if err := s.eval(ctx, nil, map[string]any{"url": url, "ways": ways}, observe, &seen); err != nil {
		return err
	}
	for key := range ways {
		node := g.Nodes[key]
		top := g.Sources[node.Source].Path
		suffix, inside := strings.CutPrefix(seen[key].Path, top)
		infoSuffix, infoInside := strings.CutPrefix(seen[key].InfoPath, top)
		if !inside || !infoInside {
			return fmt.Errorf("the input %s is at %s, which is not in the source of its parent", strings.Join(node.way, "/"), seen[key].Path)
		}
		node.Suffix, node.InfoSuffix, node.Info = &suffix, infoSuffix, seen[key].Info
	}
	return nil
}

// Fetch makes sure that this machine's store has a source. It may be called from several goroutines.
func (s *Snapshot) Fetch(ctx context.Context, index int) error {
	s.fetching.Lock()
	defer s.fetching.Unlock()
	err, tried := s.fetched[index]
	if tried {
		return err
	}
	source := s.Sources[index]
	missing, err := s.answers.Missing(ctx, []string{source.Path})
	if err == nil && len(missing) > 0 {
		var path string
		err = s.eval(ctx, nil, source.fetch, `(builtins.fetchTree given).outPath`, &path)
		if err == nil && path != source.Path {
			err = errors.New("its content is not what the lock file says")
		}
	}
	if ctx.Err() == nil {
		s.fetched[index] = err
	}
	return err
}

// eval evaluates an expression on this machine. The value of `given` travels in the environment, since it can have a
// credential.
func (s *Snapshot) eval(ctx context.Context, env []string, given any, expression string, result any) error {
	text, err := json.Marshal(given)
	if err != nil {
		return err
	}
	answer, err := s.answers.ask(ctx, child.Command{
		Name: "nix", Subject: "nix eval", Env: append(slices.Clip(env), "GIVEN="+string(text)),
		Args: slices.Concat([]string{"eval", "--json", "--impure"}, Features, s.options,
			[]string{"--expr", `let given = builtins.fromJSON (builtins.getEnv "GIVEN"); in ` + expression}),
	})
	if err != nil {
		return err
	}
	return json.Unmarshal(answer, result)
}

// languageFeatures are the experimental features that an expression can use. The others are about the machine.
var languageFeatures = []string{
	"blake3-hashes", "ca-derivations", "coerce-integers", "dynamic-derivations", "fetch-closure", "git-hashing", "impure-derivations",
	"parse-toml-timestamps", "pipe-operator", "pipe-operators",
}

// languageSettings decide what evaluates. No other setting leaves this machine, because some are credentials.
var languageSettings = []string{"abort-on-warn", "allow-import-from-derivation", "max-call-depth"}

// languageOptions returns the arguments for [Snapshot.Options], from `nix show-config --json` and the flake's nixConfig.
func languageOptions(settings []byte, config [][2]string) (args []string) {
	features := lists.Map(gjson.GetBytes(settings, "experimental-features.value").Array(), gjson.Result.String)
	for _, name := range languageSettings {
		if setting := gjson.GetBytes(settings, name); setting.Get("value").Raw != setting.Get("defaultValue").Raw {
			args = append(args, "--option", name, setting.Get("value").String())
		}
	}
	for _, setting := range config {
		if strings.TrimPrefix(setting[0], "extra-") == "experimental-features" {
			features = append(features, strings.Fields(setting[1])...)
		} else if slices.Contains(languageSettings, setting[0]) {
			args = append(args, "--option", setting[0], setting[1])
		}
	}
	features = slices.DeleteFunc(features, func(feature string) bool { return !slices.Contains(languageFeatures, feature) })
	return append(args, "--extra-experimental-features", strings.Join(append(features, "nix-command", "flakes"), " "), "--option", "pure-eval", "true")
}
