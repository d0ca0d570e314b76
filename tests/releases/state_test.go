package releases

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

var ourPath = regexp.MustCompile(`/(run|nix/var)/([a-z]+/)*deploy-ssh[\w.-]*`)

// State that the list lacks would change without a new version.
func TestScriptsKeepOnlyListedState(t *testing.T) {
	var scripts []string
	for _, depth := range []string{"*", "*/*", "*/*/*"} {
		found, _ := filepath.Glob("../../internal/" + depth + "/*.sh")
		scripts = append(scripts, found...)
	}
	found := 0
	for _, script := range scripts {
		for _, used := range ourPath.FindAllString(read(t, script), -1) {
			found++
			if !slices.ContainsFunc(host.KeptOnHosts, func(k host.Kept) bool {
				fits, _ := path.Match(k.Path, used)
				return fits || k.Path == strings.TrimSuffix(used, ".") // the end of a sentence
			}) {
				t.Errorf("%s uses %s, which host.KeptOnHosts lacks", script, used)
			}
		}
	}
	if found == 0 {
		t.Error("no script names any state")
	}
}
