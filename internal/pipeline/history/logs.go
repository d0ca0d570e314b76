package history

import (
	"cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

const (
	// maxLog is how many bytes of a host's output a report keeps for one phase.
	maxLog = 16 << 10
	// maxLogs bounds all logs of a run. Even if JSON takes six bytes for each, its report stays readable.
	maxLogs = MaxBytes / 8
)

// logs moves what hosts print from progress records, which a report leaves out, into the records of phases.
type logs struct {
	open map[nodePhase]*child.Tail
	kept int
}

type nodePhase struct {
	node  string
	phase report.PhaseName
}

func (l *logs) add(p report.Progress) {
	if !p.FromHost {
		return
	}
	if l.open == nil {
		l.open = map[nodePhase]*child.Tail{}
	}
	of := nodePhase{p.Node, p.Phase}
	if l.open[of] == nil {
		l.open[of] = &child.Tail{Limit: maxLog}
	}
	_, _ = l.open[of].Write([]byte(p.Text + "\n"))
}

// attach returns the record of a phase with its log. That of a step has one already.
func (l *logs) attach(p report.Phase) *report.Phase {
	of := nodePhase{p.Node, p.Name}
	if log := l.open[of]; log != nil {
		delete(l.open, of)
		text := log.Text()
		if l.kept += len(text); l.kept > maxLogs {
			text = "(left out: the hosts of this run printed too much)"
		}
		p.Output = cmp.Or(p.Output, text)
	}
	return &p
}
