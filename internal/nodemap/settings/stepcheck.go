package settings

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
)

// stepChecks find what is wrong with steps and facts that the schema can't find.
type stepChecks struct {
	// source is the reference of the map, and defaults that of the output with its defaults.
	source, defaults string
	problems         []Problem
	// said are the problems, since all nodes have the steps of defaults.
	said map[Problem]bool
	// scripts are those that were parsed.
	scripts map[string]error
	// configurations are what those of modules must be like, by the schemas of their fields.
	configurations map[string]*schema.Configuration
}

func newStepChecks(source, defaults string) *stepChecks {
	return &stepChecks{source: source, defaults: defaults, said: map[Problem]bool{}, scripts: map[string]error{}, configurations: map[string]*schema.Configuration{}}
}

func (c *stepChecks) add(path, format string, args ...any) {
	p := Problem{Source: c.source, Path: path, Text: fmt.Sprintf(format, args...)}
	if inDefaults, found := strings.CutPrefix(path, c.defaults+" "); found {
		p.Source, p.Path = c.defaults, inDefaults
	}
	if !c.said[p] {
		c.said[p], c.problems = true, append(c.problems, p)
	}
}

func (c *stepChecks) addError(path string, err error) {
	if err != nil {
		c.add(path, "%v", err)
	}
}

// path is the place in the map that a setting of a node comes from.
func (c *stepChecks) path(n nodemap.Node, setting string) string {
	return strings.TrimPrefix(n.Origin(setting), c.source+" ")
}

