package releases

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/cli"
)

var changelogHeading = regexp.MustCompile(`(?m)^## (.*)$`)

// The archives and the Nix package take their number from the file VERSION. Everything else that has a number must agree with it.
func TestReleaseNumbersAgree(t *testing.T) {
	current := strings.TrimSpace(read(t, "../../VERSION"))
	if cli.Version != current+"-dev" {
		t.Errorf("a plain go build calls itself %s, but VERSION has %s", cli.Version, current)
	}

	var numbers, folders []string
	for line := range strings.Lines(read(t, "commits.txt")) {
		number, commit, _ := strings.Cut(strings.TrimSpace(line), " ")
		numbers = append(numbers, number)
		folders = append(folders, filepath.Join("testdata", commit))
	}
	recorded, _ := filepath.Glob("testdata/*")
	slices.Sort(folders)
	if !slices.Equal(folders, recorded) {
		t.Errorf("commits.txt lists %v, but the recorded releases are %v", folders, recorded)
	}

	if slices.Contains(numbers, current) {
		t.Errorf("%s has been released, so VERSION needs the next number", current)
	}
	numbers = append(numbers, current)
	slices.Reverse(numbers)
	var headings []string
	for _, found := range changelogHeading.FindAllStringSubmatch(read(t, "../../CHANGELOG.md"), -1) {
		headings = append(headings, found[1])
	}
	if !slices.Equal(headings, numbers) {
		t.Errorf("CHANGELOG.md has the headings %q, want %q from VERSION and commits.txt", headings, numbers)
	}
}
