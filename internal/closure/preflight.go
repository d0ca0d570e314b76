package closure

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/standin"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var (
	//go:embed preflight.sh
	preflightFunction string
	//go:embed needs.sh
	needsScript string
	//go:embed privatecache.sh
	privateCache string
	//go:embed askcache.sh
	askCache string
	//go:embed incaches.sh
	inCaches string
)

// preflightFunctions define preflight, for scripts that ask what a host lacks.
var preflightFunctions = standin.Timeout + shell.WithoutComments(privateCache+askCache+inCaches+preflightFunction)

// preflight is the answer of preflight.sh, before anything is sent.
type preflight struct {
	missing []string // paths of the closure that the host lacks
	// storeFree and bootFree are free bytes; -1 when unknown or irrelevant: /boot may be on the
	// store's file system or hold no kernels.
	storeFree, bootFree int64
	// compresses says that the store's file system compresses files.
	compresses bool
	// bootUnused are kernels in /boot that no generation has, and that the loader removes only after it has written new ones.
	bootUnused      []string
	bootUnusedBytes int64
	// bootHas are the hash parts of files that are in /boot already.
	bootHas []string
	// readOnly is the mount point when the store is on a read-only file system; then the answer
	// has nothing else.
	readOnly string
	// untrusted is the user's name when the store accepts no unsigned paths from this user.
	// trustedKeys then names the keys that it trusts.
	untrusted   string
	trustedKeys []string
	noNix       bool // the host has no nix command
	notLinux    bool // it has no /proc, and its head reads more than it prints
	zstd        bool // it has zstd
	noScratch   bool // the user can't write beside the store
	// caches are the host's substituters that answer, dead the others with the reason.
	caches, dead []string
	// cachesAsked is whether the caches answered which missing paths they have: inCaches. They are
	// asked only when few are missing.
	cachesAsked bool
	inCaches    []string
}

// lacks returns those of the paths that the host lacks.
func (p preflight) lacks(paths []narinfo.NarInfo) []narinfo.NarInfo {
	missing := map[string]bool{}
	for _, path := range p.missing {
		missing[path] = true
	}
	return slices.DeleteFunc(slices.Clone(paths), func(info narinfo.NarInfo) bool { return !missing[info.StorePath] })
}

// lacksSignature is the error of a store that would refuse one of these paths from this user.
func (p preflight) lacksSignature(missing []narinfo.NarInfo) error {
	i := slices.IndexFunc(missing, func(info narinfo.NarInfo) bool { return !signedBy(info, p.trustedKeys) })
	if p.untrusted == "" || i < 0 {
		return nil
	}
	return unsigned(p.untrusted, missing[i].StorePath)
}

// signedBy reports whether a path has a signature by one of the named keys, or needs none because
// its name proves its content.
func signedBy(p narinfo.NarInfo, keys []string) bool {
	for _, s := range p.Signatures {
		if slices.Contains(keys, s.Name) {
			return true
		}
	}
	return p.CA != ""
}

// cachesLackAll reports whether the host's own caches are known to have none of the missing paths.
func (p preflight) cachesLackAll() bool {
	return len(p.caches) == 0 || p.cachesAsked && len(p.inCaches) == 0
}

// ask runs preflight.sh.
func (t *transfer) ask(ctx context.Context) error {
	var answer bytes.Buffer
	text := t.job.protectNeeds() + t.questions(t.paths, t.files, t.asksForDirect(t.job)) + preflightFunctions + "preflight\n"
	err := t.h.Run(ctx, remote.Script{Doing: "asking the host which paths it needs", Text: text, Output: &answer, Most: mostPaths(t.paths)})
	if err == nil {
		t.host, err = parsePreflight(answer.Bytes())
	}
	return err
}

