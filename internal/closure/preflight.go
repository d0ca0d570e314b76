package closure

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/nix-community/go-nix/pkg/narinfo/signature"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// preflight is the answer of preflight.sh, before anything is sent.
type preflight struct {
	missing []string // paths of the closure that the host lacks
	// storeFree is in bytes; -1 when unknown.
	storeFree int64
	// compresses says that the store's file system compresses files.
	compresses bool
	// readOnly is the mount point when the store is on a read-only file system; then the answer
	// has nothing else.
	readOnly string
	// untrusted is the user's name if the store doesn't trust this user. takesUnsigned and trustedKeys are then from the user's
	// settings of Nix, and the daemon may have others.
	untrusted     string
	takesUnsigned bool
	trustedKeys   []string
	behindDaemon  bool // the user's Nix doesn't open the store itself
	noNix         bool // the host has no nix command
	notLinux      bool // it has no /proc, and its head reads more than it prints
	zstd          bool // it has zstd
	noScratch     bool // the user can't write beside the store
	leftovers     bool // see leftovers.sh
	capacity      capacity
	// caches are the host's substituters that answer, dead the others with the reason.
	caches, dead []string
	// cachesAsked is whether the caches answered which missing paths they have: inCaches. With cachesSlow, the time ran out.
	cachesAsked, cachesSlow bool
	inCaches                []string
}

// lacks returns those of the paths that the host lacks.
func (p preflight) lacks(paths []narinfo.NarInfo) []narinfo.NarInfo {
	return only(paths, p.missing)
}

// unsigned returns the paths that the store would probably refuse from this user, and that none of its caches has.
func (p preflight) unsigned(paths []narinfo.NarInfo) []narinfo.NarInfo {
	if p.untrusted == "" || p.takesUnsigned {
		return nil
	}
	cached := lists.Set(p.inCaches)
	return lists.Filter(paths, func(info narinfo.NarInfo) bool { return !cached[info.StorePath] && !signedBy(info, p.trustedKeys) })
}

// lacksSignature is the forecast that the store will refuse one of these paths. A copy asks the daemon instead.
func (p preflight) lacksSignature(missing []narinfo.NarInfo) error {
	unsigned := p.unsigned(missing)
	if len(unsigned) == 0 {
		return nil
	}
	return &UnsignedError{User: p.untrusted, Reason: unsigned[0].StorePath + " lacks a signature by a key that the host trusts"}
}

// signedBy reports whether a path has a signature by one of the named keys, or needs none because
// its name proves its content.
func signedBy(p narinfo.NarInfo, keys []string) bool {
	return p.CA != "" || slices.ContainsFunc(p.Signatures, func(s signature.Signature) bool { return slices.Contains(keys, s.Name) })
}

// mayFetch reports for each missing path whether the host's own caches may have it.
func (p preflight) mayFetch() map[string]bool {
	if len(p.caches) > 0 && !p.cachesAsked {
		return lists.Set(slices.DeleteFunc(slices.Clone(p.missing), isDerivation))
	}
	return lists.Set(p.inCaches)
}

// ask finds out what the host lacks, and which of its caches answer. A copy waits in vain for slow caches only once.
func (t *transfer) ask(ctx context.Context) error {
	err := t.runPreflight(ctx, shortCacheWait)
	if err != nil || t.waitedInVain || !t.host.deservesLongerWait(t.paths) {
		return err
	}
	t.job.Meter("waiting for the host's caches")
	silent := len(t.host.dead)
	err = t.runPreflight(ctx, longCacheWait)
	t.waitedInVain = err == nil && len(t.host.dead) >= silent
	return err
}

func (t *transfer) runPreflight(ctx context.Context, cacheWait int) error {
	var answer bytes.Buffer
	inputs := t.questions(t.paths, cacheWait)
	inputs["verifies"] = t.job.asksForLeftovers()
	inputs["run"] = t.job.Run
	inputs["needs"] = Job{Needs: t.job.Needs}.lines()
	text := program("ask.sh", inputs)
	err := t.h.Run(ctx, remote.Script{Doing: "asking the host which paths it needs", Text: text, Output: &answer, Most: mostPaths(t.paths)})
	if err == nil {
		t.host, err = parsePreflight(answer.Bytes())
	}
	t.leftovers = t.leftovers || t.host.leftovers
	return err
}

// mostPaths is how many bytes a host may answer to a question about paths: a few lines about each.
func mostPaths(paths []narinfo.NarInfo) int64 {
	const lines, word = 4, 16
	most := int64(remote.MostAnswer)
	for _, p := range paths {
		most += lines * int64(word+len(p.StorePath))
	}
	return most
}

