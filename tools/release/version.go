package release

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Stamp returns the version of the sources in a folder, and their time.
//
// At the commit of a tag vX.Y.Z the version is X.Y.Z, and the file VERSION must agree. Elsewhere it is
// that of the file followed by the commit, such as 0.4.0-dev.g1a2b3c, and by -dirty if files differ from the
// commit. Without git it is that of the file alone. The time is SOURCE_DATE_EPOCH if that is
// set, else that of the commit, else 1980, the earliest time in an archive.
func Stamp(ctx context.Context, dir string) (version string, when time.Time, err error) {
	file, err := os.ReadFile(filepath.Join(dir, "VERSION"))
	if err != nil {
		return "", time.Time{}, err
	}
	version, when = strings.TrimSpace(string(file)), time.Date(1980, 1, 1, 0, 0, 0, 0, time.UTC)
	if _, err := os.Stat(filepath.Join(dir, ".git")); err == nil {
		described, err := git(ctx, dir, "describe", "--tags", "--match", "v[0-9]*", "--long", "--always", "--dirty", "--abbrev=7")
		if err != nil {
			return "", time.Time{}, err
		}
		if version, err = stamped(version, described); err != nil {
			return "", time.Time{}, err
		}
		seconds, err := git(ctx, dir, "log", "-1", "--format=%ct")
		if err != nil {
			return "", time.Time{}, err
		}
		if when, err = epoch(seconds); err != nil {
			return "", time.Time{}, fmt.Errorf("the time of the commit: %w", err)
		}
	}
	if text := os.Getenv("SOURCE_DATE_EPOCH"); text != "" {
		if when, err = epoch(text); err != nil {
			return "", time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
		}
	}
	return version, when, nil
}

// Commit is the short hash of the sources in a folder; empty without git.
func Commit(ctx context.Context, dir string) string {
	hash, _ := git(ctx, dir, "rev-parse", "--short=7", "HEAD")
	return hash
}

// stamped combines the file's version with the output of git describe: TAG-N-gHASH, with N
// commits since the tag, or HASH alone if there is no tag.
func stamped(file, described string) (string, error) {
	described, dirty := strings.CutSuffix(described, "-dirty")
	tag, hash, found := strings.CutLast(described, "-g")
	if !found {
		hash = described
	}
	tag, commits, _ := strings.CutLast(tag, "-")
	if found && commits == "0" && !dirty {
		version := strings.TrimPrefix(tag, "v")
		// The Nix package sees no tags, so it would have another number than the archives.
		if version != file && !strings.HasPrefix(version, file+"-") {
			return "", fmt.Errorf("this commit has the tag %s, but the file VERSION has %s", tag, file)
		}
		return version, nil
	}
	version := file + "-dev.g" + hash
	if dirty {
		version += "-dirty"
	}
	return version, nil
}

func epoch(text string) (time.Time, error) {
	seconds, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	return time.Unix(seconds, 0).UTC(), err
}

func git(ctx context.Context, dir string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, "git", append([]string{"-C", dir}, args...)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("git %s: %w\n%s", args[0], err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
