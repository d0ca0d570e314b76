package command

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// CheckMode refuses a put whose default mode would make a private file of the deployer public. To follow the file's own mode
// would give hosts another one from each checkout. It leaves a missing file to [Open].
func CheckMode(l child.Local, put *nodemap.Put) error {
	if put == nil || put.File == "" || put.Mode != "" {
		return nil
	}
	name := put.File
	if !filepath.IsAbs(name) {
		name = filepath.Join(l.Dir, name)
	}
	if info, err := os.Stat(name); err == nil && info.Mode().Perm()&0o004 == 0 {
		return fmt.Errorf(`others can't read %s, so its put needs a mode: "0600" keeps it private, and "0644" makes it public`, put.File)
	}
	return nil
}
