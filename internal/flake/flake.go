// Package flake asks Nix for the node map of a flake and builds its systems.
//
// The expression in nix/contract.nix turns every form in which people write a map into one,
// evaluates only the selected systems and builds nothing. nix/schema.json checks the answer.
package flake

import (
	"io"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/othertools"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// Default limits of the two steps that wait for Nix.
const (
	EvaluationLimit = 30 * time.Minute
	BuildLimit      = 12 * time.Hour
)

// linkLimit bounds the creation of links, which builds nothing.
const linkLimit = 5 * time.Minute

// Request says what to evaluate.
type Request struct {
	// Ref is the flake reference, such as .#nodes. Without an attribute it means the flake's nodes,
	// or else another tool's map, or else its nixosConfigurations. It may also be the path of a hive.nix.
	Ref string
	// Include and Exclude select nodes; Include nil selects all.
	Include, Exclude []nodemap.Selector
	// ForChange leaves out the manual nodes that Include doesn't name.
	ForChange bool
	// Given are names of nodes whose systems are not evaluated, because the caller
	// has them from elsewhere.
	Given []string
	// Combined selects only the first node, with the map's combined system as its toplevel.
	// There must be no Include, Exclude or Given.
	Combined bool
	// SettingsOnly evaluates no system, which is fast: no node has a toplevel or an EvalError.
	SettingsOnly bool
	// Profiles adds to those settings all that the selected profiles have apart from their packages, and so may cause an EvalError.
	Profiles bool
	// Listing selects the nodes that otherwise only their names do, and Mentioned are names that the caller expects; see
	// [Session.readImplied].
	Listing   bool
	Mentioned []string
	// AllSettings reads the settings of nodes that are not selected even where that is slow.
	AllSettings bool
	// NamesOnly leaves out the settings of any node where they are slow and not in the cache. Such a map is only good for its names.
	NamesOnly bool
	// Extra are configurations that join another tool's map, as an empty entry in the output `nodes` would.
	Extra []string
	// WaitsForNewest waits minutes for the server of a remote flake, and not seconds. NeedsNewest does too, and then
	// fails instead of taking the cached commit.
	WaitsForNewest, NeedsNewest bool
	// RemoteEval says that the operator wants other machines to evaluate the systems, so none is evaluated here on a guess.
	RemoteEval bool
	// NoSSH says that the run uses none of the addresses of the nodes.
	NoSSH bool
	// Operator logs in where another tool's map takes the operator's own name.
	Operator othertools.Login
	// Args are further arguments for Nix, those after `--`.
	Args []string
	// Options are settings of Nix, each a name and a value.
	Options [][2]string
	// Untrusted keeps the flake's nixConfig from the builds, even if the operator has accepted the same values for another flake.
	Untrusted bool
	// Impure and ShowTrace are Nix's own flags of that name.
	Impure, ShowTrace bool
	// Stderr returns a writer for what one run of Nix prints, as it comes. Several runs write at the
	// same time. Nil means that nobody reads it.
	Stderr func() io.Writer

	// hive says that Ref is the path of a hive.
	hive bool
	// impliedNodes are the nodes that a map of ours gets from elsewhere in the flake.
	impliedNodes []string
	// byConfiguration says that Ref names the flake's nixosConfigurations, to supply the systems of such nodes.
	byConfiguration bool
	// atOnce asks for the settings of a hive's only selected node together with the names, since no head start will read them.
	atOnce bool
}

func (r Request) stderr() io.Writer {
	if r.Stderr == nil {
		return io.Discard
	}
	return r.Stderr()
}

// MapError says that there is no usable node map. No host was contacted.
type MapError struct {
	Ref string
	// Problems are what is wrong with the map; empty when Nix gave none.
	Problems []settings.Problem
	// Cause is Nix's own error when there is no map to judge. It is a
	// [*child.Error] where a program failed.
	Cause error
	// OnlySelection says that the map is fine, and only the selection of nodes is wrong.
	OnlySelection bool

	// OutsideToolsMap says that a selected name is one of the flake's NixOS configurations, but no node in the map of another tool.
	OutsideToolsMap bool
	// Tool is the other tool whose map this is, and Nodes are the nodes that could be read.
	Tool  string
	Nodes []nodemap.Node
	// unmatched has the index in Problems of each selector that matches no node.
	unmatched map[string]int
}

// Error names the reference, then lists the problems or quotes Nix.
func (e *MapError) Error() string {
	if e.Cause != nil {
		return "evaluating " + e.Ref + ": " + e.Cause.Error()
	}
	if len(e.Problems) == 1 {
		return e.Problems[0].String()
	}
	lines := []string{"the node map " + e.Ref + " can't be used:"}
	for _, p := range e.Problems {
		p.Source = ""
		lines = append(lines, "  "+p.String())
	}
	return strings.Join(lines, "\n")
}

// Unwrap gives the cause.
func (e *MapError) Unwrap() error { return e.Cause }

// words is what a failed program printed, or the error itself.
func words(err error) string {
	if failed, ok := err.(*child.Error); ok && failed.Stderr != "" && failed.Cause == nil {
		return failed.Stderr
	}
	return err.Error()
}

// fromError is Nix's words from its first error on, or all of them when there is none.
func fromError(text string) string {
	if _, after, found := strings.Cut("\n"+text, "\nerror:"); found {
		return "error:" + after
	}
	return text
}

// withoutOwnFrames removes the frames of Nix's trace that lie in our own expression, which Nix
// calls «string»: the operator didn't write it.
func withoutOwnFrames(text string) string {
	trace := fromError(text)
	before := strings.TrimSuffix(text, trace) // such as the warning about a dirty Git tree
	var kept []string
	for _, block := range strings.Split(trace, "\n\n") {
		head, frame, found := strings.Cut(block, "\n")
		if !strings.HasPrefix(strings.TrimSpace(head), "…") && found {
			// The first frame follows the word error: without a blank line.
			if strings.HasPrefix(strings.TrimSpace(frame), "…") && strings.Contains(frame, "\n         at «string»:") {
				kept = append(kept, head)
				continue
			}
		}
		if strings.HasPrefix(strings.TrimSpace(head), "…") && strings.HasPrefix(strings.TrimSpace(frame), "at «string»:") {
			continue
		}
		kept = append(kept, block)
	}
	return before + withoutEmptyTrace(strings.Join(kept, "\n\n"))
}

// withoutEmptyTrace returns the error alone when its trace has no frames left. It then also
// drops the remark that the trace was truncated.
func withoutEmptyTrace(text string) string {
	rest, found := strings.CutPrefix(text, "error:\n")
	if !found {
		return text
	}
	rest = strings.TrimSpace(rest)
	if after, found := strings.CutPrefix(rest, "(stack trace truncated;"); found {
		_, after, _ = strings.Cut(after, "\n")
		rest = strings.TrimSpace(after)
	}
	if !strings.HasPrefix(rest, "error: ") {
		return text
	}
	return strings.ReplaceAll(rest, "\n       ", "\n")
}
