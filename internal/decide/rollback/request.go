package rollback

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// Request is what the operator asks of all hosts of a rollback, and what the run learns about them as a whole. Other jobs have a
// nil Request, which asks for nothing.
type Request struct {
	// To is the generation to roll back to; 0 lets the host's history decide.
	To int
	// Commit, if not nil, is the target instead.
	Commit *Commit
	// Retried has, by node, the generation that a failed rollback was to reach. "The previous one" may by now be the
	// system that it has left. To wins.
	Retried map[string]int
	// TakeOver takes hosts from the deploys that hold their locks.
	TakeOver bool
	// Started is when the operator started the rollback.
	Started time.Time
	// Undo, if not nil, has what the run of --run did, by node.
	Undo map[string]PastDeploy
	// Bystanders are the hosts that a bare --run only reads, because they may show a newer run.
	Bystanders []Plan
	// Unnamed are the nodes that roll back only if they have the last change.
	Unnamed []string
	// LastDeploy is what this machine's last deploy did, by node. It stands in for hosts that can't be read.
	LastDeploy map[string]lastchange.Deploy
	// Evidence is what is known before the hosts answer. Decision is nil until [Request.Survey] has seen them all.
	Evidence lastchange.Evidence
	Decision *lastchange.Decision
	// NoMap says that the node is not from a map, so that its host must not remember its name.
	NoMap bool
	// CanaryGiven and MaxFailuresGiven say that these stop rules are from the command line, and not from the map.
	CanaryGiven, MaxFailuresGiven bool
}

// PastDeploy is what the report of a run says about one node.
type PastDeploy struct {
	// Parts are the system and the profiles that the run was about, by name.
	Parts map[string]verdict.Reported
	// Specialisation is the one that the host ran before, "" for the base; nil if the run has not seen that.
	Specialisation *string
	// Secrets are those that a successful deploy has changed or removed. The host has not kept the old ones.
	Secrets []string
}

// Generation is the one that is named for a node; 0 if none is.
func (r *Request) Generation(node string) int {
	if r == nil {
		return 0
	}
	return cmp.Or(r.To, r.Retried[node])
}

// UndoesRun reports whether the operator has given --run.
func (r *Request) UndoesRun() bool { return r != nil && r.Undo != nil }

// ForcesUnlock reports whether the run waits for no other deploy.
func (r *Request) ForcesUnlock() bool { return r != nil && r.TakeOver }

// LacksMap reports whether the node is only an address.
func (r *Request) LacksMap() bool { return r != nil && r.NoMap }

// MaySpare reports whether a node may be left alone because the operator has not named it.
func (r *Request) MaySpare(node string) bool { return r != nil && slices.Contains(r.Unnamed, node) }

// Spares reports whether the survey has read the node's host, and decided to leave it alone.
func (r *Request) Spares(node string) bool {
	if !r.MaySpare(node) || r.Decision == nil {
		return false
	}
	return r.Decision.Unread[node] == nil && r.Decision.Actions[node] != lastchange.Undo
}

// TakesOnePart reports whether the node was named, so that only its system or one profile rolls back. The generation before may
// be another deploy's for each of them. Otherwise everything rolls back that the run, the last change or the later commits have
// done to the node.
func (r *Request) TakesOnePart(node string) bool {
	return r != nil && !r.UndoesRun() && !r.ToCommit() && !r.MaySpare(node)
}

// reported is what --run knows about a node's system or profile. Without a report, that is only the name of the run.
func (r *Request) reported(node, part string) verdict.Reported {
	past, isReported := r.Undo[node].Parts[part]
	if given := r.Evidence.Given; !isReported && given != nil {
		past.ID = given.ID
	}
	return past
}
