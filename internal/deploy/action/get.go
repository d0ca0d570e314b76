package action

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/google/renameio/v2"
)

// MostGot is how large a file may be that a step gets. A host must not fill the deployer's disk.
const MostGot = 1 << 30

// get brings a file from the host into TO/NODE/NAME. The host has no say in that path. The file appears
// there when it is whole, and only the operator can read it.
func (a *Actor) get(ctx context.Context, step nodemap.Step) error {
	limit, doing := step.Timeout.Or(Timeout), steps.DescribeAction(step)
	name := path.Base(path.Clean(step.Get.Path))
	if !path.IsAbs(step.Get.Path) || name == "/" {
		return fmt.Errorf("%s: this is not the absolute path of a file", doing)
	}
	folder, err := openFolder(a.here(step.Get.To), a.Node.Name)
	if err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	defer func() { _ = folder.Close() }()
	// A run that was killed leaves its temporary file, whose name ends in renameio's random number.
	isLeft := regexp.MustCompile(`^\.` + regexp.QuoteMeta(name) + `\d{15,}$`).MatchString
	hidden, _ := fs.Glob(folder.FS(), ".*")
	for _, part := range hidden {
		if isLeft(part) {
			_ = folder.Remove(part)
		}
	}
	file, err := renameio.NewPendingFile(name, renameio.WithRoot(folder))
	if err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	defer func() { _ = file.Cleanup() }()
	most := cmp.Or(a.most, MostGot)
	vars := shell.Vars{"most": most, "folder": path.Dir(path.Clean(step.Get.Path)), "name": name, "limit": command.Seconds(limit)}
	err = a.Host.Run(ctx, remote.Script{
		Doing: doing, Text: scripts.Program("get.sh", vars).String(),
		Output: file, Most: most, Timeout: a.bound(limit),
	})
	if err != nil {
		return err
	}
	return file.CloseAtomicallyReplace()
}

// openFolder opens the folder of a node, and makes it if it isn't there. Nothing leads out of it.
func openFolder(to, node string) (*os.Root, error) {
	// #nosec G301 -- the user's folder, so the umask decides about the group; fetched files get 0600
	if err := os.MkdirAll(to, 0o775); err != nil {
		return nil, err
	}
	all, err := os.OpenRoot(to)
	if err != nil {
		return nil, err
	}
	defer func() { _ = all.Close() }()
	// #nosec G301 -- as above
	if err := all.Mkdir(node, 0o775); err != nil && !os.IsExist(err) {
		return nil, err
	}
	return all.OpenRoot(node)
}
