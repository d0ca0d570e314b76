package shell

import (
	"path"
	"strings"
)

// Header is what a script file declares in its leading comment. Each line has a key, names and perhaps a description:
//
//	# uses: stop.sh probe/clock.sh
//	# input: id dir - the deploy and its folder
//	# optional: recent - how many minutes to look back
//	# global: now - set by clock
//	# hook: details - prints more about a generation
type Header struct {
	// Uses are the files whose functions or globals this one uses, as paths from the folder internal.
	// The script names a file in its own folder without the path.
	Uses []string
	// Inputs are variables that Go must set, unless another file of the program has them as globals.
	Inputs []string
	// Optional are inputs that may be unset.
	Optional []string
	// Globals are the variables that the file's functions set for their callers, and those that other files may read.
	Globals []string
	// Hooks are functions that the file calls, and that a program which uses it may define.
	Hooks []string
}

// ParseHeader reads the header of a script in the given folder.
func ParseHeader(folder, script string) Header {
	var h Header
	for line := range strings.Lines(script) {
		if !strings.HasPrefix(line, "#") {
			break
		}
		key, value, _ := strings.Cut(line, ": ")
		value, _, _ = strings.Cut(value, " - ")
		names := strings.Fields(value)
		switch key {
		case "# uses":
			for _, name := range names {
				h.Uses = append(h.Uses, resolve(folder, name))
			}
		case "# input":
			h.Inputs = append(h.Inputs, names...)
		case "# optional":
			h.Optional = append(h.Optional, names...)
		case "# global":
			h.Globals = append(h.Globals, names...)
		case "# hook":
			h.Hooks = append(h.Hooks, names...)
		}
	}
	return h
}

// resolve returns the path of the file that a script in folder means by name.
func resolve(folder, name string) string {
	if strings.Contains(name, "/") {
		return name
	}
	return path.Join(folder, name)
}
