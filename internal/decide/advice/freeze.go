package advice

import (
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// FreezePurpose is that of the command which the result of a rollback offers.
const FreezePurpose = "freeze"

// FrozenMeaning is that of a deploy which a freeze has refused. Stored results have no cause, so [IsRefusedByFreeze] goes by this.
const FrozenMeaning = "The host is frozen, so this deploy did not change it."

// IsRefusedByFreeze reports whether a deploy has left a host alone because somebody has frozen it.
func IsRefusedByFreeze(r report.Result) bool { return r.Meaning == FrozenMeaning }

func freeze(c Case) report.Command {
	return onlyIf(c.FreezeReason != "", c.other(FreezePurpose, "freeze", loginFlags, "--reason", c.FreezeReason))
}

func liftFreeze(c Case) report.Command { return c.other("lift", "freeze", loginFlags, "--lift") }
