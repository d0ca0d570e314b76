package record

import (
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// WouldNotStart returns what is left of a node's plan if a stop rule would hold the node back.
func WouldNotStart(n report.Planned, rule string) report.Planned {
	return report.Planned{
		Time: n.Time, Node: n.Node, Host: n.Host, User: n.User, Revision: n.Revision, Wanted: n.Wanted, Built: n.Built,
		Verdict: verdict.NotStarted, Reason: message.Of(rule), Meaning: verdict.NotStarted.Row().Meaning,
		Actions: []verdict.Action{}, NeedsReboot: []string{}, Warnings: message.Notes{},
	}
}
