package pipeline

import (
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// lateFailures returns a function that finds a node's unresolved late failure. The reports are read at its first call.
func (h History) lateFailures() func(node string) *report.LateFailure {
	if h.runs == nil {
		return nil
	}
	all := sync.OnceValue(func() map[string]*report.LateFailure { return history.LateFailures(h.runs) })
	return func(node string) *report.LateFailure { return all()[node] }
}
