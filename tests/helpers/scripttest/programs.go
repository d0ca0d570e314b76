package scripttest

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// harmless are the programs that every host gets from this machine.
var harmless = strings.Fields(`base64 basename cat chgrp chmod chown cmp cp cut date dd dirname env false find flock grep head id ln
	ls mkdir mkfifo mktemp mv od readlink realpath rm rmdir sed sha256sum sort stat tail tee touch tr true uname uniq wc xargs`)

// guarded are the programs whose every call fails a test that has no stand-in for them.
var guarded = strings.Fields("systemctl systemd-run journalctl nix-env nix-store")

// paths keeps the answers of lookPath.
var paths sync.Map

// lookPath returns where this machine has a program, or "".
func lookPath(name string) string {
	path, known := paths.Load(name)
	if !known {
		path, _ = exec.LookPath(name)
		paths.Store(name, path)
	}
	return path.(string)
}

func (h *Host) installTools(sh, awk string) {
	h.linkTool("sh", sh)
	h.linkTool("awk", cmp.Or(lookPath(awk), "awk"))
	for _, name := range harmless {
		h.linkTool(name, name)
	}
	for _, name := range guarded {
		h.StandIn(name, "unexpected")
	}
	h.program("/bin/sync", "")
	h.program("/bin/sleep", sleep)
	h.program("/bin/timeout", timeout)
}

// Allow gives the host more of this machine's real programs.
func (h *Host) Allow(names ...string) {
	for _, name := range names {
		h.Remove("/bin/" + name)
		h.linkTool(name, name)
	}
}

func (h *Host) linkTool(name, program string) {
	path := lookPath(program)
	if path == "" {
		if os.Getenv("RIG") == "required" {
			h.t.Fatalf("RIG=required: this machine lacks %s", program)
		}
		h.t.Skipf("this machine lacks %s", program)
	}
	h.must(os.Symlink(path, h.Path("/bin/"+name)))
}

// StandIn makes a program from shell text, on the PATH or at an absolute path. The text can call unexpected, which fails the
// test, and original, which runs this machine's version of a harmless tool. [Host.Calls] lists the program's calls.
func (h *Host) StandIn(name, text string) {
	h.t.Helper()
	path := name
	if !filepath.IsAbs(name) {
		path = "/bin/" + name
	}
	h.program(path, fmt.Sprintf(`call=%s"${*:+ $*}"
printf '%%s\n' "$call" >>"$test_dir/calls"
unexpected() { printf '%%s\n' "$call" >>"$test_dir/unexpected"; exit 99; }
original() { "${original_program:-unexpected}" "$@"; }
%s`, shell.Quote(name), text))
}

// Answer makes a stand-in from pairs of a pattern and shell text. The first pattern that matches all arguments, joined by
// spaces, decides. Only * is special in a pattern. A call that matches none fails the test.
func (h *Host) Answer(name string, pairs ...string) {
	h.t.Helper()
	var cases strings.Builder
	for pair := range slices.Chunk(pairs, 2) {
		fmt.Fprintf(&cases, "%s)\n%s\n;;\n", strings.ReplaceAll(shell.Quote(pair[0]), "*", "'*'"), pair[1])
	}
	h.StandIn(name, "case \"$*\" in\n"+cases.String()+"*) unexpected ;;\nesac")
}

// Print returns shell text that prints these lines, for a stand-in.
func Print(lines ...string) string {
	if len(lines) == 0 {
		return ":"
	}
	return `printf '%s\n' ` + shell.Words(lines...)
}

// Calls returns the calls of stand-ins in their order, each as "NAME ARGUMENTS". With prefixes, it returns only those that
// begin with one of them.
func (h *Host) Calls(prefixes ...string) []string {
	var calls []string
	for call := range strings.Lines(h.Read("/.test/calls")) {
		matches := func(prefix string) bool { return strings.HasPrefix(call, prefix) }
		if len(prefixes) == 0 || slices.ContainsFunc(prefixes, matches) {
			calls = append(calls, strings.TrimSuffix(call, "\n"))
		}
	}
	return calls
}

// program writes an executable script. It prefers dash, which starts faster than bash.
func (h *Host) program(path, text string) {
	h.t.Helper()
	vars := shell.Vars{"test_dir": h.Path("/.test")}
	if name := filepath.Base(path); slices.Contains(harmless, name) {
		vars["original_program"] = lookPath(name)
	}
	interpreter := cmp.Or(lookPath("dash"), lookPath("bash"))
	h.write(path, "#!"+interpreter+"\n"+shell.Assign(vars)+h.moveIn(text)+"\n", 0o755)
}
