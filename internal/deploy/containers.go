package deploy

import (
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
)

// findInContainers adds the failed units inside NixOS containers, and the commands for their logs. They don't change the host's condition.
func (w Visit) findInContainers(s *report.Status) {
	for _, u := range s.Units {
		if u.Inside == nil || u.Inside.Trouble() == "" {
			continue
		}
		s.Find(report.Fine, u.Inside.Trouble())
		s.Commands = append(s.Commands, advice.ContainerLogs(advice.Case{Node: s.Node, Call: w.tools.Call, Root: s.UID == 0}, *u.Inside)...)
	}
}
