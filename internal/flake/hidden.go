package flake

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// What Nix says about a file that it doesn't see.
var (
	// missingInCopy has the file, below the top of the flake's source.
	missingInCopy = regexp.MustCompile(`error: [^\n']*'(?:[^\n']*/[0-9a-z]{32}-source|«[^\n»]*»)/([^\n]+?)'(?: is forbidden| does not exist|: No such file or directory)`)
	// missingInTree has the file and the repository. Newer Nix says so, and advises git add whatever the cause.
	missingInTree = regexp.MustCompile(`error: Path '([^\n]+)' in the repository "([^\n]+)" is not tracked by Git`)
	// unreachable has any path.
	unreachable = regexp.MustCompile(`error: [^\n']*'(/[^\n']+)'(?: is forbidden| does not exist|: No such file or directory)`)
	// missingInMap is what nix/contract.nix says. Its group is the file.
	missingInMap = regexp.MustCompile(`the path (.+), where Nix finds no file`)
)

const leadsOut = " is a link that leads out of the flake, so Nix does not follow it; move its target into the flake, or make it a flake input"

// withHidden returns Nix's error in terms of the user's own folder.
func (s *Session) withHidden(ctx context.Context, words string) string {
	return s.withOwnFiles(ctx, s.whyHidden(ctx, words))
}

// whyHidden returns Nix's error or, if that is about a file that is in the flake's folder, why Nix doesn't see it.
func (s *Session) whyHidden(ctx context.Context, words string) string {
	inCopy, inTree, target := missingInCopy.FindStringSubmatch(words), missingInTree.FindStringSubmatch(words), unreachable.FindStringSubmatch(words)
	if inCopy == nil && inTree == nil && target == nil {
		return words
	}
	f, ok := s.folder(ctx)
	switch {
	case !ok:
	case inCopy != nil:
		return cmp.Or(f.hides(ctx, inCopy[1]), words)
	case inTree != nil:
		if repository, _ := filepath.EvalSymlinks(inTree[2]); repository == f.top {
			return cmp.Or(f.hides(ctx, inTree[1]), words)
		}
	default:
		// Nix names only where a link leads, so its own words stay.
		if link := f.linkTo(ctx, target[1]); link != "" {
			return words + "\n" + link + leadsOut
		}
	}
	return words
}

// explainPaths puts the cause in place of the complaint, where a setting of the map names a file that Nix doesn't see.
func (s *Session) explainPaths(ctx context.Context, err error) {
	bad, ok := errors.AsType[*MapError](err)
	if !ok {
		return
	}
	for i, p := range bad.Problems {
		if missing := missingInMap.FindStringSubmatch(p.Text); missing != nil {
			if f, ok := s.folder(ctx); ok {
				bad.Problems[i].Text = cmp.Or(f.hides(ctx, missing[1]), p.Text)
			}
		}
	}
}

// folder is a flake on this machine.
type folder struct {
	run child.Runner
	// dir is the flake's directory as the reference has it. top is that of its source, which Nix copies, and prefix the
	// way from there to dir.
	dir, top, prefix string
	// git says that Nix takes what git has.
	git        bool
	parameters url.Values
}

// folder reports whether the session's reference names one.
func (s *Session) folder(ctx context.Context) (folder, bool) {
	flake, _, _ := strings.Cut(s.request.Ref, "#")
	flake, query, _ := strings.Cut(flake, "?")
	dir, plain := strings.CutPrefix(flake, "path:")
	f := folder{run: s.Runner, dir: cmp.Or(strings.TrimPrefix(strings.TrimPrefix(dir, "git+file://"), "git+file:"), ".")}
	f.parameters, _ = url.ParseQuery(query)
	if !plain {
		var both string
		both, f.git = f.ask(ctx, f.dir, "rev-parse", "--show-toplevel", "--show-prefix")
		f.top, f.prefix, _ = strings.Cut(strings.TrimSuffix(both, "\n"), "\n")
	}
	if !f.git {
		// Only the runner knows where a relative path starts.
		result, _ := s.Runner.Run(ctx, child.Command{Name: "sh", Args: []string{"-c", `CDPATH= cd -- "$0" && pwd -P`, f.dir}})
		f.top = strings.TrimSuffix(string(result.Stdout), "\n")
	}
	return f, f.top != ""
}

// ask returns what git prints, and whether it ends well.
func (f folder) ask(ctx context.Context, dir string, args ...string) (string, bool) {
	// A branch can make a folder look like a repository, whose config names a command.
	args = append([]string{"-c", "core.fsmonitor=", "--literal-pathspecs", "-C", dir}, args...)
	result, err := f.run.Run(ctx, child.Command{Name: "git", Args: args})
	return string(result.Stdout), err == nil
}

