package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/cli/pasted"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// This file asks package pasted for the command to offer after an error, and prints it.

// foreignWord is an error about a verb or flag of another tool.
type foreignWord struct {
	cause error
	row   peers.Row
}

func (e foreignWord) Error() string { return e.cause.Error() + "; " + e.row.Remedy() }

func (e foreignWord) Unwrap() error { return e.cause }

// withTranslation adds the translated command line to an error, if the line was written for another tool. If there is none,
// a general remedy ends in an ellipsis, which is no valid argument.
func withTranslation(ctx context.Context, p Process, cmd *cobra.Command, err error) error {
	selection, needsNodes := errors.AsType[pipeline.SelectionError](err)
	if needsNodes && selection.Candidates != nil {
		return fmt.Errorf("%w; %s", err, withEachNode(ctx, p, selection.Candidates))
	}
	// Only the map can tell that keys isn't a node.
	bad, isBadMap := errors.AsType[*flake.MapError](err)
	keysIsGoal := cmd.Name() == "apply" && slices.Contains(cmd.Flags().Args(), "keys") && isBadMap && bad.OnlySelection &&
		!slices.ContainsFunc(bad.Nodes, func(n nodemap.Node) bool { return n.Name == "keys" })
	missing, lacksVerb := errors.AsType[needsVerb](err)
	offer := translate(ctx, p, pasted.Line{KeysIsGoal: keysIsGoal, MapOf: peers.Tool(missing.tool)})
	ok := offer.Command != ""
	foreign, isForeignWord := errors.AsType[foreignWord](err)
	unknown, isUnknown := errors.AsType[*pflag.NotExistError](err)
	ref := argumentsOf(cmd, cmd.Flags().Args()).ref
	_, node := flake.NodeInRef(ref)
	switch {
	case keysIsGoal:
		return nextStep{withNotes(err, offer), "to upload only the secrets, as colmena's apply keys does, run:\n  " + cmp.Or(offer.Command, "deploy-ssh secrets …")}
	case needsNodes && offer.IsLocal:
		return nextStep{withNotes(err, offer), "nixos-rebuild would update this machine; for that, run:\n  " + offer.Command}
	case ok && lacksVerb:
		return withOffer(errors.New("the command is missing"), offer)
	case ok && !cmd.HasParent() && node != "" && flake.LacksOutput(err, ref): // as in deploy-rs
		return withOffer(fmt.Errorf("the flake has no output %q, and a node needs a command", node), offer)
	case ok && errors.Is(err, errAskValue): // what follows --ask-password is another tool's flag
		return withOffer(errors.New("the command has flags of another tool"), offer)
	case ok && isForeignWord:
		return withOffer(foreign.cause, offer)
	case offer.IsNeeded && isUnknown:
		return withOffer(unknown, offer)
	case offer.IsNeeded:
		return nextStep{withNotes(err, offer), "write:\n  " + offer.Command}
	case len(offer.Refused) > 0 && isUnknown: // the first unknown flag may be one that we can translate
		var all []error
		for _, row := range offer.Refused {
			all = append(all, foreignWord{fmt.Errorf("unknown flag: --%s, as in %s", row.Theirs, row.Names()), row})
		}
		return usageError{errors.Join(all...)}
	case isForeignWord && foreign.row.Kind == peers.Verb && len(offer.Notes) > 0: // whoever followed the general remedy would miss them
		return withNotes(foreign.cause, offer)
	case isForeignWord && foreign.row.IsCommand():
		foreign.row.Ours += " …"
		return usageError{withNotes(foreign, offer)}
	case !ok && isUnknown:
		return withNotes(err, offer)
	}
	return err
}

// withOffer ends a short cause with the offered command.
func withOffer(cause error, offer pasted.Offer) error {
	if len(offer.Notes) > 0 {
		return nextStep{withNotes(cause, offer), "write:\n  " + offer.Command}
	}
	return fmt.Errorf("%w; write:\n  %s", cause, offer.Command)
}

func withNotes(err error, offer pasted.Offer) error {
	for _, note := range offer.Notes {
		err = fmt.Errorf("%w\n%s", err, note)
	}
	return err
}

// mostOffered is how many commands an error offers to choose from.
const mostOffered = 4

// withEachNode returns a hint that repeats the command line once for each of the nodes that --target-host may mean.
func withEachNode(ctx context.Context, p Process, nodes []string) string {
	text := "name it:"
	if len(nodes) > mostOffered {
		text = "name it (" + report.Some(nodes) + "):"
		nodes = []string{"NODE"}
	}
	for i, node := range nodes {
		offer := translate(ctx, p, pasted.Line{Also: []string{"--on", node}})
		if i == 0 && len(offer.Notes) > 0 {
			text = strings.Join(offer.Notes, "; ") + "; " + text
		}
		text += "\n  " + cmp.Or(offer.Command, "deploy-ssh … --on "+node)
	}
	return text
}

// translate completes a line with the arguments and surroundings of the process, and returns its offer.
func translate(ctx context.Context, p Process, line pasted.Line) pasted.Offer {
	line.Args, line.Machine, line.Getenv = p.Args, local.This().Name(), p.getenv
	line.ReadFile = func(name string) ([]byte, error) { return os.ReadFile(p.path(name)) }
	line.Nodes = func(args []string) []nodemap.Node { return quietList(ctx, p, args) }
	return pasted.Translate(line, Grammar(p))
}

// Grammar describes the program's command line to package pasted.
func Grammar(p Process) pasted.Grammar {
	return pasted.Grammar{
		Root: Root, Check: Parse, Join: joinOptions, Own: ownFlag, Selection: flagsIn("Selection"),
		IsRef: isRef, NoFlake: noFlake, NixValues: flake.NixFlagValues,
		IsAmbiguous: func(cmd *cobra.Command, args []string) bool {
			return strayPassword(cmd, p) != nil || slices.ContainsFunc(flagsWithWords(cmd, args), flagWithWords.mayLoseValue)
		},
	}
}

// quietList returns the nodes that list would show; none if that fails. It prints nothing and contacts no host.
func quietList(ctx context.Context, p Process, args []string) []nodemap.Node {
	f, cmd := &mapFlags{verb: pipeline.List}, &cobra.Command{Use: "apply"}
	f.add(cmd.Flags(), "")
	if cmd.Flags().Parse(joinOptions(args)) != nil {
		return nil
	}
	f.takeArguments(cmd, cmd.Flags().Args())
	p.Stdin, p.Stderr, p.display = nil, io.Discard, display{}
	m, err := f.load(ctx, p)
	if err != nil {
		return nil
	}
	defer m.Close()
	return m.Nodes
}
