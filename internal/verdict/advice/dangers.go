package advice

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the advice for a system that was refused because of a danger. A plain retry would be refused again.

func init() {
	byCause[cause.RefusedDanger] = row{"", "Fix the danger. If you mean this change, add --accept-danger SUBJECT, or put this in the node: MAPLINE", []command{acceptDanger}}
	byCause[cause.FatalDanger] = row{"", "Change the setting that causes the danger. If you accepted SUBJECT, the deploy would fail and might cut the host off.", nil}
	byCause[cause.RefusedRollback] = row{"", "Deploy a fix instead, or see docs/data.md#go-back-after-an-upgrade. To roll back anyway, add --accept-danger SUBJECT.", []command{generations, acceptDanger}}
	meanings[cause.RefusedRollback] = "The rollback would harm data, so {unactivated}."
	meanings[cause.RefusedDanger] = "The new system has a danger, so {unactivated}."
	meanings[cause.FatalDanger] = meanings[cause.RefusedDanger]
}

func acceptDanger(c Case) report.Command {
	// Nobody has looked at the dangers of the other failed nodes. But naming the node could change what a rollback undoes.
	c.Call.Retries = c.Call.Retries && c.Rollback
	return c.repeat("override", "--accept-danger", c.Cause.Subject)
}

func accepting(losses []danger.Danger) []string {
	if len(losses) == 0 {
		return nil
	}
	return []string{"--accept-danger", danger.Acceptances(losses)}
}

// warnOfLosses says what an offered rollback accepts, and puts it last, because a tired person pastes the first command.
func (a *Advice) warnOfLosses(c Case) {
	i := slices.IndexFunc(a.Commands, func(made report.Command) bool { return made.Purpose == "go back" })
	if i < 0 || len(c.Losses) == 0 {
		return
	}
	rollback := a.Commands[i]
	if a.Commands = slices.Delete(a.Commands, i, i+1); len(a.Commands) == 0 {
		a.add(c, generations)
	}
	a.Commands = append(a.Commands, rollback)
	for _, d := range c.Losses {
		a.Next = sentences(a.Next, "In a rollback, "+d.Text+".")
	}
	a.Next += " Have a backup ready before you accept that."
}
