package pipeline

import (
	"crypto/sha256"
	"encoding/hex"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

// MapSum identifies a node map in reports: it is equal for the same flake and attribute,
// however they are written, and reveals neither. A map's combined system has another sum than
// its nodes' own systems.
func MapSum(d Deployer, ref string, nixArgs []string, combined bool) string {
	name := mapName(d, ref, nixArgs)
	if combined {
		name = append([]string{"combined"}, name...)
	}
	sum := sha256.Sum256([]byte(strings.Join(name, "\x00")))
	return hex.EncodeToString(sum[:16])
}

// mapName returns what identifies a node map. Some arguments for Nix matter: they make the
// attribute one of a file or an expression.
func mapName(d Deployer, ref string, nixArgs []string) []string {
	dir, err := filepath.Abs(d.Path("."))
	if err != nil {
		dir = d.Dir
	}
	if ref == "" {
		return []string{settings.KeyNodes, dir}
	}
	for i, arg := range nixArgs {
		switch {
		case slices.Contains([]string{"-f", "--file"}, arg) && i+1 < len(nixArgs):
			return []string{"file", real(filepath.Join(dir, nixArgs[i+1])), ref}
		case arg == "--expr" && i+1 < len(nixArgs):
			return []string{"expr", dir, nixArgs[i+1], ref}
		}
	}
	if isHive(d, ref) && !nodemap.IsHive(ref) {
		return []string{"hive", real(Deployer{Dir: dir}.Path(ref))}
	}
	if hive := NearestHive(d); ref == nodemap.DefaultFlake && hive != "" {
		dir = hiveFolder(d, hive)
	}
	flake, attribute, _ := strings.Cut(nodemap.WithAttribute(ref), "#")
	path := flake
	for _, scheme := range []string{"git+file://", "git+file:", "path:"} {
		path = strings.TrimPrefix(path, scheme)
	}
	path, query, _ := strings.Cut(path, "?")
	if path != "" && path[0] != '.' && path[0] != '/' {
		return []string{"flake", flake, attribute}
	}
	path = Deployer{Dir: dir}.Path(path)
	// Of a query, only the folder chooses another map. A branch or submodules are states of the same one.
	values, _ := url.ParseQuery(query)
	return []string{"flake", flakeRoot(real(filepath.Join(path, values.Get("dir")))), "", attribute}
}

// flakeRoot is the nearest directory with a flake.nix from dir upwards, as Nix searches for
// it; dir itself if there is none.
func flakeRoot(dir string) string {
	for at := dir; ; at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, "flake.nix")); err == nil {
			return at
		}
		if at == filepath.Dir(at) {
			return dir
		}
	}
}

// real resolves the links in a path, if it exists.
func real(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}
