package advice

import (
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the advice for a system that was refused because of a danger. A plain retry would be refused again.

func init() {
	byCause[cause.RefusedDanger] = row{"", "Fix the danger, or override refuseDangers with --accept-danger SUBJECT.", []command{acceptDanger}}
	byCause[cause.DeclinedDanger] = row{"", "Fix the danger, or deploy it anyway with --accept-danger SUBJECT.", []command{acceptDanger}}
	meanings[cause.RefusedDanger] = "The new system has a danger, so {unactivated}."
	meanings[cause.DeclinedDanger] = "You chose not to deploy a system that has a danger."
}

func acceptDanger(c Case) report.Command {
	c.Call.Retries = false // the other failed nodes may have other dangers of the same name
	return c.repeat("override", "--accept-danger", c.Cause.Subject)
}
