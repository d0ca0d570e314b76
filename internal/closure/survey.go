package closure

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strconv"
	"strings"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// ErrNotBuilt says that the deployer's store lacks a system.
var ErrNotBuilt = errors.New("it is not built")

// Surveyor is what a survey needs of an open connection.
type Surveyor interface {
	Run(context.Context, remote.Script) error
}

// Survey is what a copy of a closure to a host would mean. Nothing was sent.
type Survey struct {
	// After are the closure's paths, Before those of the running closure; nil when unknown.
	Before, After []string
	// Sizes has the unpacked size of each path of both.
	Sizes storepath.Sizes
	// Label is the running system's nixos-version; empty when it has none.
	Label string
	// Newest is the number of the host's newest generation, NewestSystem its system; 0 and "" when
	// there is none.
	Newest       int
	NewestSystem string

	// Missing is how many paths the host lacks, MissingBytes their unpacked size.
	Missing      int
	MissingBytes int64
	// CachesAsked is whether the host's own caches answered in time how many of these they have:
	// InCaches.
	CachesAsked   bool
	InCaches      int
	InCachesBytes int64
	// Patches is an estimate; nil if a copy would send none.
	Patches *Patches

	// StoreFree is in bytes; -1 when unknown.
	StoreFree int64
	// Refusal is why a copy would fail; nil when nothing is known against it.
	Refusal error
	// Notes are things that the operator should know about a copy.
	Notes []string
	// Collects is the one of the Notes that says that a copy would collect garbage; empty if it would not.
	Collects string
}

// Survey asks a host what it lacks of a closure, how the closure differs from the running one, and what patches
// would save. It changes nothing. The error is [ErrNotBuilt] when the deployer's store lacks the
// closure.
func (e Engine) Survey(ctx context.Context, h Surveyor, toplevel string) (Survey, error) {
	if _, err := os.Stat(toplevel); err != nil {
		return Survey{}, ErrNotBuilt
	}
	paths, err := e.query(ctx, toplevel)
	if err != nil {
		return Survey{}, err
	}
	return e.survey(ctx, h, paths)
}

func (e Engine) runSurvey(ctx context.Context, h Surveyor, paths []narinfo.NarInfo, cacheWait int) (preflight, surveyed, error) {
	var answer bytes.Buffer
	inputs := e.questions(paths, cacheWait)
	inputs["against"] = e.Against
	text := program("survey.sh", inputs)
	if err := h.Run(ctx, remote.Script{Doing: "asking the host what would change", Text: text, Output: &answer, Most: mostPaths(paths)}); err != nil {
		return preflight{}, surveyed{}, err
	}
	return parseSurvey(answer.Bytes())
}

func (e Engine) survey(ctx context.Context, h Surveyor, paths []narinfo.NarInfo) (Survey, error) {
	lacks, said, err := e.runSurvey(ctx, h, paths, shortCacheWait)
	if err == nil && lacks.deservesLongerWait(paths) {
		lacks, said, err = e.runSurvey(ctx, h, paths, longCacheWait)
	}
	if err != nil {
		return Survey{}, err
	}
	s := compare(paths, lacks, said)
	if lacking := lacks.storeLacks(s.MissingBytes); lacking > 0 {
		automatic, err := collect(ctx, h, 0, nil)
		if err != nil {
			return Survey{}, err
		}
		if automatic {
			s.Collects = "the host's store needs " + bytesize.Text(lacking) + " more; it has min-free set, so a deploy collects garbage first, and fails if that is not enough"
			s.Notes = append(s.Notes, s.Collects)
		}
	}
	s.Refusal = lacks.refuses(paths, !e.NoCheck && s.Collects == "")
	if s.Patches, err = e.estimatePatches(ctx, h, lacks, paths); remote.IsLost(err) {
		return Survey{}, err
	} else if err != nil {
		s.Patches, s.Notes = nil, append(s.Notes, "a copy can't send patches: "+err.Error())
	}
	if s.Patches != nil {
		if s.Notes = append(s.Notes, s.Patches.lostBases()...); s.Patches.Paths == 0 {
			s.Patches = nil
		}
	}
	return s, nil
}

