package remotetest

import (
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Script is what the text of a script says about itself. Fakes dispatch on this, so that changing a script's code or
// messages doesn't affect them.
type Script struct {
	// Programs are the files that [shell.Library.Program] was called with, as paths from the folder internal.
	Programs []string
	// Inputs are those of all programs, and the variables in front of the text.
	Inputs map[string]string
}

// Runs reports whether the script has one of these programs.
func (s Script) Runs(programs ...string) bool {
	return slices.ContainsFunc(programs, func(name string) bool { return slices.Contains(s.Programs, name) })
}

// Parse reads the labels and inputs of a script. A program that another one starts is an input of that one.
func Parse(text string) Script {
	var s Script
	s.Inputs, text = Assignments(text)
	for {
		// A search for the label alone is far quicker than one with the newline in front, because scripts have few "#".
		before, rest, found := strings.Cut(text, shell.Label)
		if !found {
			break
		}
		names, rest, _ := strings.Cut(rest, "\n")
		if before != "" && !strings.HasSuffix(before, "\n") {
			text = rest
			continue
		}
		s.Programs = append(s.Programs, strings.Fields(names)...)
		var inputs map[string]string
		inputs, text = Assignments(rest)
		maps.Copy(s.Inputs, inputs)
	}
	return s
}

// Assignments splits a text into the variables that [shell.Assign] has put in front, and the rest.
func Assignments(text string) (vars map[string]string, rest string) {
	vars = map[string]string{}
	for {
		value := strings.TrimLeft(text, "abcdefghijklmnopqrstuvwxyz_ABCDEFGHIJKLMNOPQRSTUVWXYZ")
		name := text[:len(text)-len(value)]
		if !strings.HasPrefix(value, "='") {
			return vars, text
		}
		vars[name], text = Unquote(value[1:])
		text = strings.TrimPrefix(text, "\n")
	}
}

// Unquote reads the word of [shell.Quote] with which a text begins.
func Unquote(text string) (word, rest string) {
	text = text[1:]
	end := strings.IndexByte(text, '\'')
	for strings.HasPrefix(text[end:], `'\''`) {
		end += 4 + strings.IndexByte(text[end+4:], '\'')
	}
	return strings.ReplaceAll(text[:end], `'\''`, "'"), text[end+1:]
}