// node checks the steps and facts of a node that has those of all nodes already.
func (c *stepChecks) node(n nodemap.Node) {
	path := func(setting string) string { return c.path(n, setting) }
	taken, targets := map[string]string{}, map[string]string{}
	for _, part := range []struct {
		name  string
		steps []nodemap.Step
	}{{"before", n.Before}, {"duringReboot", n.DuringReboot}, {"after", n.After}} {
		for i, step := range part.steps {
			at := path(part.name + schema.Index(i))
			if other := taken[step.Name]; other != "" {
				c.add(at+".name", "%q is taken by %s; step names must be unique within a node", step.Name, other)
			}
			taken[step.Name] = cmp.Or(taken[step.Name], at)
			if step.Get != nil {
				target := filepath.Join(step.Get.To, "NODE", filepath.Base(step.Get.Path))
				if other := targets[target]; other != "" {
					c.add(at+".get", "this would overwrite %s, which %s gets; give one of them another `to`", target, other)
				}
				targets[target] = at
			}
			if step.GoBack && part.name == "before" {
				c.add(at+".autoRollback", "there is nothing to roll back before the activation; this is only for steps in `after`")
			}
			if step.IsBackup() && part.name != "before" {
				c.add(at+".onUpgrade", "after the activation the data has been migrated already; this is only for steps in `before`")
			}
			c.step(n, at, step)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(n.Facts)) {
		c.fact(path("facts."+name)+"."+schema.Location([]string{name}), name, n.Facts[name])
	}
}

// step checks a step at a place of the map.
func (c *stepChecks) step(n nodemap.Node, at string, s nodemap.Step) {
	var actions []string
	for _, action := range []struct {
		name string
		has  bool
	}{{"run", !s.Run.IsZero()}, {"put", s.Put != nil}, {"get", s.Get != nil}} {
		if action.has {
			actions = append(actions, action.name)
		}
	}
	switch {
	case len(actions) > 1:
		c.add(at, "it has %s; a step can have only one action, so split it into two steps", strings.Join(actions, " and "))
	case len(actions) == 0 && s.Check == nil:
		c.add(at, "it does nothing; expected an action (run, put or get) or a check")
	}
	for _, wrong := range []struct {
		field string
		has   bool
		why   string
	}{
		{"undo", !s.Undo.IsZero() && len(actions) == 0, "there is no action to undo"},
		{"undo", !s.Undo.IsZero() && s.Put != nil, "`put` restores the old file by itself; remove this"},
		{"onUpgrade", s.IsBackup() && s.Always, "a step can't run both always and only before an upgrade; remove `always` or this"},
		{"stdin", s.Stdin != nil && s.Run.IsZero(), "only `run` reads standard input"},
		{"within", s.Within != 0 && s.Check == nil && s.Put == nil, "there is no check to wait for"},
		{"user", s.As != "" && s.Run.IsZero() && s.Undo.IsZero(), "this applies only to `run` and `undo`; a check has its own `user`"},
		{"user", s.As != "" && s.OnDeployer(), "on the deployer, commands run as the user who started deploy-ssh"},
		{"on", s.OnDeployer() && len(actions) == 0, "this applies only to `run` and `undo`; a check has its own `on`"},
		{"programs", len(s.Programs) > 0 && s.Run.IsZero() && s.Undo.IsZero(), "this applies only to `run` and `undo`; a check has its own `programs`"},
		{"on", s.OnDeployer() && s.Put != nil, "`put` is for files on the host"},
		{"on", s.OnDeployer() && s.Get != nil, "`get` is for files on the host"},
	} {
		if wrong.has {
			c.add(at+"."+wrong.field, "%s", wrong.why)
		}
	}
	c.command(at+".run", s.Run)
	c.command(at+".undo", s.Undo)
	if p := s.Put; p != nil && count(p.Text != nil, p.File != "", p.Absent) != 1 {
		c.add(at+".put", "expected one of text, file and absent = true")
	}
	c.check(n, at+".when", s.When)
	c.check(n, at+".check", s.Check)
}

// check checks a check.
func (c *stepChecks) check(n nodemap.Node, at string, check *nodemap.Check) {
	if check == nil {
		return
	}
	var asks []string
	for _, question := range []struct {
		name string
		has  bool
	}{
		{"run", !check.Run.IsZero()}, {"unit", check.Unit != ""}, {"port", check.Port != 0}, {"url", check.URL != ""}, {"fact", check.Fact != ""},
	} {
		if question.has {
			asks = append(asks, question.name)
		}
	}
	switch {
	case len(asks) > 1:
		c.add(at, "it has %s; a check can test only one thing", strings.Join(asks, " and "))
	case len(asks) == 0:
		c.add(at, "the check tests nothing; expected run, unit, port, url or fact")
	}
	if check.As != "" && check.OnDeployer() {
		c.add(at+".user", "on the deployer, commands run as the user who started deploy-ssh")
	}
	c.command(at+".run", check.Run)
	switch {
	case check.Fact == "" && (len(check.Args) > 0 || check.Is != nil || check.Matches != nil):
		c.add(at, "`args`, `equals` and `matches` need a `fact`")
	case check.Fact != "" && (check.Is == nil) == (check.Matches == nil):
		c.add(at, "expected either `equals`, the value that the fact must have, or `matches`, a JSON Schema")
	}
	if check.Fact != "" {
		c.addError(at+".fact", facts.Check(n.Facts, check.Fact, check.Args))
	}
	if check.Matches != nil {
		_, err := match.Like(check.Matches)
		c.addError(at+".matches", err)
	}
}

// fact checks a fact of the map's own.
func (c *stepChecks) fact(at, name string, f nodemap.Fact) {
	if _, taken := facts.Find(name); taken {
		c.add(at, "there is a built-in fact with this name; choose another name")
	}
	if f.Run.IsZero() {
		c.add(at+".run", "there is no command")
	}
	if f.As != "" && f.OnDeployer() {
		c.add(at+".user", "on the deployer, commands run as the user who started deploy-ssh")
	}
	c.command(at+".run", f.Run)
	if f.Schema != nil {
		_, err := match.Schema(f.Schema)
		c.addError(at+".schema", err)
	}
}

// command checks a command, which there may be none.
func (c *stepChecks) command(at string, command nodemap.Command) {
	if len(command.Words) > 0 && command.Words[0] == "" {
		c.addError(at, errors.New("the program has no name"))
	}
	if command.Script == "" {
		return
	}
	err, parsed := c.scripts[command.Script]
	if !parsed {
		err = CheckScript(command.Script)
		c.scripts[command.Script] = err
	}
	c.addError(at, err)
}
