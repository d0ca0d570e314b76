package settings

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func parseScript(text string) (*syntax.File, error) {
	return syntax.NewParser(syntax.Variant(syntax.LangPOSIX)).Parse(strings.NewReader(text), "")
}

// CheckScript says where a script for sh has its first syntax error, and which.
func CheckScript(text string) error {
	_, err := parseScript(text)
	var wrong syntax.ParseError
	var foreign syntax.LangError
	switch {
	case errors.As(err, &wrong):
		return fmt.Errorf("line %d, column %d: %s", wrong.Pos.Line(), wrong.Pos.Col(), wrong.Text)
	case errors.As(err, &foreign):
		return fmt.Errorf("line %d, column %d: sh has no %s; write it in plain sh, or call bash: run = [ \"bash\" \"-c\" … ]",
			foreign.Pos.Line(), foreign.Pos.Col(), foreign.Feature)
	}
	return err
}

// Programs are those that a command certainly calls by name, unless it fails before. What a script calls under a
// condition is not among them, nor what it has named before: it may have defined or installed that.
func Programs(c nodemap.Command) []string {
	var names []string
	add := func(name string) {
		if programName.MatchString(name) {
			names = append(names, name)
		}
	}
	if len(c.Words) > 0 {
		add(c.Words[0])
		return names
	}
	script, err := parseScript(c.Script)
	if err != nil {
		return nil
	}
	for _, statement := range script.Stmts {
		if leavesDoubt(statement) {
			break
		}
		for _, word := range called(statement) {
			if name := word.Lit(); !builtIn.MatchString(name) && !strings.Contains(c.Script[:word.Pos().Offset()], name) {
				add(name)
			}
		}
	}
	return names
}

var (
	// programName is a name without a slash that means itself to a shell.
	programName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_+.-]*$`)
	// builtIn are common commands of every sh. Asking a host for them would cost a round trip.
	builtIn = regexp.MustCompile(`^(cd|command|echo|export|false|read|set|test|trap|true|umask|unset|wait)$`)
	// doubts are words behind which nobody knows what a script calls: it may have ended, go on after a failure, or
	// find other programs.
	doubts = regexp.MustCompile(`^((\.|source|eval|exec|exit|return|\+[a-z]+|PATH)$|PATH=)`)
)

// leavesDoubt reports whether a statement has one of the [doubts].
func leavesDoubt(statement *syntax.Stmt) bool {
	found := false
	syntax.Walk(statement, func(node syntax.Node) bool {
		word, ok := node.(*syntax.Lit)
		found = found || ok && doubts.MatchString(word.Value)
		return !found
	})
	return found
}

// called are the first words of a simple command, or of the commands of a pipe.
func called(statement *syntax.Stmt) []*syntax.Word {
	if statement.Negated || statement.Background {
		return nil
	}
	switch command := statement.Cmd.(type) {
	case *syntax.CallExpr:
		return command.Args[:min(1, len(command.Args))]
	case *syntax.BinaryCmd:
		if command.Op == syntax.Pipe {
			return slices.Concat(called(command.X), called(command.Y))
		}
	}
	return nil
}
