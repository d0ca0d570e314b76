package flake

import (
	"cmp"
	"context"
	"path"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/child"
	"github.com/deploy-ssh/deploy-ssh/internal/shell"
)

// missingFile matches Nix's errors about a file that its copy of a flake lacks.
var missingFile = regexp.MustCompile(`error: [^\n']*'[^\n']*/[0-9a-z]{32}-source/([^\n]+)'(?: does not exist|: No such file or directory)`)

// untracked explains an error of Nix about a file that exists, but that Nix did not copy because git
// does not track it. It is empty for any other error. New versions of Nix say so themselves.
func (s *Session) untracked(ctx context.Context, words string) string {
	missing := missingFile.FindStringSubmatch(words)
	if missing == nil {
		return ""
	}
	dir, _, _ := strings.Cut(s.request.Ref, "#")
	dir, _, _ = strings.Cut(strings.TrimPrefix(dir, "git+file://"), "?")
	dir = cmp.Or(dir, ".")
	// git fails unless the reference is a directory of a repository. It names the file as seen from there.
	ask := func(flags ...string) string {
		// A branch can make a folder look like a repository, whose config names a command.
		args := append([]string{"-c", "core.fsmonitor=", "-C", dir, "ls-files", "-z", "--others"}, flags...)
		result, _ := s.Runner.Run(ctx, child.Command{Name: "git", Args: append(args, "--", ":(top,literal)"+missing[1]), Subject: "git ls-files"})
		file, _, _ := strings.Cut(string(result.Stdout), "\x00")
		if i := strings.LastIndex("/"+file, "/"+path.Base(missing[1])+"/"); i >= 0 && path.Base(file) != path.Base(missing[1]) {
			return file[:i] + path.Base(missing[1]) // Nix misses a whole directory
		}
		return file
	}
	file := ask("--exclude-standard")
	if file == "" {
		if ignored := ask(); ignored != "" {
			// No command: the file may be a secret.
			return "git ignores " + ignored + ", so Nix does not see it"
		}
		return ""
	}
	add := []string{"git"}
	if dir != "." {
		add = append(add, "-C", dir)
	}
	if strings.HasPrefix(file, "-") {
		file = "./" + file
	}
	return file + " is not tracked by git: " + shell.Line(append(add, "add", file)...)
}