// hides says why Nix doesn't see a file below the top, and what helps. It is empty if there is no such file, or no
// known cause.
func (f folder) hides(ctx context.Context, file string) string {
	if _, err := os.Lstat(filepath.Join(f.top, file)); err != nil || !filepath.IsLocal(file) {
		return ""
	}
	// Messages name files as seen from the flake's directory.
	shown := func(file string) string {
		name, _ := filepath.Rel(cmp.Or(f.prefix, "."), file)
		return name
	}
	for name := path.Clean(file); name != "."; name = path.Dir(name) {
		if target, err := os.Readlink(filepath.Join(f.top, name)); err == nil && (path.IsAbs(target) || !filepath.IsLocal(path.Join(path.Dir(name), target))) {
			return shown(name) + leadsOut
		}
	}
	if !f.git {
		return ""
	}
	lists := func(file string, flags ...string) string {
		out, _ := f.ask(ctx, f.top, append(append([]string{"ls-files", "-z"}, flags...), "--", file)...)
		return out
	}
	for dir := path.Clean(file); dir != "."; dir = path.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(f.top, dir, ".git")); err != nil {
			continue
		}
		switch {
		case !strings.HasPrefix(lists(dir, "--stage"), "160000 "):
			return shown(dir) + " is a git repository of its own, so Nix does not see its files; make it an input of the flake, or a submodule"
		case f.parameters.Get("submodules") != "1":
			return shown(dir) + " is a git submodule, so Nix does not see its files; add ?submodules=1 to the flake's reference, before the #"
		}
		inner := folder{run: f.run, dir: filepath.Join(f.dir, shown(dir)), top: filepath.Join(f.top, dir), git: true, parameters: url.Values{"submodules": {"1"}}}
		return inner.hides(ctx, strings.TrimPrefix(file, dir+"/"))
	}
	if commit := cmp.Or(f.parameters.Get("rev"), f.parameters.Get("ref")); commit != "" {
		if listed, ok := f.ask(ctx, f.top, "ls-tree", "--end-of-options", commit, "--", file); ok && listed == "" {
			return shown(file) + " is not in " + commit + ", which the flake's reference names; commit it there, or name the folder alone"
		}
	}
	switch {
	case lists(file, "--cached") != "":
		for name := path.Clean(file); name != "."; name = path.Dir(name) {
			if attribute, _ := f.ask(ctx, f.top, "check-attr", "export-ignore", "--", name); strings.HasSuffix(attribute, ": set\n") {
				return shown(name) + " has the attribute export-ignore, so Nix does not see it; remove that from .gitattributes"
			}
		}
	case lists(file, "--others", "--exclude-standard") != "":
		return shown(file) + " is not tracked by git: " + f.add(shown(file))
	case lists(file, "--others") != "":
		// No command: the file may be a secret.
		return "git ignores " + shown(file) + ", so Nix does not see it; unless it is a secret, take it out of .gitignore and add it"
	}
	return ""
}

// add is the command that makes git track a file.
func (f folder) add(file string) string {
	words := []string{"git"}
	if f.dir != "." {
		words = append(words, "-C", f.dir)
	}
	if strings.HasPrefix(file, "-") {
		file = "./" + file
	}
	return shell.Line(append(words, "add", file)...)
}

// linkTo returns a link that leads out of the flake, and in Nix's copy towards a path; empty if there is none.
func (f folder) linkTo(ctx context.Context, wanted string) (link string) {
	_ = fs.WalkDir(os.DirFS(f.top), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case ctx.Err() != nil:
			return fs.SkipAll
		case err != nil || entry.IsDir() && entry.Name() == ".git":
			return fs.SkipDir
		case entry.Type() != fs.ModeSymlink:
			return nil
		}
		target, _ := os.Readlink(filepath.Join(f.top, name))
		if leadsTo(name, target, wanted) {
			link = name
			return fs.SkipAll
		}
		return nil
	})
	return link
}

// leadsTo reports whether a link with a target leaves the flake, and has a path on its way or below its end.
func leadsTo(link, target, wanted string) bool {
	if path.IsAbs(target) {
		target = path.Clean(target)
		return strings.HasPrefix(target+"/", wanted+"/") || strings.HasPrefix(wanted, target+"/")
	}
	// Where it ends depends on where the store is, but not the first name outside.
	outside, leaves := strings.CutPrefix(path.Join(path.Dir(link), target), "../")
	for strings.HasPrefix(outside, "../") {
		outside = outside[len("../"):]
	}
	first, _, _ := strings.Cut(outside, "/")
	return leaves && strings.Contains(wanted+"/", "/"+first+"/")
}
