// Package pasted turns a command line that was written for another tool into the one to offer. People paste an offer
// without reading it, so it is whole and means what their line meant, or there is none.
package pasted

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Line is a pasted command line, with what is known about the place where it ran.
type Line struct {
	// Args are the pasted words, and Also is a flag of ours that the offer must have too.
	Args, Also []string
	// MapOf is the tool whose map a line without a verb has led to, and KeysIsGoal says that the map has no node called keys.
	MapOf      peers.Tool
	KeysIsGoal bool
	// Machine is the name of this machine.
	Machine  string
	Getenv   func(name string) string
	ReadFile func(name string) ([]byte, error)
	// Nodes returns those that the verb list selects with these arguments; none if it fails.
	Nodes func(args []string) []nodemap.Node
}

// Grammar describes our own command line.
type Grammar struct {
	// Root makes a new tree of the commands, and Check says what is wrong with a line of ours.
	Root  func() *cobra.Command
	Check func(args []string) error
	// Join attaches the values of flags that have several, and Own returns the flag that an alias stands for.
	Join func(args []string) []string
	Own  func(*pflag.Flag) *pflag.Flag
	// IsAmbiguous reports whether an argument may be meant as the value of the flag before it.
	IsAmbiguous func(cmd *cobra.Command, args []string) bool
	// Selection has the names of the flags that select nodes.
	Selection []string
	IsRef     func(word string) bool
	// NoFlake reports whether arguments for Nix name a file. NixValues is the number of a Nix flag's values; -1 for other flags.
	NoFlake   func(nix []string) bool
	NixValues func(flag string) int
}

// Offer is what to write instead of a [Line].
type Offer struct {
	// Command is for a shell; empty if we have none that means the same.
	Command string
	// Notes say what differs, and Refused are the flags that only the user can translate.
	Notes   []string
	Refused []peers.Row
	// IsNeeded says that the line itself can't work, and IsLocal that the command is for this machine.
	IsNeeded, IsLocal bool
}

// translation is a command line on its way from another tool's words to ours.
type translation struct {
	Line
	Grammar
	tool peers.Tool
	// ours are the flags of the verb that was typed.
	ours *pflag.FlagSet
	// isForeign says that the line has a word of another tool, and isDeployRS that it has a flag of deploy-rs.
	isForeign, isDeployRS bool
	// isRebuild says that the line is for nixos-rebuild or nh, whose defaults differ from ours.
	isRebuild bool
	// fixesRef says that the line names its flake in a way that only fails once Nix or ssh gets it.
	fixesRef bool
	// theirs has the values of the flags that a rule translates, and unused those that none has read yet.
	theirs, unused map[string][]string
	// refused are the flags that can't be translated.
	refused []peers.Row

	// before is the shell's text in front of the command. verb may include flags, as in apply --goal test.
	before, verb []string
	// flags are ours, each with its value, and nix are those for Nix.
	flags                 [][]string
	words, nix, afterDash []string
	notes                 []string
}

// Translate returns the offer for a line.
func Translate(line Line, ours Grammar) Offer {
	t, err := parse(line, ours)
	narrowsNodes := t.hasAny("groups") && t.hasNodeInRef() // our selections add up instead
	if err != nil || len(t.refused) > 0 || narrowsNodes {
		return Offer{Refused: t.refused}
	}
	if t.their("targets") == "" || len(t.words) < 2 {
		return t.offer()
	}
	// deploy-rs takes its targets in turn and stops at a failure, but one run of ours follows the order of the map.
	var last Offer
	var commands []string
	for _, target := range t.words {
		one, _ := parse(line, ours) // it has succeeded above
		one.words = []string{target}
		if last = one.offer(); last.Command == "" {
			return last
		}
		commands = append(commands, last.Command)
	}
	last.Command = strings.Join(commands, " && ")
	last.Notes = append(last.Notes, "the targets keep their order, and a failure stops the rest. Unlike in deploy-rs, each is built only after the one before is deployed, and earlier ones aren't rolled back")
	return last
}

// mayBeSecret matches the arguments whose values may be secret.
var mayBeSecret = regexp.MustCompile(`access-tokens|impure-env|^--(arg|argstr|expr|via-cache-push)(=|$)`)

// offer translates the line for one run. It has no command if that would be invalid, would lose a value of the line, or
// would repeat one that may be secret.
func (t *translation) offer() Offer {
	if t.their("targets") != "" && !slices.ContainsFunc(t.words, t.IsRef) {
		return Offer{}
	}
	t.chooseNodes()
	t.reconcile()
	if !t.chooseVerb() || !t.chooseSource() || !t.chooseUpdates() {
		return Offer{}
	}
	t.dropUnused()
	if t.Also != nil {
		t.add(t.Also...)
	}
	if why := t.chooseLogin(); why != "" {
		return Offer{Notes: []string{why}}
	}
	args := slices.Concat(t.verb, t.words, slices.Concat(t.flags...))
	if len(t.afterDash) > 0 {
		args = slices.Concat(args, []string{"--"}, t.afterDash)
	}
	command := strings.Join(append(t.before, "deploy-ssh", shell.Line(args...)), " ")
	isSecret := slices.ContainsFunc(args, mayBeSecret.MatchString) || redact.Redactor{}.Text(command) != command
	if isSecret || len(t.unused) > 0 || t.Check(args) != nil {
		return Offer{}
	}
	isNeeded := t.fixesRef || t.isForeign && t.Check(t.Args) != nil
	return Offer{Command: command, Notes: t.notes, IsNeeded: isNeeded, IsLocal: t.hasAny("local")}
}
