package building

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// Work is Nix's list of what it will build and fetch.
type Work struct {
	// Builds are derivations, by path. Fetches are store paths, and Unknown those that Nix can neither build nor fetch.
	Builds           map[string]Derivation
	Fetches, Unknown map[string]bool
	DownloadBytes    int64

	read func(path string) string
	// owners has a build that uses each path with the name "source".
	owners map[string]string
	// list is the heading of the list that Nix is printing.
	list string
}

// Derivation is one of [Work.Builds].
type Derivation struct {
	isPackage bool
	// isDownload is set for a derivation with a fixed output, such as a package's source.
	isDownload bool
	inputs     []string
}

// NewWork returns an empty list. read returns the text of a derivation, or nothing if this machine doesn't have it.
func NewWork(read func(path string) string) *Work {
	return &Work{Builds: map[string]Derivation{}, Fetches: map[string]bool{}, Unknown: map[string]bool{}, read: read, owners: map[string]string{}}
}

// The list may come from a host, so it has limits.
const (
	maxListed = 100_000
	maxPath   = 512
)

// These match printMissing in Nix's libmain. Older versions give all sizes in MiB.
var (
	heading      = regexp.MustCompile(`^th(?:is|ese) .*will be (built|fetched)|^don't know how to build`)
	downloadSize = regexp.MustCompile(`\( *([\d.]+) ([KMGT])iB download`)
)

// Add takes a message of Nix, and reports whether it belongs to the list of builds or fetches.
func (w *Work) Add(message string) bool {
	if found := heading.FindStringSubmatch(message); found != nil {
		w.list = cmp.Or(found[1], "unknown")
		if size := downloadSize.FindStringSubmatch(message); size != nil {
			number, _ := strconv.ParseFloat(size[1], 64)
			unit := int64(1024) << (10 * strings.Index("KMGT", size[2]))
			w.DownloadBytes = int64(number * float64(unit))
		}
		return w.list != "unknown"
	}
	switch item := strings.TrimSpace(message); {
	case !strings.HasPrefix(message, "  /"):
		w.list = ""
	case len(item) > maxPath || w.Len() >= maxListed:
	case w.list == "built":
		w.addBuild(strings.Clone(item))
	case w.list == "fetched":
		w.Fetches[strings.Clone(item)] = true
	case w.list == "unknown":
		w.Unknown[strings.Clone(item)] = true
	}
	return w.list == "built" || w.list == "fetched"
}

// unnamedSource matches what fetchFromGitHub and similar functions make, and its derivation.
var unnamedSource = regexp.MustCompile(`"(/[^" ]+/\w{32}-source(?:\.drv)?)\\?"`)

func (w *Work) addBuild(drv string) {
	text := w.read(drv)
	w.Builds[drv] = parseDerivation(drv, text)
	if Name(drv) == "source" {
		return
	}
	for _, found := range unnamedSource.FindAllStringSubmatch(text, -1) {
		if source := found[1]; !w.Builds[w.owners[source]].isPackage {
			w.owners[strings.Clone(source)] = drv
		}
	}
}

// Label is the [Name] of a path. If that is only "source", it also says whose source it is.
func (w *Work) Label(storePath string) string {
	if owner, found := w.owners[storePath]; found {
		return "source of " + Name(owner)
	}
	return Name(storePath)
}

// Sources is the number of builds that only download something.
func (w *Work) Sources() (n int) {
	for _, d := range w.Builds {
		if d.isDownload {
			n++
		}
	}
	return n
}

// Len is the number of listed paths.
func (w *Work) Len() int { return len(w.Builds) + len(w.Fetches) + len(w.Unknown) }

// Packages returns the derivations that compile a package, sorted by name.
func (w *Work) Packages() []string {
	all := slices.DeleteFunc(slices.Sorted(maps.Keys(w.Builds)), func(drv string) bool { return !w.Builds[drv].isPackage })
	slices.SortStableFunc(all, func(a, b string) int { return strings.Compare(Name(a), Name(b)) })
	return all
}

// NeededBy returns the builds that lead to these results. It doesn't look behind a derivation that Nix won't build.
func (w *Work) NeededBy(results []nodemap.Need) map[string]bool {
	needed := map[string]bool{}
	var visit func(drv string)
	visit = func(drv string) {
		if d, listed := w.Builds[drv]; listed && !needed[drv] {
			needed[drv] = true
			for _, input := range d.inputs {
				visit(input)
			}
		}
	}
	for _, result := range results {
		visit(result.DrvPath.String())
	}
	return needed
}

// assembled matches names that have a version although nothing is compiled: what NixOS puts together from a kernel's
// modules, and source files.
var assembled = regexp.MustCompile(`^initrd-|-modules(-shrunk)?$|\.(tar(\.\w+)?|tgz|zip|patch)$`)

// parseDerivation reads a derivation: Derive([outputs],[("/nix/store/….drv",["out"]),…],…,[("variable","value"),…]).
// Nix has no mark for packages. So a package is what has a version in its name, as in a plan, or is built from a source.
// Downloads and the results of runCommand, such as wrappers and environments, are none. Without a text, the name decides.
func parseDerivation(drv, text string) Derivation {
	has := func(variable string) bool {
		isSet := strings.Contains(text, `("`+variable+`","`) && !strings.Contains(text, `("`+variable+`","")`)
		isStructured := strings.Contains(text, `\"`+variable+`\":`) && !strings.Contains(text, `\"`+variable+`\":false`)
		return isSet || isStructured
	}
	var d Derivation
	hasVersion := packages.IsPackage(strings.TrimSuffix(drv, ".drv")) && !assembled.MatchString(Name(drv))
	switch {
	case has("outputHash"):
		d.isDownload = true
	case has("src") || has("srcs"):
		d.isPackage = hasVersion || !has("preferLocalBuild")
	default:
		d.isPackage = hasVersion && !has("buildCommand")
	}
	pieces := strings.Split(text, `.drv",[`)
	for _, piece := range pieces[:len(pieces)-1] {
		d.inputs = append(d.inputs, piece[strings.LastIndexByte(piece, '"')+1:]+".drv")
	}
	return d
}

// Name is a store path without its folder, its hash and the ending .drv.
func Name(storePath string) string {
	_, name, _ := strings.Cut(path.Base(storePath), "-")
	return strings.TrimSuffix(name, ".drv")
}
