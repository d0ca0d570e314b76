// Package trust says what a node map can do on the deployer, and what remains of a map that the operator doesn't
// trust. It is pure.
package trust

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Kind says how a map uses the deployer.
type Kind string

// The kinds, the gravest first. Sets is for an ssh option that is not known to be harmless.
const (
	Runs   Kind = "runs"
	Sets   Kind = "sets"
	Writes Kind = "writes"
	Reads  Kind = "reads"
)

// Use is one thing that a map can do on the deployer.
type Use struct {
	Kind Kind `json:"kind"`
	// Place names the part of the map, and has none of its values.
	Place string `json:"place"`
	// What is the command, file or value.
	What string `json:"what"`
}

// optionPlace begins the place of an ssh option.
const optionPlace = "ssh option "

// Gravest compares uses for sorting. Within a kind, ssh options come first, because every verb that connects gets to them.
func Gravest(a, b Use) int {
	order := []Kind{Runs, Sets, Writes, Reads}
	rank := func(u Use) int {
		if strings.HasPrefix(u.Place, optionPlace) {
			return 0
		}
		return 1
	}
	return cmp.Or(slices.Index(order, a.Kind)-slices.Index(order, b.Kind), rank(a)-rank(b))
}

// fromMap reports whether a setting is not the operator's own.
func fromMap(n nodemap.Node, setting string) bool {
	source, _, _ := strings.Cut(n.Origin(setting), " ")
	return !slices.ContainsFunc(settings.Keys, func(k settings.Key) bool { return k.Name == source })
}

// Uses lists what a complete node can do on the deployer. here says that the deployer is its host.
func Uses(n nodemap.Node, here bool) []Use {
	l := list{all: ConnectionUses(n), here: here, facts: n.Facts}
	for _, stage := range n.Elevate {
		if source, ok := stage.Password.Source(); ok && fromMap(n, "elevate") {
			l.source("password for "+stage.Program, source)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(n.Secrets)) {
		l.source("secret "+name, n.Secrets[name].Source)
	}
	for _, step := range slices.Concat(n.Before, n.DuringReboot, n.After) {
		l.step(step)
	}
	for _, name := range slices.Sorted(maps.Keys(n.Facts)) {
		l.command("fact "+name, n.Facts[name].Place, n.Facts[name].Run)
	}
	return l.all
}

type list struct {
	all  []Use
	here bool
	// facts are the node's own.
	facts map[string]nodemap.Fact
}

func (l *list) add(kind Kind, place, what string) {
	if use := (Use{kind, place, what}); what != "" && !slices.Contains(l.all, use) {
		l.all = append(l.all, use)
	}
}

func (l *list) command(place string, at nodemap.Place, c nodemap.Command) {
	if l.here || at.OnDeployer() {
		l.add(Runs, place, cmp.Or(c.Script, shell.Line(c.Words...)))
		for _, program := range at.Programs {
			l.add(Runs, place, "programs of "+program)
		}
	}
}

func (l *list) source(place string, s nodemap.Source) {
	l.add(Reads, place, cmp.Or(s.Age, s.File))
	l.add(Runs, place, s.Program())
}

func (l *list) step(s nodemap.Step) {
	place := fmt.Sprintf("step %q", s.Name)
	l.check("guard of "+place, s.When)
	l.check("check of "+place, s.Check)
	l.command(place, s.Place, s.Run)
	if l.here || s.OnDeployer() {
		l.add(Runs, "stdin of "+place, s.Stdin.String()) // the command can be a shell
	}
	if !s.Undo.IsZero() {
		l.command("undo of "+place, s.Place, s.Undo)
	}
	secrets := s.Stdin.Secrets()
	if s.Put != nil {
		secrets = append(secrets, s.Put.Text.Secrets()...)
		l.add(Reads, place, s.Put.File)
		if l.here {
			l.add(Writes, place, s.Put.Path)
		}
	}
	if s.Get != nil {
		l.add(Writes, place, s.Get.To)
		if l.here {
			l.add(Reads, place, s.Get.Path)
		}
	}
	for _, source := range secrets {
		l.source(place, source)
	}
}

func (l *list) check(place string, c *nodemap.Check) {
	if c == nil {
		return
	}
	own := l.facts[c.Fact]
	at := c.Over(own.Place)
	if !l.here && !at.OnDeployer() {
		return
	}
	l.command(place, at, c.Run)
	if !own.Run.IsZero() {
		l.command("fact "+c.Fact, at, own.Run)
	}
	l.add(Reads, place, c.URL)
	if c.Port != 0 {
		l.add(Reads, place, fmt.Sprintf("port %d of the host", c.Port))
	}
	if c.Fact != "" {
		what := "the fact " + c.Fact
		for _, name := range slices.Sorted(maps.Keys(c.Args)) { // variables such as BASH_ENV
			what += " " + name + "=" + shell.Line(c.Args[name])
		}
		l.add(Reads, place, what)
	}
}
