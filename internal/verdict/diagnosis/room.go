// Package diagnosis finds out why a node has failed, after its verdict is decided. It has the scripts that ask the
// host, and pure functions that read their answers. An answer may be cut off or hostile.
package diagnosis

import (
	"embed"
	"fmt"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

//go:embed *.sh
var scriptFiles embed.FS

var scripts = shell.NewLibrary("verdict/diagnosis", scriptFiles, redact.Scripts)

// RoomScript asks how full the host's file systems are.
var RoomScript = scripts.Program("room.sh", nil).String()

var (
	// noRoom matches a failed write, in the words of libc, Varlink, SQLite and dash, and a write that we have foreseen to fail.
	noRoom = regexp.MustCompile(`No space left on device|"errno": 28\b|disk is full|I/O error|left the boot menu as it is, .* free, but `)
	// killed matches a SIGKILL or a failed allocation, in the words of Nix, Go and our scripts.
	killed      = regexp.MustCompile(`signal 9\b|signal: killed|exit (code|status) 137\b|error: out of memory|std::bad_alloc`)
	builderLine = regexp.MustCompile(`(?m)^ *> .*`)
)

// Killed reports whether Nix or a builder ended as programs do when memory runs out.
func Killed(words string) bool { return killed.MatchString(builderLine.ReplaceAllString(words, "")) }

// MayLackRoom reports whether a full file system could explain a failure. A copy fails with a full /run
// and doesn't say so.
func MayLackRoom(d verdict.Decision) bool {
	return d.Verdict == verdict.Partial || d.Verdict == verdict.CopyFailed || noRoom.MatchString(d.Reason.Whole())
}

// reloadNeeds is how many free bytes of /run systemd demands for a daemon-reload; see its dbus-manager.c.
const reloadNeeds = 16 << 20

// Room reads the answer of [RoomScript] and says what the host lacks, if anything.
func Room(d verdict.Decision, answer string) cause.Kind {
	stores := (d.Verdict == verdict.CopyFailed || d.Verdict == verdict.BuildFailed) && noRoom.MatchString(d.Reason.Whole())
	for line := range strings.Lines(answer) {
		var path string
		var size, blocks, freeBlocks, inodes, freeInodes float64
		if _, err := fmt.Sscan(line, &path, &size, &blocks, &freeBlocks, &inodes, &freeInodes); err != nil || blocks == 0 {
			continue
		}
		// Nix deletes a path that it could not finish, so the store is only nearly full by now. btrfs counts no inodes.
		const nearly = 0.1
		switch {
		case path == "/run" && (size*freeBlocks < reloadNeeds || inodes > 0 && freeInodes == 0):
			return cause.RunFull
		case path != "/nix/store" || !stores:
		case inodes > 0 && freeInodes/inodes < min(nearly, freeBlocks/blocks):
			return cause.NoInodes
		case freeBlocks/blocks < nearly:
			return cause.StoreFull
		}
	}
	return 0
}
