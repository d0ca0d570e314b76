package layout

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// script has the names that a script file declares, defines and uses.
type script struct {
	shell.Header
	path      string
	functions []string
	topLevel  []string  // variables that are set outside of functions and subshells
	locals    []mention // variables in a local command
	reads     []mention // of variables that the function or subshell doesn't own
	writes    []mention // of the same, in functions
	calls     []mention
	arguments []mention // that may name a function
}

// mention is one use of a name. Outside of functions, function is empty.
type mention struct {
	name, function string
	line           uint
}

// scope is a function's body, a subshell or the top level of a script.
type scope struct {
	script   *script
	function string
	subshell bool
	owned    map[string]bool
}

// ourVariable leaves out arguments, $_ and the environment, whose names are in upper case.
var ourVariable = regexp.MustCompile(`^[a-z]\w*$`)

func parseScript(name, text string) (*script, error) {
	s := &script{Header: shell.ParseHeader(path.Dir(name), text), path: name}
	return s, scope{script: s}.parse(text)
}

func (s scope) parse(text string) error {
	file, err := syntax.NewParser(syntax.Variant(syntax.LangPOSIX)).Parse(strings.NewReader(text), s.script.path)
	if err == nil {
		syntax.Walk(file, s.visit)
	}
	return err
}

func (s scope) fork() scope {
	child := scope{script: s.script, function: s.function, subshell: true, owned: map[string]bool{}}
	maps.Copy(child.owned, s.owned)
	return child
}

func (s scope) walk(statements ...*syntax.Stmt) {
	for _, statement := range statements {
		syntax.Walk(statement, s.visit)
	}
}

func (s scope) visit(node syntax.Node) bool {
	switch n := node.(type) {
	case *syntax.FuncDecl:
		s.script.functions = append(s.script.functions, n.Name.Value)
		inner := s.fork()
		inner.function = n.Name.Value
		inner.subshell = false
		inner.walk(n.Body)
		return false
	case *syntax.Subshell:
		s.fork().walk(n.Stmts...)
		return false
	case *syntax.CmdSubst:
		s.fork().walk(n.Stmts...)
		return false
	case *syntax.BinaryCmd:
		if n.Op == syntax.Pipe {
			s.fork().walk(n.X)
			s.fork().walk(n.Y)
			return false
		}
	case *syntax.CallExpr:
		s.command(n)
		return false
	case *syntax.WordIter:
		s.write(n.Name.Value, n)
	case *syntax.ParamExp:
		s.expansion(n)
	case *syntax.ArithmExp:
		s.arithmetic(n.X)
	}
	return true
}

func (s scope) expansion(n *syntax.ParamExp) {
	s.read(n.Param.Value, n)
	if n.Exp != nil && (n.Exp.Op == syntax.AssignUnset || n.Exp.Op == syntax.AssignUnsetOrNull) {
		s.write(n.Param.Value, n)
	}
}

// arithmetic notes the variables that an expression names without a dollar sign.
func (s scope) arithmetic(expression syntax.ArithmExpr) {
	syntax.Walk(expression, func(node syntax.Node) bool {
		word, isWord := node.(*syntax.Word)
		if isWord {
			s.read(word.Lit(), word)
		}
		return !isWord
	})
}

func (s scope) command(n *syntax.CallExpr) {
	for _, assignment := range n.Assigns {
		syntax.Walk(assignment, s.visit)
		if len(n.Args) == 0 {
			s.write(assignment.Name.Value, assignment)
		}
	}
	for _, word := range n.Args {
		syntax.Walk(word, s.visit)
	}
	if len(n.Args) == 0 || n.Args[0].Lit() == "" {
		return
	}
	name := n.Args[0].Lit()
	s.script.calls = append(s.script.calls, s.mention(name, n))
	for i, word := range n.Args[1:] {
		variable, _, _ := strings.Cut(leadingText(word), "=")
		switch {
		case name == "local" && s.function != "":
			s.owned[variable] = true
			s.script.locals = append(s.script.locals, s.mention(variable, word))
		case name == "read":
			s.write(variable, word)
		case name == "trap" && i == 0:
			_ = s.parse(leadingText(word)) // a handler that is put together at run time can't be checked
		case strings.Contains(word.Lit(), "_"):
			s.script.arguments = append(s.script.arguments, s.mention(word.Lit(), word))
		}
	}
}

// leadingText returns the literal text with which a word begins.
func leadingText(word *syntax.Word) string {
	switch part := word.Parts[0].(type) {
	case *syntax.Lit:
		return part.Value
	case *syntax.SglQuoted:
		return part.Value
	}
	return ""
}

func (s scope) mention(name string, at syntax.Node) mention {
	return mention{name, s.function, at.Pos().Line()}
}

func (s scope) read(name string, at syntax.Node) {
	if ourVariable.MatchString(name) && !s.owned[name] {
		s.script.reads = append(s.script.reads, s.mention(name, at))
	}
}

func (s scope) write(name string, at syntax.Node) {
	switch {
	case !ourVariable.MatchString(name) || s.owned[name]:
	case s.subshell:
		s.owned[name] = true
	case s.function != "":
		s.script.writes = append(s.script.writes, s.mention(name, at))
	case !slices.Contains(s.script.topLevel, name):
		s.script.topLevel = append(s.script.topLevel, name)
	}
}
