package layout

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// declaredFolders are those in which every script is checked. Elsewhere a script is checked once it has a header, or another one uses it.
var declaredFolders = []string{
	"activate", "guard", "switching", "loginpath",
	"profile", "probe", "secrets/placement", "nodemap/facts", "remote/command", "deploy/action", "deploy/question", "deploy/storefiles",
}

// commands are the shell's own commands and the programs that scripts may call by name.
var commands = strings.Fields(`
	break cd command continue echo eval exec exit export false kill local printf pwd read return set shift test trap true ulimit umask unset wait
	awk base64 basename cat chgrp chmod chown cmp cp cut date dd df dirname du env find fold getent grep gzip head id install ln ls mkdir mkfifo mktemp mv nproc od
	perl readlink realpath rm rmdir sed sh sha256sum shasum sleep sort stat sync tail tar tee timeout touch tr uname uniq wc xargs
	bootctl busctl findmnt flock ip journalctl lsattr mount mountpoint nix nix-env nix-store nohup nsenter ps setpriv setsid ss sysctl systemctl systemd-run umount zfs zstd
	blkid btrfs curl debugfs lsblk sw_vers udevadm wg zpool`)

// scripts are script files by their path from the folder internal.
type scripts map[string]*script

func allScripts(t *testing.T) scripts {
	t.Helper()
	all := scripts{}
	internal := os.DirFS("../../internal")
	err := fs.WalkDir(internal, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".sh" || strings.Contains(name, "/testdata/") {
			return err
		}
		text, err := fs.ReadFile(internal, name)
		if err == nil {
			all[name], err = parseScript(name, string(text))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// Each script declares where its variables and functions come from, and its functions keep their working variables to themselves.
func TestScriptDeclarations(t *testing.T) {
	all := allScripts(t)
	checked := scripts{}
	for name, s := range all {
		hasHeader := len(s.Uses)+len(s.variables()) > 0
		if hasHeader || slices.ContainsFunc(declaredFolders, func(folder string) bool { return within(name, folder) }) {
			all.addProgram(name, checked)
		}
	}
	for _, problem := range checked.problems() {
		t.Error(problem)
	}
}

func TestScriptDeclarationsFindMistakes(t *testing.T) {
	const library = "# input: dir\n# global: now\nprivate=1\nclock() { now=$private; }\nshow() { echo $dir; }\nreport() { show; }\ndo_it() { :; }\n"
	for text, want := range map[string]string{
		"# uses: lib.sh\nf() { local a b=1; clock; read -r a _; echo $((a + b + now)) $HOME; }": "",
		"f() (a=1; echo $a)\ng() { ls | while read -r b; do echo $b; done; }":                   "",
		"# hook: more\nmore":                         "",
		"echo ${a:-}":                                "reads a",
		"echo $((a + 1))":                            "reads a",
		"trap 'echo $a' EXIT":                        "reads a",
		"(a=1); echo $a":                             "reads a",
		"f() { local a; g; }; g() { echo $a; }":      "reads a",
		"# uses: lib.sh\nclock; echo $private":       "reads private",
		"f() { a=1; }":                               "f sets a",
		"f() { read -r a; }":                         "f sets a",
		"f() { for a in 1; do :; done; }":            "f sets a",
		"twice() { $1; $1; }; twice do_it":           "calls do_it",
		"clock":                                      "calls clock",
		"# input: a\n":                               "declares a",
		"# uses: lib.sh\n":                           "needs nothing",
		"# uses: none.sh\n":                          "doesn't exist",
		"# uses: lib.sh\nclock; private=2":           "private belongs to",
		"# uses: lib.sh\nclock; show() { :; }":       "defines show",
		"# uses: lib.sh\nf() { local dir; report; }": "hides the input dir",
	} {
		all := scripts{}
		for name, text := range map[string]string{"a/lib.sh": library, "a/main.sh": text} {
			var err error
			if all[name], err = parseScript(name, text); err != nil {
				t.Fatal(err)
			}
		}
		got := strings.Join(all.problems(), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s\ngot %q, want %q", text, got, want)
		}
	}
}

func (s *script) variables() []string { return slices.Concat(s.Inputs, s.Optional, s.Globals) }

// addProgram adds a script to program, and all that it uses.
func (all scripts) addProgram(name string, program scripts) {
	if all[name] == nil || program[name] != nil {
		return
	}
	program[name] = all[name]
	for _, used := range all[name].Uses {
		all.addProgram(used, program)
	}
}

func (all scripts) problems() []string {
	all.countArgumentsAsCalls()
	found := map[string]bool{}
	for name, s := range all {
		program := scripts{}
		all.addProgram(name, program)
		for _, problem := range slices.Concat(program.undeclared(s), program.unused(s), program.hidden(s), program.collisions()) {
			found[problem] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// countArgumentsAsCalls adds the functions that a script passes to other functions to its calls.
func (all scripts) countArgumentsAsCalls() {
	for _, s := range all {
		for _, other := range all {
			for _, argument := range s.arguments {
				if path.Dir(other.path) == path.Dir(s.path) && slices.Contains(other.functions, argument.name) {
					s.calls = append(s.calls, argument)
				}
			}
		}
	}
}

// undeclared finds the names that s uses although neither it nor a file in its header provides them.
func (all scripts) undeclared(s *script) (problems []string) {
	globals := slices.Clone(s.Globals)
	callable := slices.Concat(commands, s.functions, s.Hooks)
	for _, name := range s.Uses {
		if used := all[name]; used != nil {
			globals = append(globals, used.Globals...)
			callable = append(callable, used.functions...)
		}
	}
	readable := slices.Concat(globals, s.variables(), s.topLevel)
	for _, m := range s.writes {
		if !slices.Contains(globals, m.name) {
			problems = append(problems, fmt.Sprintf("%s: %s sets %s, which is neither local nor a declared global", s.path, m.function, m.name))
			readable = append(readable, m.name)
		}
	}
	for _, m := range s.reads {
		if !slices.Contains(readable, m.name) {
			problems = append(problems, fmt.Sprintf("%s:%d reads %s, which is not declared", s.path, m.line, m.name))
			readable = append(readable, m.name)
		}
	}
	for _, m := range s.calls {
		if ourVariable.MatchString(m.name) && !slices.Contains(callable, m.name) {
			problems = append(problems, fmt.Sprintf("%s:%d calls %s, which is no known command, and no function of a file in its header", s.path, m.line, m.name))
			callable = append(callable, m.name)
		}
	}
	return problems
}

// unused finds what the header of s declares without need.
func (all scripts) unused(s *script) (problems []string) {
	mentions := func(name string) bool {
		return slices.Contains(s.topLevel, name) ||
			slices.ContainsFunc(slices.Concat(s.reads, s.writes, s.calls), func(m mention) bool { return m.name == name })
	}
	for _, name := range slices.Concat(s.Inputs, s.Optional) {
		if ourVariable.MatchString(name) && !mentions(name) {
			problems = append(problems, fmt.Sprintf("%s declares %s, but never uses it", s.path, name))
		}
	}
	for _, name := range s.Uses {
		switch used := all[name]; {
		case used == nil:
			problems = append(problems, fmt.Sprintf("%s uses %s, which doesn't exist", s.path, name))
		case !slices.ContainsFunc(slices.Concat(used.functions, used.Globals), mentions) && !slices.ContainsFunc(used.functions, all.isHook):
			problems = append(problems, fmt.Sprintf("%s needs nothing from %s", s.path, name))
		}
	}
	return problems
}

func (all scripts) isHook(function string) bool {
	for _, s := range all {
		if slices.Contains(s.Hooks, function) {
			return true
		}
	}
	return false
}

// hidden finds the local variables of s that a called function would take for one of its inputs: in sh, a function sees its caller's locals.
func (all scripts) hidden(s *script) (problems []string) {
	for _, local := range s.locals {
		if all.readsInput(local.function, local.name, map[string]bool{}) {
			problems = append(problems, fmt.Sprintf("%s:%d hides the input %s from a function that %s calls", s.path, local.line, local.name, local.function))
		}
	}
	return problems
}

// readsInput reports whether a function reads a variable as an input, or calls one that does.
func (all scripts) readsInput(function, variable string, seen map[string]bool) bool {
	if seen[function] {
		return false
	}
	seen[function] = true
	reads := func(m mention) bool { return m.function == function && m.name == variable }
	callsReader := func(m mention) bool { return m.function == function && all.readsInput(m.name, variable, seen) }
	for _, s := range all {
		if slices.Contains(s.functions, function) {
			isInput := slices.Contains(s.Inputs, variable) || slices.Contains(s.Optional, variable)
			return isInput && slices.ContainsFunc(s.reads, reads) || slices.ContainsFunc(s.calls, callsReader)
		}
	}
	return false
}

// collisions finds the names that mean different things to two files of one program.
func (all scripts) collisions() (problems []string) {
	for _, s := range all {
		for _, other := range all {
			for _, name := range s.functions {
				if s.path < other.path && slices.Contains(other.functions, name) {
					problems = append(problems, fmt.Sprintf("%s defines %s, and so does %s", s.path, name, other.path))
				}
			}
			for _, name := range s.topLevel {
				isDeclared := slices.Contains(s.variables(), name) ||
					slices.ContainsFunc(s.Uses, func(used string) bool { return all[used] != nil && slices.Contains(all[used].Globals, name) })
				if s != other && !isDeclared && slices.Contains(slices.Concat(other.topLevel, other.variables()), name) {
					problems = append(problems, fmt.Sprintf("%s: the variable %s belongs to %s too", s.path, name, other.path))
				}
			}
		}
	}
	return problems
}
