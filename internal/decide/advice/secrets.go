package advice

import (
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// aboutSecrets corrects the words about a new system where the failure is about secrets.
func (a Advice) aboutSecrets(c Case) Advice {
	if c.Rollback && c.Cause.Kind == cause.AwaitedSecrets && len(c.Units) > 0 {
		a.Meaning = "The host was rolled back, but no step after the activation has run, so a drained host stays drained."
		a.Next = "Upload the secrets from a machine that can read them, with a node map that declares them. Then finish the rollback. To finish without them, add --accept-degraded."
	}
	if len(c.Secrets) > 0 && c.OldSecrets && (c.Cause.Kind == cause.LateUnits || c.Cause.Kind == cause.LateCheck) {
		a.Next = "Correct the secrets and run again, or roll back to restore their old values."
	}
	return a
}

func placeSecrets(c Case) report.Command {
	return onlyIf(c.Call.Verb != "secrets", c.other("upload secrets", "secrets", loginFlags))
}

func finishRollback(c Case) report.Command { return onlyIf(c.Rollback, c.repeat("finish")) }

// fromOldMap repeats a rollback with the map that its target was deployed from.
func fromOldMap(c Case) report.Command {
	c.Call.Ref = c.Cause.Subject
	c.Call.Retries = false
	return onlyIf(c.Cause.Subject != "", c.repeat("with them"))
}

func withoutSecrets(c Case) report.Command {
	c.Call.Retries = false // nobody has looked at the secrets of the other failed nodes
	return c.repeat("without them", "--no-secrets")
}
