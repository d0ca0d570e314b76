// Package docs generates documentation from the program: man pages and the reference from the
// commands and tables, and the tables about other tools from package peers.
//
// The generated files are committed, so that people can read them in the repository. A test
// checks that they are up to date.
package docs

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/cli"
)

// Remake is the command that generates the files anew.
const Remake = "make docs"

// Name is the program's name.
const Name = "deploy-ssh"

// Owned matches the files that come and go with the program's verbs. docs/reference is not among them, because it also has
// hand-written pages.
var Owned = []string{"docs/man/*.1"}

// Generate returns all generated files by their path in the project's folder. It also updates
// the generated parts of files that people write, which it reads from project.
func Generate(project fs.FS) (map[string]string, error) {
	root := cli.Root()
	files := map[string]string{
		"docs/man/" + Name + ".1":    overview(root),
		"docs/reference/commands.md": commands(root) + environment(),
		"docs/reference/verdicts.md": verdicts() + exitCodes(),
		"docs/reference/node-map.md": nodeMap() + refusedOptions() + factsPage(),
	}
	schema, err := recordSchema(project)
	if err != nil {
		return nil, err
	}
	files[recordSchemaFile] = schema
	for _, cmd := range verbs(root) {
		files["docs/man/"+page(cmd)+".1"] = manPage(cmd)
	}
	guides, err := fs.Glob(project, "docs/*.md")
	if err != nil {
		return nil, err
	}
	reference, err := fs.Glob(project, "docs/reference/*.md")
	if err != nil {
		return nil, err
	}
	for _, path := range slices.Concat(guides, reference) {
		text, err := fs.ReadFile(project, path)
		if err != nil {
			return nil, err
		}
		filled, err := fill(string(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if filled != string(text) || strings.Contains(filled, begin) {
			files[path] = filled
		}
	}
	return files, nil
}

// Completions returns the completion scripts by the path below share where shells look for them.
func Completions(ctx context.Context) (map[string]string, error) {
	files := map[string]string{}
	for shell, path := range map[string]string{
		"bash": "bash-completion/completions/" + Name,
		"zsh":  "zsh/site-functions/_" + Name,
		"fish": "fish/vendor_completions.d/" + Name + ".fish",
	} {
		var script, errs bytes.Buffer
		if code := cli.Run(ctx, cli.Process{Args: []string{"completion", shell}, Stdout: &script, Stderr: &errs}); code != 0 {
			return nil, fmt.Errorf("the completion for %s: %s", shell, &errs)
		}
		files[path] = script.String()
	}
	return files, nil
}

// verbs returns the visible commands, in alphabetical order, each with its own ones behind it.
func verbs(root *cobra.Command) []*cobra.Command {
	var all []*cobra.Command
	for _, cmd := range root.Commands() {
		if !cmd.Hidden && cmd.Name() != "help" {
			all = append(append(all, cmd), verbs(cmd)...)
		}
	}
	return all
}

// page returns the name of a command's man page.
func page(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

// These marks enclose a generated part of a file that people write.
const (
	begin = "<!-- generated: "
	end   = "<!-- end of what is generated -->\n"
)

// fill replaces the generated parts of a text; see [parts] for their names.
func fill(text string) (string, error) {
	var b strings.Builder
	for {
		before, rest, found := strings.Cut(text, begin)
		b.WriteString(before)
		if !found {
			return b.String(), nil
		}
		name, rest, found := strings.Cut(rest, " -->\n")
		_, after, closed := strings.Cut(rest, end)
		if !found || !closed {
			return "", fmt.Errorf("the generated part %.40q has no end: %s", name, strings.TrimSpace(end))
		}
		part, known := parts[name]
		if !known {
			return "", fmt.Errorf("no part %q is generated; there are %q", name, slices.Sorted(maps.Keys(parts)))
		}
		b.WriteString(begin + name + " -->\n" + part() + end)
		text = after
	}
}