// questions are the variables of preflight.sh.
func (e Engine) questions(paths []narinfo.NarInfo, cacheWait int) shell.Vars {
	return shell.Vars{"paths": pathLines(paths), "caches": !e.NoSubstitute, "cache_wait": cacheWait, "verifies": false}
}

// parsePreflight reads the answer of preflight.sh. An incomplete answer is an error, because it must
// not pass for "nothing is missing".
func parsePreflight(output []byte) (preflight, error) {
	p := preflight{storeFree: -1}
	complete := false
	limits := map[string]int64{}
	flags := map[string]*bool{
		"no-scratch": &p.noScratch, "no-nix": &p.noNix, "not-linux": &p.notLinux, "leftovers": &p.leftovers, "zstd": &p.zstd,
		"store-compresses": &p.compresses, "caches-slow": &p.cachesSlow, "caches-asked": &p.cachesAsked, "preflight": &complete,
		"takes-unsigned": &p.takesUnsigned, "behind-daemon": &p.behindDaemon,
	}
	lines := bufio.NewScanner(bytes.NewReader(output))
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		name, value, _ := strings.Cut(lines.Text(), " ")
		switch name {
		case "missing", "in-cache":
			if err := validPath(value); err != nil {
				return preflight{}, fmt.Errorf("reading what the host lacks: %w", err)
			}
			list := map[string]*[]string{"missing": &p.missing, "in-cache": &p.inCaches}[name]
			*list = append(*list, value)
		case "store-free":
			blocks, err := strconv.ParseInt(value, 10, 64)
			if err != nil || blocks < 0 || blocks > 1<<52 {
				return preflight{}, fmt.Errorf("reading what the host lacks: %s %q is not a size", name, value)
			}
			p.storeFree = blocks << 10
		case "limit":
			limit, text, _ := strings.Cut(value, " ")
			if number, err := strconv.ParseInt(text, 10, 48); err == nil { // anything else is as good as no limit
				limits[limit] = max(number, 0)
			}
		case "read-only":
			p.readOnly = value
		case "untrusted":
			p.untrusted = value
		case "trusted-key":
			p.trustedKeys = append(p.trustedKeys, value)
		case "cache":
			p.caches = append(p.caches, value)
		case "dead-cache":
			address, why, _ := strings.Cut(redact.Redactor{}.Text(value), " ")
			p.dead = append(p.dead, strings.TrimSuffix(address+": "+why, ": "))
		default:
			if flags[name] == nil {
				return preflight{}, message.Unexpected(fmt.Errorf("reading what the host lacks: unexpected line %q", lines.Text()))
			}
			*flags[name] = true
		}
	}
	if err := lines.Err(); err != nil {
		return preflight{}, fmt.Errorf("reading what the host lacks: %w", err)
	}
	if !complete {
		return preflight{}, fmt.Errorf("reading what the host lacks: the answer ends early, after %d bytes", len(output))
	}
	p.capacity = capacityOf(limits)
	return p, nil
}

// capacityOf interprets the limits that preflight.sh prints.
func capacityOf(limits map[string]int64) capacity {
	c := capacity{Connections: limits["http-connections"], Buffer: limits["download-buffer-size"]}
	if kib, known := limits["free-memory"]; known {
		c.FreeMemory = max(kib, 1) << 10
	}
	jobs, known := limits["max-substitution-jobs"]
	if !known { // before Nix 2.16
		jobs, known = limits["max-jobs"]
	}
	if known {
		c.Jobs = max(jobs, 1) // as in Nix
	}
	return c
}

// cannotStore says why the host's store can't take these paths; nil when nothing is known against it.
func (p preflight) cannotStore(missing []narinfo.NarInfo, checksRoom bool) error {
	switch {
	case p.readOnly != "":
		return fmt.Errorf("the host's store is on a read-only file system (mounted at %s)", p.readOnly)
	case checksRoom:
		return p.tooSmall(p.storeNeeds(missing))
	}
	return nil
}

// tooSmall says what there is no room for on a host. It returns nil when there is room, or when
// the host's answer has no sizes. size is what the missing paths take up there; see [preflight.storeNeeds].
func (p preflight) tooSmall(size int64) error {
	if p.storeLacks(size) > 0 {
		needed := bytesize.Text(size)
		if p.compresses {
			needed = "at least " + needed + " even when compressed"
		}
		return cause.Cause{Kind: cause.StoreFull}.Mark(fmt.Errorf("the host's store has %s free, but the missing paths need %s (--no-check skips this estimate)",
			bytesize.Text(p.storeFree), needed))
	}
	return nil
}
