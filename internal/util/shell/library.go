package shell

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
)

// Library has the script files of one package. It reads a file when a program first needs it.
type Library struct {
	folder string
	files  fs.FS
	others map[string]*Library // by folder; includes this one
	loaded sync.Map            // from a file's name to its *file
	used   sync.Map            // from a program's name to its []*file
}

// file is a script with its comments removed.
type file struct {
	Header
	path, text string
	quoted     func() string // the text as one word
}

// NewLibrary returns the library of the package in folder, which is a path from the folder internal.
// Its scripts may use the files of the given libraries.
func NewLibrary(folder string, files fs.FS, uses ...*Library) *Library {
	l := &Library{folder: folder, files: files}
	l.others = map[string]*Library{folder: l}
	for _, used := range uses {
		maps.Copy(l.others, used.others)
	}
	return l
}

func (l *Library) load(name string) *file {
	owner := l.others[path.Dir(name)]
	if owner == nil {
		panic(fmt.Sprintf("script %s is in no library that %s uses", name, l.folder))
	}
	f, ok := owner.loaded.Load(name)
	if !ok {
		text, err := fs.ReadFile(owner.files, path.Base(name))
		if err != nil {
			panic(fmt.Sprintf("script %s: %v", name, err))
		}
		code := WithoutComments(string(text))
		quoted := sync.OnceValue(func() string { return Quote(code) })
		f, _ = owner.loaded.LoadOrStore(name, &file{ParseHeader(owner.folder, string(text)), name, code, quoted})
	}
	return f.(*file)
}

// Label begins the first line of a program's text. The line names the program for traces and fake hosts, and its inputs follow.
const Label = "# program: "

// Program is a script file together with its inputs and all the files that it uses.
type Program struct {
	names  []string // the files that it was asked for
	files  []*file  // each after those that it uses
	inputs Vars
	nested map[string]Program // the inputs that are programs
	calls  string
}

// Program assembles the program of a file. It takes from vars the inputs that the files declare; see [Header].
// A value that is itself a Program becomes that program's text, for a script that starts another one.
//
// A missing file or input is a bug that no user can cause, so it panics.
func (l *Library) Program(name string, vars Vars) Program {
	name = resolve(l.folder, name)
	p := Program{names: []string{name}, files: l.filesOf(name), inputs: Vars{}, nested: map[string]Program{}}
	for _, f := range p.files {
		for _, input := range slices.Concat(f.Inputs, f.Optional) {
			switch value := vars[input].(type) {
			case nil:
				if slices.Contains(f.Inputs, input) && !p.hasGlobal(input, f) {
					panic(fmt.Sprintf("script %s: %s needs the input %s", name, f.path, input))
				}
			case Program:
				p.nested[input] = value
			default:
				p.inputs[input] = value
			}
		}
	}
	return p
}

// filesOf returns the files of a program, which it collects only once. All callers share the slice.
func (l *Library) filesOf(name string) []*file {
	files, ok := l.used.Load(name)
	if !ok {
		files, _ = l.used.LoadOrStore(name, l.withUsed(name, map[string]bool{}))
	}
	return files.([]*file)
}

// withUsed returns the files that a file uses, and then the file itself, without those that were seen before.
func (l *Library) withUsed(name string, seen map[string]bool) []*file {
	if seen[name] {
		return nil
	}
	seen[name] = true
	f := l.load(name)
	var files []*file
	for _, used := range f.Uses {
		files = append(files, l.withUsed(used, seen)...)
	}
	return append(files, f)
}

// hasGlobal reports whether a file other than reader sets the variable.
func (p Program) hasGlobal(name string, reader *file) bool {
	return slices.ContainsFunc(p.files, func(f *file) bool { return f != reader && slices.Contains(f.Globals, name) })
}

// Then returns a program that runs p, and then those files of next that p lacks. The calls of both come last.
func (p Program) Then(next Program) Program {
	both := Program{names: slices.Concat(p.names, next.names), inputs: Vars{}, nested: map[string]Program{}}
	for _, part := range []Program{p, next} {
		for _, f := range part.files {
			if !slices.Contains(both.files, f) {
				both.files = append(both.files, f)
			}
		}
		maps.Copy(both.inputs, part.inputs)
		maps.Copy(both.nested, part.nested)
		both.calls += part.calls
	}
	return both
}

// Call returns a program that ends with a call of one of p's functions.
func (p Program) Call(function string, args ...string) Program {
	p.calls += Line(append([]string{function}, args...)...) + "\n"
	return p
}

// String returns the text for sh. A file that nested programs need is sent only once, in a variable,
// because every copy would make a deploy slower on a slow link.
func (p Program) String() string {
	var text []string // joined once, because a program can have 150 kB
	inputs := maps.Clone(p.inputs)
	variables := map[*file]string{}
	for _, name := range slices.Sorted(maps.Keys(p.nested)) {
		inner := p.nested[name]
		if len(inner.nested) > 0 {
			inputs[name] = inner.String()
			continue
		}
		inputs[name] = inner.label() + Assign(inner.inputs)
		parts := "$" + name
		for _, f := range inner.files {
			if variables[f] == "" {
				variables[f] = fmt.Sprintf("_file%d", len(variables))
				text = append(text, variables[f]+"=", f.quoted(), "\n")
			}
			parts += "$" + variables[f]
		}
		text = append(text, fmt.Sprintf("%s=\"%s\"%s\n", name, parts, Quote(inner.calls)))
	}

	for _, f := range p.files {
		if variable := variables[f]; variable != "" {
			text = append(text, fmt.Sprintf("eval \"$%s\"\n", variable))
		} else {
			text = append(text, f.text)
		}
	}
	return strings.Join(slices.Concat([]string{p.label(), Assign(inputs)}, text, []string{p.calls}), "")
}

func (p Program) label() string { return Label + strings.Join(p.names, " ") + "\n" }
