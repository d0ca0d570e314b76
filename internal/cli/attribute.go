package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// This file deals with `deploy-ssh WORD -- -f FILE`. That has always deployed the file's attribute WORD, so a new verb
// must not take the word away from scripts.

// verbOrAttribute returns the command line to run. cmd is the verb that it names. If the file has a node map of that
// name, a script deploys it, and a person is asked to say what they mean.
func verbOrAttribute(ctx context.Context, p Process, cmd *cobra.Command, line []string) ([]string, error) {
	f := asDeployOfAttribute(cmd, line)
	if f == nil || distrust(p, f.set) != "" { // an untrusted file is never evaluated
		return line, nil
	}
	word := f.ref
	spellings := fmt.Sprintf("\n  for the command:    deploy-ssh %s nodes -- …\n  for the attribute:  put a command in front of it", word)
	isMap, err := f.isOwnMap(ctx, p)
	switch {
	case flake.LacksAttribute(err, word), err == nil && !isMap:
		return line, nil
	case err != nil:
		return nil, usageError{fmt.Errorf("with a file for Nix, %q can be the command or the map's attribute, and that doesn't evaluate as a node map%s\n%v", word, spellings, err)}
	}
	both := ambiguity{what: fmt.Sprintf("%q is a command and a node map in the file", word), reading: "it as the map to deploy", spellings: spellings}
	return slices.Concat([]string{"apply"}, line), both.resolve(p)
}

// asDeployOfAttribute reads the command line as if its verb didn't exist. It returns nil unless that makes a deploy of a
// file's attribute.
func asDeployOfAttribute(cmd *cobra.Command, line []string) *applyFlags {
	f, set := &applyFlags{}, unsorted()
	f.add(set)
	old := &cobra.Command{}
	old.Flags().AddFlagSet(set)
	old.Flags().SetOutput(io.Discard)
	addAliases(old)
	if old.Flags().Parse(line) != nil {
		return nil
	}
	own, nix := atDash(old, old.Flags().Args())
	// After ssh, the arguments may be a command, such as tail -f.
	if len(own) != 1 || !noFlake(nix) || !strings.HasPrefix(nix[0], "-") {
		return nil
	}
	if has(cmd, neverAttribute) {
		return nil
	}
	f.ref, f.source.NixArgs, f.namesFlake = own[0], nix, true
	return f
}

// isOwnMap reports whether the reference leads to a node map of ours. It prints nothing and contacts no host.
func (f *mapFlags) isOwnMap(ctx context.Context, p Process) (bool, error) {
	from, err := f.sourcePart()
	if err != nil {
		return false, err
	}
	from.OnlyMaps = true // a host that is called build must not turn that command into a deploy
	m, err := pipeline.Load(ctx, pipeline.Request{Deployer: p.deployer(), Source: from, Login: f.login, Job: f.job, Out: pipeline.Silent()})
	if err != nil {
		return false, err
	}
	defer m.Close()
	return m.Map.Tool == "", nil
}
