package pipeline

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// mostKnownUses bounds the file of known uses.
const mostKnownUses = 4096

// markKnownUses marks the uses that an earlier run of the map has named, and remembers the others as digests. It needs no lock
// and reports no error, because a digest that gets lost only has a use named again.
func markKnownUses(d Deployer, mapSum string, uses []report.Use) {
	dir, err := ReportDir(d, "")
	if err != nil {
		return
	}
	file := filepath.Join(dir, "known_uses")
	text, _ := os.ReadFile(file) // #nosec G304 -- our own state
	known := strings.Fields(input.Lines(string(text)))
	old := len(known)
	for i, use := range uses {
		digest := fmt.Sprintf("%.16x", sha256.Sum256([]byte(mapSum+"\x00"+use.Kind+"\x00"+use.Place)))
		if uses[i].Known = slices.Contains(known[:old], digest); !uses[i].Known {
			known = append(known, digest)
		}
	}
	if len(known) > old && os.MkdirAll(dir, 0o700) == nil {
		// #nosec G703 -- a fixed name in our own state folder
		_ = os.WriteFile(file, []byte(strings.Join(known[max(0, len(known)-mostKnownUses):], "\n")+"\n"), 0o600)
	}
}
