package pipeline

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// markKnownUses marks the uses that an earlier run of the map has named, and remembers the others: each is an empty file.
// Without a place for those, every run names them.
func markKnownUses(d Deployer, mapSum string, uses []report.Use) {
	state, err := ReportDir(d, "")
	dir := filepath.Join(state, "known_uses")
	if err != nil || os.MkdirAll(dir, 0o700) != nil {
		return
	}
	for i, use := range uses {
		sum := sha256.Sum256([]byte(use.Kind + "\x00" + use.Place))
		file, err := os.OpenFile(filepath.Join(dir, fmt.Sprintf("%s-%x", mapSum, sum[:16])), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if uses[i].Known = os.IsExist(err); err == nil {
			_ = file.Close()
		}
	}
}