// surveyed is the answer of survey.sh.
type surveyed struct {
	runningRead  bool
	gone, came   []string
	goneSizes    storepath.Sizes
	label        string
	newest       int
	newestSystem string
}

// parseSurvey reads the answers of preflight.sh and survey.sh. An incomplete answer is an error.
func parseSurvey(output []byte) (preflight, surveyed, error) {
	const end = "preflight complete\n"
	at := bytes.Index(output, []byte(end))
	if at < 0 || (at > 0 && output[at-1] != '\n') {
		return preflight{}, surveyed{}, fmt.Errorf("reading what would change: the answer ends early, after %d bytes", len(output))
	}
	lacks, err := parsePreflight(output[:at+len(end)])
	if err != nil {
		return preflight{}, surveyed{}, err
	}
	var s surveyed
	var sizeLines []string
	complete := false
	lines := bufio.NewScanner(bytes.NewReader(output[at+len(end):]))
	lines.Buffer(nil, 1<<20)
	bad := func(format string, args ...any) (preflight, surveyed, error) {
		return preflight{}, surveyed{}, fmt.Errorf("reading what would change: "+format, args...)
	}
	for lines.Scan() {
		name, value, _ := strings.Cut(lines.Text(), " ")
		switch name {
		case "gone", "came":
			if err := validPath(value); err != nil {
				return bad("%s: %w", name, err)
			}
			list := map[string]*[]string{"gone": &s.gone, "came": &s.came}[name]
			*list = append(*list, value)
		case "gone-size":
			sizeLines = append(sizeLines, value)
		case "running-read":
			s.runningRead = true
		case "label":
			s.label = value
		case "newest":
			number, path, _ := strings.Cut(value, " ")
			n, err := strconv.Atoi(number)
			if err != nil || n < 1 {
				return bad("the newest generation %q", value)
			}
			s.newest, s.newestSystem = n, path
		case "surveyed":
			complete = true
		default:
			return bad("unexpected line %q", lines.Text())
		}
	}
	switch err := lines.Err(); {
	case err != nil:
		return bad("%w", err)
	case !complete:
		return bad("the answer ends early, after %d bytes", len(output))
	}
	if s.goneSizes, err = storepath.ParseSizes(s.gone, sizeLines); err != nil {
		return bad("%w", err)
	}
	return lacks, s, nil
}

// compare makes a survey of the deployer's closure and the host's answers.
func compare(paths []narinfo.NarInfo, lacks preflight, said surveyed) Survey {
	s := Survey{
		Label: said.label, Newest: said.newest, NewestSystem: said.newestSystem,
		StoreFree: lacks.storeFree, CachesAsked: lacks.cachesAsked,
	}
	s.After, s.Sizes = pathNames(paths), storepath.Sizes{}
	missing := lacks.lacks(paths)
	s.Missing, s.MissingBytes = len(missing), narBytes(missing)
	cached := only(missing, lacks.inCaches)
	s.InCaches, s.InCachesBytes = len(cached), narBytes(cached)
	for _, p := range paths {
		s.Sizes[p.StorePath] = narSize(p)
	}
	if said.runningRead {
		s.Before = append(lists.Without(s.After, said.came), said.gone...)
		maps.Copy(s.Sizes, said.goneSizes)
	}
	for _, cache := range lacks.dead {
		s.Notes = append(s.Notes, "a substituter of the host does not answer: "+cache)
	}
	if lacks.cachesSlow {
		s.Notes = append(s.Notes, "the host's substituters did not answer within 20 s which paths they have")
	}
	return s
}

// refuses says why a copy of a closure would fail. It returns nil when nothing is known against it.
func (p preflight) refuses(paths []narinfo.NarInfo, checksRoom bool) error {
	missing := p.lacks(paths)
	return cmp.Or(p.cannotStore(missing, checksRoom), p.lacksSignature(missing))
}
