package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// memoryDir makes an empty, private folder that is on no disk.
func memoryDir(ctx context.Context, p Process) (path string, remove func(), err error) {
	var why []error
	for _, base := range memoryDirs(p.getenv) {
		dir, err := ssh.NewRunDirIn(base)
		if err != nil {
			why = append(why, fmt.Errorf("%s: %w", base, err))
			continue
		}
		path = filepath.Join(dir.Path, "edit") // any name is free there
		if err := os.Mkdir(path, 0o700); err != nil {
			return "", nil, errors.Join(err, dir.Close())
		}
		eject := func() {}
		if needsRAMDisk {
			eject = onRAMDisk(ctx, p, p.local(), path)
		}
		return path, func() { eject(); _ = dir.Close() }, nil
	}
	return "", nil, fmt.Errorf("there is no in-memory folder for the plaintext; use --stdin, or set XDG_RUNTIME_DIR to one\n%w", errors.Join(why...))
}

const (
	// ramDisk has 16 MiB, in sectors: room for the longest secret and an editor's copies of it.
	ramDisk = "ram://32768"
	// ramDiskLimit is how long each of macOS's programs for it may take.
	ramDiskLimit = 30 * time.Second
)

// wholeDisk is how hdiutil names a new RAM disk. Nothing else may be formatted.
var wholeDisk = regexp.MustCompile(`^/dev/disk\d+$`)

// onRAMDisk mounts a new RAM disk of macOS on a folder, which needs no root. If that fails, it warns that the folder is on
// the disk.
func onRAMDisk(ctx context.Context, p Process, runner child.Runner, dir string) (eject func()) {
	// Without ctx's end, because a disk whose name we haven't heard could not be ejected.
	run := func(name string, args ...string) (string, error) {
		ctx, cancel := context.WithTimeoutCause(context.WithoutCancel(ctx), ramDiskLimit, fmt.Errorf("no answer within %v", ramDiskLimit))
		defer cancel()
		result, err := runner.Run(ctx, child.Command{Name: name, Args: args})
		return strings.TrimSpace(string(result.Stdout)), err
	}
	eject = func() {}
	device, err := run("/usr/bin/hdiutil", "attach", "-nomount", ramDisk)
	if err == nil && !wholeDisk.MatchString(device) {
		err = fmt.Errorf("hdiutil answered %q", device)
	}
	if err == nil {
		eject = func() {
			if _, err := run("/usr/bin/hdiutil", "detach", "-force", device); err != nil {
				say(p.Stderr, "warning: the RAM disk for the plaintext could not be removed: %v\nremove it with: hdiutil detach -force %s", err, device)
			}
		}
		_, err = run("/sbin/newfs_hfs", "-M", "700", device)
	}
	if err == nil {
		_, err = run("/sbin/mount", "-t", "hfs", "-o", "nobrowse", device, dir)
	}
	if err != nil {
		say(p.Stderr, "warning: making a RAM disk: %v\nthe plaintext is in a private folder on disk while you edit it; --stdin keeps it in memory", err)
	}
	return eject
}
