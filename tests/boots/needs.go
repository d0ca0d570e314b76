// Package boots starts machines in qemu with real boot loaders, from the files that NixOS
// writes to /boot. README.md describes its two tests.
package boots

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// packages are installed on this machine.
var packages = []string{
	"qemu-system-x86", "ovmf", "grub-common", "grub-pc-bin", "systemd-boot-efi", "mtools",
	"u-boot-qemu", "debian-archive-keyring", "util-linux", "kmod", "xz-utils", "e2fsprogs", "btrfs-progs",
}

// suite is the Debian release that a [guest] runs. Trial boots need systemd 256, and trixie has 257.
var suite = rig.DefaultSuite()

//go:embed parts.sh
var partsScript string

// parts are files that all machines share.
type parts struct {
	// dir has all that parts.sh unpacks.
	dir    string
	kernel string
	// oldLoader is this Debian's systemd-boot, loader the newer one.
	oldLoader, loader string
}

// prepare installs what this machine lacks and brings the rest into a cache, once.
func prepare(ctx context.Context, log io.Writer) (parts, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, 10*time.Minute, fmt.Errorf("installing took longer than 10 minutes"))
	defer cancel()
	if err := rig.InstallPackages(ctx, log, packages...); err != nil {
		return parts{}, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return parts{}, err
	}
	// Another recipe makes other parts.
	recipe := sha256.Sum256([]byte(partsScript + suite))
	dir := filepath.Join(cache, "deploy-ssh-boots", hex.EncodeToString(recipe[:6]))
	const efi = "systemd-bootx64.efi"
	p := parts{dir: dir, kernel: filepath.Join(dir, "bzImage"), oldLoader: "/usr/lib/systemd/boot/efi/" + efi, loader: filepath.Join(dir, efi)}
	if _, err := os.Stat(dir); err == nil {
		return p, nil
	}
	mirror, err := rig.Mirror(ctx)
	if err != nil {
		return parts{}, err
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return parts{}, err
	}
	// Only whole ones get the final name, and two runs may make them at once.
	half, err := os.MkdirTemp(filepath.Dir(dir), "half-")
	if err != nil {
		return parts{}, err
	}
	defer os.RemoveAll(half)
	if err := run(ctx, log, "sh", "-c", partsScript, "parts.sh", half, mirror, suite); err != nil {
		return parts{}, fmt.Errorf("fetching a kernel and systemd-boot: %w", err)
	}
	if err := os.Rename(half, dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return parts{}, err
	}
	return p, nil
}

// run runs a command and returns its output as the error where it fails.
func run(ctx context.Context, log io.Writer, name string, args ...string) error {
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", name, err, out)
	}
	_, err = log.Write(out)
	return err
}
