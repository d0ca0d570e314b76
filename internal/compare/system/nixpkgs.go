package system

import (
	"regexp"
	"slices"
	"strings"
)

// These names in [System.Files] have the version of nixpkgs.
const VersionFile, OSRelease = "nixos-version", "etc/os-release"

// Nixpkgs is the version of a system's nixpkgs. The zero value is for one that doesn't show it.
type Nixpkgs struct{ text, release, separator, number string }

// label matches the release in a version of NixOS, and the date of a flake or the number of a channel: 26.05.20260610.abc1234,
// 26.05.1234.abc1234 or 26.11pre912345.abc1234. Tags may come before it.
var label = regexp.MustCompile(`(?:^|-)(\d\d\.(?:05|11))(?:(\.|pre)(\d{1,10})\.)?`)

// NixpkgsIn prefers the BUILD_ID of os-release, which system.nixos.label doesn't change. A system may replace either.
func NixpkgsIn(files map[string]string) Nixpkgs {
	_, buildID, _ := strings.Cut("\n"+files[OSRelease], "\nBUILD_ID=")
	buildID, _, _ = strings.Cut(buildID, "\n")
	for _, text := range []string{strings.Trim(buildID, `"`), strings.TrimSpace(files[VersionFile])} {
		if m := label.FindStringSubmatch(text); m != nil {
			return Nixpkgs{text: strings.Trim(m[0], "-."), release: m[1], separator: m[2], number: m[3]}
		}
	}
	return Nixpkgs{}
}

func (n Nixpkgs) String() string { return n.text }

// IsOlderThan is false if the two versions have no order.
func (n Nixpkgs) IsOlderThan(other Nixpkgs) bool {
	if n.release == "" || n.release != other.release {
		return n.release != "" && n.release < other.release
	}
	countsAlike := n.separator == other.separator && len(n.number) == len(other.number)
	hasNoDate := slices.Contains([]string{"19700101", "19800101"}, n.number) // a source from an archive has the second one
	return countsAlike && !hasNoDate && n.number < other.number
}
