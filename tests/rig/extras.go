package rig

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

//go:embed extras.sh
var extrasScript string

// extrasTimeout bounds one addition to a host, with its downloads and the wait for other callers.
const extrasTimeout = 10 * time.Minute

// Install installs Debian packages on the running host. A host can't reach a mirror,
// so the machine downloads them into the cache, once for each list of packages.
func (h *Host) Install(ctx context.Context, packages ...string) error {
	const dir = "/var/cache/rig-debs"
	// A NixOS system may replace /etc/os-release, but not this file.
	suite, err := h.ok(ctx, Cmd{Args: []string{"sed", "-n", "s/^VERSION_CODENAME=//p", "/usr/lib/os-release"}})
	if err != nil {
		return err
	}
	if err := h.copyExtra(ctx, strings.TrimSpace(suite), dir, append([]string{"debs"}, packages...)...); err != nil {
		return err
	}
	// find runs nothing when the root has all the packages already.
	_, err = h.ok(ctx, Cmd{
		Args: []string{"find", dir, "-name", "*.deb", "-exec", "dpkg", "--install", "--skip-same-version", "{}", "+"},
		Env:  []string{"DEBIAN_FRONTEND=noninteractive"},
	})
	return err
}

// ShadowSu is where [Host.InstallShadowSu] puts su. It is outside PATH, so a test can choose either su.
const ShadowSu = "/opt/shadow/su"

// InstallShadowSu puts shadow's su, which NixOS has, on a running host with trixie or later, setuid root.
// Unlike Debian's su from util-linux, it refuses a user who has no terminal (shadow's src/su.c).
// No Debian package has it, so the machine builds it into the cache, once.
func (h *Host) InstallShadowSu(ctx context.Context) error {
	// The sources of a stable release stay on the mirrors, and the program also runs on later releases.
	if err := h.copyExtra(ctx, "trixie", filepath.Dir(ShadowSu), "su"); err != nil {
		return err
	}
	_, err := h.ok(ctx, Cmd{Args: []string{"chmod", "4755", ShadowSu}})
	return err
}

// AddLocale makes programs on the running host speak the language of a locale such as zh_CN.UTF-8.
// The root has the translations, and gettext picks them by the locale's name alone,
// so another name for C.UTF-8 is enough.
func (h *Host) AddLocale(ctx context.Context, name string) error {
	_, err := h.ok(ctx, Cmd{Args: []string{"ln", "-sfT", "C.utf8", "/usr/lib/locale/" + name}})
	return err
}

// copyExtra copies what extras.sh makes for args and a Debian release into a folder of the host.
func (h *Host) copyExtra(ctx context.Context, suite, to string, args ...string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, extrasTimeout, fmt.Errorf("not done within %v", extrasTimeout))
	defer cancel()
	root, err := Root(ctx, suite, h.rig.log)
	if err != nil {
		return err
	}
	dir, err := extraFor(ctx, root, args, h.rig.log)
	if err != nil {
		return fmt.Errorf("getting %s for host %s: %w", strings.Join(args, " "), h.Name, err)
	}
	return h.CopyTree(ctx, os.DirFS(dir), to)
}

// extraFor returns the cache's folder with what extras.sh makes for args and this root, and makes it if it is missing.
func extraFor(ctx context.Context, root string, args []string, log io.Writer) (string, error) {
	what := strings.Join(args, " ")
	recipe := sha256.Sum256([]byte(what + "\x00" + extrasScript))
	dir := filepath.Join(root+".extras", hex.EncodeToString(recipe[:6]))
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return "", err
	}
	turn, err := lock(ctx, dir+".lock")
	if err != nil {
		return "", err
	}
	defer turn.Close()
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	fmt.Fprintf(log, "rig: putting %s into %s, which can take a minute\n", what, dir)
	return dir, build(ctx, turn, dir, extrasScript, append([]string{root}, args...)...)
}
