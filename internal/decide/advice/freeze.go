package advice

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// FreezePurpose is that of the command which the result of a rollback offers.
const FreezePurpose = "freeze"

const liftPurpose = "lift"

// IsRefusedByFreeze reports whether a deploy has left a host alone because somebody has frozen it. A stored result shows that only by
// the command that it offers.
func IsRefusedByFreeze(r report.Result) bool {
	offersLift := slices.ContainsFunc(r.Commands, func(c report.Command) bool { return c.Purpose == liftPurpose })
	return r.Verdict == verdict.Refused && !r.Rollback && offersLift
}

func freeze(c Case) report.Command {
	return onlyIf(c.FreezeReason != "", c.other(FreezePurpose, "freeze", loginFlags, "--reason", c.FreezeReason))
}

func liftFreeze(c Case) report.Command { return c.other(liftPurpose, "freeze", loginFlags, "--lift") }
