package deploy

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/question"
	"github.com/deploy-ssh/deploy-ssh/internal/flake/checkout"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Tools are what the workers of a run share.
type Tools struct {
	// Copier copies closures to the hosts.
	Copier closure.Engine
	// BuildThere is how hosts build their own systems, see [nodemap.Node.BuildsOnHost]; nil means that no host builds.
	BuildThere *closure.Build
	// Local is the deployer with the operator's environment, for steps that run there.
	Local child.Local
	// Vault has the secrets of the nodes, and AtHand those that a rollback has read only to hide them.
	Vault, AtHand *vault.Vault
	// Redactor, if not nil, knows the secrets that no output of the run shows.
	Redactor interface{ Text(string) string }
	// Checkout is the repository of [job.Source].
	Checkout *checkout.Checkout
	// Nodes are the names of all nodes in the map. Without them, nobody looks for dangers.
	Nodes []string
	// CheckGet, if not nil, says why a step of a node must not fetch a file.
	CheckGet func(ctx context.Context, node string, get nodemap.Get) error
	// OfferShell, if not nil, lets a person use the last connection to a host. Several workers may call it at once.
	OfferShell func(context.Context, LockOut)
	// Call is how the program was called, for the commands that results suggest.
	Call advice.Call

	// Copy, Ask, Act and Place, if not nil, take the place of packages closure, question, action and placement. Tests set them.
	Copy  func(ctx context.Context, node string, h closure.Host, job closure.Job) (closure.Sent, error)
	Ask   func(question.Asker) Asker
	Act   func(action.Actor) Actor
	Place func(nodemap.Node, *placement.Set) Placer

	// Acted grows when a step of any node begins or ends to act.
	Acted atomic.Int64
}

// Asker answers the questions of steps; see [question.Asker].
type Asker interface {
	Ask(context.Context, []nodemap.Check) ([]steps.Answer, error)
	Await(ctx context.Context, check nodemap.Check, within time.Duration, progress func(saw string)) (steps.Answer, error)
}

// Actor does what steps say; see [action.Actor].
type Actor interface {
	Do(context.Context, nodemap.Step, io.Writer) error
	Outcome(ctx context.Context, step nodemap.Step, began time.Time) (action.Outcome, error)
	Try(context.Context, nodemap.Step, io.Writer) error
	Undo(context.Context, nodemap.Step, io.Writer) error
	Undoable(nodemap.Step) (activate.Undoable, error)
	Remember(context.Context) error
	Close(context.Context, ...host.OpenStep) error
	Contents(context.Context, []nodemap.Put) ([]action.Content, error)
}

// Placer brings the secrets of a node to its host; see [placement.Set].
type Placer interface {
	Due(seen []host.Secret, force bool) []string
	Place(ctx context.Context, h placement.Host, due []string, since string) error
	Settle(ctx context.Context, h placement.Host, how *placement.Settling) (verdict.Renewed, error)
	Restore(ctx context.Context, h placement.Host, next string) error
	RestoreScript(h placement.Host, next string) string
	Tidy(ctx context.Context, h placement.Host, back bool) error
}
