package guard

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// uses returns what the action does that could touch a carrier of our login. names.sh describes the carriers in the same form.
func (u Undoable) uses() []string {
	if u.Kind == StepFile {
		return []string{"puts " + u.Command}
	}
	return lists.Distinct(usesOfScript(u.Command))
}

// usesOfScript finds the calls and redirections in a shell script. It can't look into variables or other files.
func usesOfScript(script string) (uses []string) {
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return nil // no shell would run it either
	}
	for node := range syntax.Preorder(file) {
		switch n := node.(type) {
		case *syntax.CallExpr:
			uses = append(uses, usesOfCall(lists.Map(n.Args, func(word *syntax.Word) string { return textOf(word.Parts) }))...)
		case *syntax.Redirect:
			if slices.Contains([]syntax.RedirOperator{syntax.RdrOut, syntax.AppOut, syntax.RdrClob, syntax.RdrAll, syntax.AppAll}, n.Op) {
				uses = append(uses, "puts "+textOf(n.Word.Parts))
			}
		}
	}
	return uses
}

// textOf removes the quotes from a word, and puts a dollar sign in place of each expansion.
func textOf(parts []syntax.WordPart) string {
	var text strings.Builder
	for _, part := range parts {
		switch p := part.(type) {
		case *syntax.Lit:
			text.WriteString(p.Value)
		case *syntax.SglQuoted:
			text.WriteString(p.Value)
		case *syntax.DblQuoted:
			text.WriteString(textOf(p.Parts))
		default:
			text.WriteString("$")
		}
	}
	return text.String()
}

var (
	// wrappers run the command that follows their own arguments.
	wrappers = strings.Fields("sudo doas runuser env exec command nohup setsid nice ionice timeout flock xargs systemd-run")
	shells   = strings.Fields("sh bash dash zsh su")
	// wrapperArgument matches an assignment, a number or a duration.
	wrapperArgument = regexp.MustCompile(`^\w+=|^[\d.]+[smhd]?$`)
	// scriptOption matches -c, also after other options as in -ec.
	scriptOption = regexp.MustCompile(`^-[a-z]*c$`)
	// inPlaceOption matches the option with which sed changes its files.
	inPlaceOption = regexp.MustCompile(`^-[a-zA-Z]*i|^--in-place`)
)

func usesOfCall(words []string) []string {
	if len(words) == 0 {
		return nil
	}
	program, args := path.Base(words[0]), words[1:]
	operands := lists.Filter(args, func(arg string) bool { return !isOption(arg) })
	uses := []string{"calls " + program}
	var written []string
	switch {
	case slices.Contains(wrappers, program):
		return append(uses, usesOfWrapped(program, args)...)
	case slices.Contains(shells, program):
		if i := slices.IndexFunc(args, scriptOption.MatchString); i >= 0 && i+1 < len(args) {
			return append(uses, usesOfScript(args[i+1])...)
		}
	case program == "systemctl":
		for _, unit := range operands {
			uses = append(uses, "controls "+strings.TrimSuffix(unit, ".service")+".service")
		}
	case program == "tee", program == "sed" && slices.ContainsFunc(args, inPlaceOption.MatchString):
		written = operands
	case slices.Contains([]string{"cp", "mv", "install", "ln"}, program) && len(operands) > 1:
		written = operands[len(operands)-1:]
	}
	return append(uses, lists.Map(written, func(file string) string { return "puts " + file })...)
}

// usesOfWrapped finds the command among a wrapper's arguments. A word after an option may be that option's value or the command, so it
// counts, and the search goes on.
func usesOfWrapped(wrapper string, args []string) (uses []string) {
	onlyLooksUp := wrapper == "command" && slices.Contains(args, "-v")
	if onlyLooksUp {
		return nil
	}
	needsLockFile := wrapper == "flock"
	for i, arg := range args {
		if isOption(arg) || wrapperArgument.MatchString(arg) {
			continue
		}
		if needsLockFile {
			needsLockFile = false
			continue
		}
		uses = append(uses, usesOfCall(args[i:])...)
		mayBeValue := i > 0 && isOption(args[i-1]) && args[i-1] != "--" && !strings.Contains(args[i-1], "=")
		if !mayBeValue {
			break
		}
	}
	return uses
}

func isOption(word string) bool { return strings.HasPrefix(word, "-") }
