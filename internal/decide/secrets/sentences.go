package secrets

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has all that the package says. A note is empty if there is nothing to say.

func list(names []string) string { return strings.Join(names, ", ") }

// Describe says why secrets are due.
func (p *Plan) Describe() string {
	switch {
	case p.Restores:
		return "still has " + p.DescribeOld()
	case p.Refills && len(p.Lost) == 0:
		return "an earlier rollback has placed secrets, and did not finish"
	case p.Refills:
		return "lacks these secrets: " + p.WithUnits(p.Lost)
	}
	differences := lists.Filter(p.in.Host.Differences, func(d verdict.Difference) bool { return d.Action() == verdict.ActSecrets })
	if len(differences) == 0 {
		return "its secrets are written again"
	}
	return strings.Join(lists.Map(differences, verdict.Difference.String), "; ")
}

// DescribeOld names the secrets whose old values the host has kept.
func (p *Plan) DescribeOld() string {
	const text = "the secrets from before a failed or unfinished deploy"
	if len(p.in.Host.Old) == 0 {
		return text
	}
	return text + ": " + p.WithUnits(p.in.Host.Old)
}

// WithUnits lists secrets with their units, such as "token (for app.service)".
func (p *Plan) WithUnits(names []string) string { return p.in.withUnits(names) }

func (in *Input) withUnits(names []string) string {
	return list(lists.Map(names, func(name string) string {
		if units := in.unitsNeeding([]string{name}); len(units) > 0 {
			return name + " (for " + list(units) + ")"
		}
		return name
	}))
}

// SharedNote names the secrets that our map has dropped, and another has not.
func (p *Plan) SharedNote() string {
	names := Undeclared(p.in.Node, p.in.Host.OutdatedClaims)
	if len(names) == 0 {
		return ""
	}
	return "these secrets stay, because another map has declared them too: " + list(names)
}

// MissingNote names the missing secrets that a rollback doesn't try to place.
func (p *Plan) MissingNote() string {
	names := p.in.stayingMissing()
	if len(names) == 0 {
		return ""
	}
	return "these secrets stay missing: " + p.WithUnits(names)
}

// UndrainedNote warns that a change of secrets alone restarts units without some of the steps before an activation. It needs
// the steps that are due, which in turn depend on this plan.
func (p *Plan) UndrainedNote(due []nodemap.Step) string {
	units := p.in.unitsRestartedUndrained()
	skipped := p.in.skippedDrains(due)
	if len(units) == 0 || len(skipped) == 0 {
		return ""
	}
	return fmt.Sprintf("a change of secrets alone restarts %s without running %s; to drain the host first, use apply, and give the steps that drain and return it `always = true`",
		list(units), list(lists.Map(skipped, strconv.Quote)))
}

// Lacking says that a host lacks these secrets, which its services need.
func Lacking(names []string) string {
	return "services can't start, because the host lacks these secrets: " + list(names)
}

func (moves Moves) String() string {
	describe := func(m Move) string {
		return fmt.Sprintf("the secret %s is %s (in the plan: %s)", m.Name, m.Now, m.Planned)
	}
	return strings.Join(lists.Map(moves, describe), "; ")
}

const onlySecretsChangedReason = "the last deploy changed only secrets; to restore the old ones, roll back without --goal and --reboot; to go to an earlier generation, use --to"

func undeclaredReason(names []string) string {
	return "the system's services need secrets that the node map doesn't declare: " + list(names)
}

func notOnHostReason(names []string, afterReboot bool) string {
	problem := "the host lacks"
	if afterReboot {
		problem = "the host would lack after the reboot"
	}
	return "the system's services need secrets that " + problem + ", and only a node map can upload them: " + list(names)
}

func rebootClearsNote(names []string) string {
	return "warning: the reboot clears these secrets, which only their node map can upload again: " + list(names)
}

func (in *Input) targetLacksReason(names []string) string {
	return "the rollback's target would lack secrets that the node map doesn't declare: " + in.withUnits(names)
}

// conflict is a deploy that would replace or remove the named secrets, and may lack the changes of their deploy.
type conflict struct {
	names  []string
	theirs *host.Stamp
	why    string
}

func (c conflict) story() string {
	return "the host's secrets were " + host.Origin{Deployed: c.theirs}.String() + "; " + c.why
}

func (c conflict) reason() string {
	return "it would replace or remove " + list(c.names) + ", but " + c.story()
}

func (c conflict) doubtNote() message.Text { return replacedWork(c.story()) }

func (c conflict) overwritingNote() message.Text {
	return replacedWork("overwriting " + list(c.names) + ": " + c.story())
}

func (c conflict) sparedNote() message.Text {
	return message.Of("warning: not replacing or removing " + list(c.names) + " without --overwrite: " + c.story())
}

func revokedRefillNote(values []host.Ciphertext) message.Text {
	return replacedWork("warning: the host lacks secrets, and would get " + replacedValues(values))
}

func flakeHas(values []host.Ciphertext) string { return "your flake has " + replacedValues(values) }

func bringsBack(values []host.Ciphertext) string {
	return "this deploy brings back " + replacedValues(values)
}

func replacedValues(values []host.Ciphertext) string {
	describe := func(c host.Ciphertext) string {
		return "the value of " + c.Secret + " that " + c.ReplacedBy.String() + " has replaced"
	}
	return strings.Join(lists.Map(values, describe), ", and ")
}

// replacedWork marks a note about work that this deploy may undo, which screens show prominently.
func replacedWork(text string) message.Text {
	return message.Of(message.Message{Kind: message.ReplacedWork, Text: text})
}
