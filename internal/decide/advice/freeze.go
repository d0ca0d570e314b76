package advice

import "github.com/deploy-ssh/deploy-ssh/internal/report"

// FreezePurpose is that of the command which the result of a rollback offers.
const FreezePurpose = "freeze"

func freeze(c Case) report.Command {
	return onlyIf(c.FreezeReason != "", c.other(FreezePurpose, "freeze", loginFlags, "--reason", c.FreezeReason))
}

func liftFreeze(c Case) report.Command { return c.other("lift", "freeze", loginFlags, "--lift") }
