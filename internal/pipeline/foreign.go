package pipeline

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// refuseForeign refuses a flake that another user may have put in the operator's way. For a reference that is a path,
// Nix looks for flake.nix and .git in the folders above it, too, and anybody can write to /tmp. A checkout that a team
// shares is fine. If Nix would look for .git in such a folder, exact names the flake so that Nix looks for nothing.
func refuseForeign(d Deployer, ref string) (exact string, err error) {
	if isHive(d, ref) { // Nix looks for nothing
		return "", nil
	}
	flake, _, _ := strings.Cut(ref, "#")
	path, _, _ := strings.Cut(flake, "?")
	here, err := filepath.Abs(d.Path("."))
	if err != nil {
		return "", err
	}
	d.Dir = real(here) // Nix counts .. from there, not from $PWD
	// Nix climbs the path as it is written. The folders above the target of a link count, too, in case one resolves it first.
	written := filepath.Clean(d.Path(path))
	if err := refuseFile(written, path); err != nil {
		return "", err
	}
	if exact, err = searchAsNix(real(written), path, flake); err != nil || real(written) == written {
		return exact, err
	}
	linked, err := searchAsNix(written, path, flake)
	if err != nil {
		return "", err
	}
	// If only the link leads Nix astray, its target will do. With path:, Nix would copy a repository's untracked files.
	return cmp.Or(exact, strings.TrimPrefix(linked, "path:"), linkTarget(written, flake[len(path):])), nil
}

// linkTarget is the reference to the folder that a link such as /etc/nixos leads to, because newer versions of Nix refuse
// the link itself. It is empty for any other path.
func linkTarget(path, parameters string) string {
	info, err := os.Lstat(path)
	if err != nil || info.Mode()&fs.ModeSymlink == 0 || strings.ContainsAny(real(path), "#?%") {
		return ""
	}
	return real(path) + parameters
}

// searchAsNix is [refuseForeign] for the folders from start upwards. path is the flake's reference without its parameters.
func searchAsNix(start, path, flake string) (exact string, err error) {
	named, err := os.Stat(start)
	if err != nil {
		return "", nil // a URL, or Nix says what is missing
	}
	known := []int{0, os.Getuid(), owner(named)}
	wanted := []string{"flake.nix", ".git"}
	for dir := start; ; dir = filepath.Dir(dir) {
		folder, err := os.Stat(dir)
		public := err == nil && isPublic(folder)
		for _, name := range wanted {
			file := filepath.Join(dir, name)
			found, err := os.Lstat(file)
			if err != nil {
				continue
			}
			if public && !slices.Contains(known, owner(found)) {
				return "", fmt.Errorf("looking for the flake of %s: Nix would use %s, which belongs to user %d, in a folder where others can add files. "+
					"Change to the folder of your own flake, or give its exact path:\n  deploy-ssh check path:FOLDER", start, file, owner(found))
			}
			if name == ".git" {
				return "", nil
			}
			if wanted = wanted[1:]; path == flake && plainFolder.MatchString(real(dir)) {
				exact = "path:" + real(dir)
			}
		}
		// Somebody could plant one between our look and Nix's.
		if public && folder.Mode()&fs.ModeSticky != 0 && (path == "" || strings.ContainsAny(path, "./")) {
			if wanted[0] == ".git" {
				return exact, nil
			}
			return "", fmt.Errorf("looking for the flake: there is no flake.nix in %s or above it. Change to your flake's folder, or give its path:\n  deploy-ssh check ./FOLDER", start)
		}
		if dir == filepath.Dir(dir) {
			return "", nil
		}
	}
}

// isPublic reports whether people who don't trust each other add files to a folder: anybody, or a group that the sticky bit
// keeps from each other's files.
func isPublic(folder fs.FileInfo) bool {
	mode := folder.Mode()
	return mode&0o002 != 0 || mode&0o020 != 0 && mode&fs.ModeSticky != 0
}

// plainFolder matches what every Nix accepts after path:.
var plainFolder = regexp.MustCompile(`^[\w./-]+$`)

func owner(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }
