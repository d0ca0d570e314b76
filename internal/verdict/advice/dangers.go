package advice

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the advice for a system that was refused because of a danger. A plain retry would be refused again.

func init() {
	byCause[cause.RefusedDanger] = row{"", "Fix the danger. If you mean this change, add --accept-danger SUBJECT, or put this in the node: MAPLINE", []command{acceptDanger}}
	byCause[cause.FatalDanger] = row{"", "Change the setting that causes the danger. If you accepted SUBJECT, the deploy would fail and might cut the host off.", nil}
	meanings[cause.RefusedDanger] = "The new system has a danger, so {unactivated}."
	meanings[cause.FatalDanger] = meanings[cause.RefusedDanger]
}

// MapLine is the setting with which a node accepts what a value of --accept-danger does.
func MapLine(acceptances string) string {
	return `deploy.acceptDangers = [ "` + strings.ReplaceAll(acceptances, ",", `" "`) + `" ];`
}

func acceptDanger(c Case) report.Command {
	c.Call.Retries = false // the other failed nodes may have other dangers of the same name
	return c.repeat("override", "--accept-danger", c.Cause.Subject)
}
