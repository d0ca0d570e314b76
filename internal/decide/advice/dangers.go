package advice

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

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
