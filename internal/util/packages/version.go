package packages

import (
	"path"
	"regexp"
	"strings"
)

// versionStart matches what follows a package's name and its dash. nixpkgs used to call snapshots unstable-DATE.
var versionStart = regexp.MustCompile(`^(unstable-)?[0-9]`)

// VersionOf reports whether a store path is an output of the package with this name, and returns its version, if it has one.
// Unlike [Split], it can tell where a name such as ntfs-3g ends.
func VersionOf(storePath, name string) (version string, isOutput bool) {
	_, whole, _ := strings.Cut(path.Base(storePath), "-") // after the hash
	if whole == name {
		return "", true
	}
	version, hasName := strings.CutPrefix(whole, name+"-")
	if !hasName || !versionStart.MatchString(version) || !IsPackage(storePath) {
		return "", false
	}
	// The names of outputs follow the version, and may follow a word that belongs to it, as in 2.0-beta-bin.
	suffix := outputSuffix.FindString(version)
	version = strings.TrimSuffix(version, suffix)
	if word, _, _ := strings.Cut(strings.TrimPrefix(suffix, "-"), "-"); preRelease.MatchString("-" + word) {
		version += "-" + word
	}
	return version, true
}
