package colleagues

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Check refuses a deploy that would undo somebody else's work. The notes name the work that it replaces all the same.
func (p Plan) Check() (check verdict.Check) {
	note := func(text string) {
		check.Notes = append(check.Notes, message.Of(message.Message{Kind: message.ReplacedWork, Text: text}))
	}
	for _, theirs := range slices.Concat(p.replacedSystems, p.replacedProfiles) {
		r := p.replacement(theirs)
		undoes, doubt := verdict.Undoes(r)
		switch story := p.in.Host.Story(theirs) + "; " + doubt; {
		case undoes && !p.in.MayOverwrite:
			check.Refusal = &verdict.Decision{Verdict: verdict.Refused, Reason: message.Of(story), Cause: p.causeOf(r)}
			return check
		case undoes:
			note("overwriting: " + story)
		case doubt != "":
			note(story)
		case verdict.UndoesOwnCommit(r):
			note(story + "this deploy replaces it with the older revision " + r.Revision.String())
		}
	}
	return check
}

func (p Plan) causeOf(r verdict.Replacement) cause.Cause {
	switch {
	case r.Theirs.RolledBack != nil && !verdict.UndoesDeploy(r):
		return cause.Cause{Kind: cause.OthersRollback}
	case p.in.Lineage[r.Theirs.System].CanPull:
		return cause.Cause{Kind: cause.OthersWork, Subject: p.in.Source.Repository}
	}
	return cause.Cause{Kind: cause.OthersWork}
}