// protectNeeds is a script that protects what steps need from the host's garbage collector; empty if they
// need nothing.
func (j Job) protectNeeds() string {
	if len(j.Needs) == 0 {
		return ""
	}
	var needs []string
	for _, need := range j.Needs {
		needs = append(needs, need.Path.String())
	}
	return shell.Assign(shell.Vars{"needs": strings.Join(needs, "\n"), "run": j.Run}) + shell.WithoutComments(needsScript)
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

// questions are the variables of preflight.sh. With direct it asks the caches which missing paths they
// have, if these are few and small.
func (e Engine) questions(paths []narinfo.NarInfo, bootFiles []bootFile, direct bool) string {
	few, names, large, hashes := 0, []string(nil), []string(nil), []string(nil)
	if direct {
		few = directPaths
	}
	for _, p := range paths {
		names = append(names, p.StorePath)
		if direct && p.NarSize > directBytes {
			large = append(large, storepath.Hash(p.StorePath))
		}
	}
	for _, f := range bootFiles {
		hashes = append(hashes, f.hash)
	}
	return shell.Assign(shell.Vars{
		"paths": strings.Join(names, "\n"), "caches": !e.NoSubstitute, "boot_files": strings.Join(hashes, " "),
		"few": few, "large": strings.Join(large, " "),
	})
}

// unusedKernel is a size and a file that may stand in a suggested rm, and mostUnused keeps that command readable.
var unusedKernel = regexp.MustCompile(`^(\d{1,9}) ((?:/boot|/efi|/boot/efi)/(?:kernels|nixos)/[0-9a-z]{32}-[\w.+-]{1,150})$`)

const mostUnused = 8

// parsePreflight reads the answer of preflight.sh. An incomplete answer is an error, because it must
// not pass for "nothing is missing".
func parsePreflight(output []byte) (preflight, error) {
	p := preflight{storeFree: -1, bootFree: -1}
	complete := false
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
		case "store-free", "boot-free":
			blocks, err := strconv.ParseInt(value, 10, 64)
			if err != nil || blocks < 0 || blocks > 1<<52 {
				return preflight{}, fmt.Errorf("reading what the host lacks: %s %q is not a size", name, value)
			}
			if name == "store-free" {
				p.storeFree = blocks << 10
			} else {
				p.bootFree = blocks << 10
			}
		case "boot-unused":
			if m := unusedKernel.FindStringSubmatch(value); m != nil && len(p.bootUnused) < mostUnused {
				blocks, _ := strconv.ParseInt(m[1], 10, 64)
				p.bootUnused, p.bootUnusedBytes = append(p.bootUnused, m[2]), p.bootUnusedBytes+blocks<<10
			}
		case "boot-has":
			p.bootHas = append(p.bootHas, value)
		case "read-only":
			p.readOnly = value
		case "untrusted":
			p.untrusted = value
		case "trusted-key":
			p.trustedKeys = append(p.trustedKeys, value)
		case "store-compresses":
			p.compresses = true
		case "zstd":
			p.zstd = true
		case "no-scratch":
			p.noScratch = true
		case "not-linux":
			p.notLinux = true
		case "no-nix":
			p.noNix = true
		case "cache":
			p.caches = append(p.caches, value)
		case "dead-cache":
			address, why, _ := strings.Cut(redact.Redactor{}.Text(value), " ")
			p.dead = append(p.dead, strings.TrimSuffix(address+": "+why, ": "))
		case "caches-asked":
			p.cachesAsked = true
		case "caches-slow":
		case "preflight":
			complete = true
		default:
			return preflight{}, fmt.Errorf("reading what the host lacks: unexpected line %q", lines.Text())
		}
	}
	if err := lines.Err(); err != nil {
		return preflight{}, fmt.Errorf("reading what the host lacks: %w", err)
	}
	if !complete {
		return preflight{}, fmt.Errorf("reading what the host lacks: the answer ends early, after %d bytes", len(output))
	}
	return p, nil
}

// bootFile is a file that goes to /boot.
type bootFile struct {
	hash string // the part of the store path that its name in /boot contains
	size int64
}

// bootFiles are those of a toplevel, as far as they exist. A container has none.
func bootFiles(toplevel string) []bootFile {
	var files []bootFile
	for _, name := range []string{"kernel", "initrd"} {
		path, err := filepath.EvalSymlinks(filepath.Join(toplevel, name))
		if err != nil {
			continue
		}
		info, err := os.Stat(path)
		rest, ok := strings.CutPrefix(path, "/nix/store/")
		if err == nil && ok {
			hash, _, _ := strings.Cut(rest, "-")
			files = append(files, bootFile{hash, info.Size()})
		}
	}
	return files
}

// tooSmall says what there is no room for on a host. It returns nil when there is room, or when
// the host's answer has no sizes. size is what the missing paths take up there; see [preflight.storeNeeds].
func (p preflight) tooSmall(size int64, files []bootFile) error {
	if p.storeFree >= 0 && size > p.storeFree {
		needed := bytesize.Text(size)
		if p.compresses {
			needed = "at least " + needed + " even when compressed"
		}
		return cause.Cause{Kind: cause.StoreFull}.Mark(fmt.Errorf("the host's store has %s free, but the missing paths need %s (if that is wrong, add --no-check)",
			bytesize.Text(p.storeFree), needed))
	}
	if needed := p.bootNeeds(files); p.bootFree >= 0 && needed > p.bootFree {
		why, freed := cause.Cause{Kind: cause.BootFull}, p.bootFree+p.bootUnusedBytes
		if needed <= freed {
			why = cause.Cause{Kind: cause.UnusedKernels, Subject: strings.Join(p.bootUnused, " ")}
		}
		what := "the kernel and initrd of this system need"
		if needed == bootEntryBytes {
			what = "a boot entry needs"
		}
		return why.Mark(fmt.Errorf("the host's /boot has %s free, but %s %s", bytesize.Text(p.bootFree), what, bytesize.Text(needed)))
	}
	return nil
}

// bootEntryBytes is the least that a new boot entry takes: one block.
const bootEntryBytes = 4 << 10

// bootNeeds is the size of the files that /boot lacks. If it has them all, a system that boots still needs room for its entry.
func (p preflight) bootNeeds(files []bootFile) int64 {
	if len(files) == 0 {
		return 0
	}
	needed := int64(0)
	for _, f := range files {
		if !slices.Contains(p.bootHas, f.hash) {
			needed += f.size
		}
	}
	return cmp.Or(needed, bootEntryBytes)
}
