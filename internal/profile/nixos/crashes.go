package nixos

import (
	"bytes"
	"context"
	"strings"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// mostExplained bounds the services whose journals one run reads, because the host chooses them.
const mostExplained = 5

// explainCrashes returns a function that shows each service's error once, while the host still waits to see whether it recovers.
// The caller must call stop.
func (s *System) explainCrashes(ctx context.Context, phase report.PhaseName) (crashed func(unit string), stop func()) {
	queue, conn := make(chan string, mostExplained), s.Session.Remote
	probed := s.Record.Plan().At
	var worker conc.WaitGroup
	worker.Go(func() {
		for unit := range queue {
			var answer bytes.Buffer
			units := []string{unit}
			// Without an answer, the result still has the cause.
			_ = conn.Run(ctx, remote.Script{Doing: "reading the journal", Text: diagnosis.JournalScript(units, s.ID, time.Since(probed)), Output: &answer, Beside: true, Timeout: 10 * time.Second})
			for _, failure := range diagnosis.Journal(units, answer.String(), s.Redact) {
				for line := range strings.SplitSeq(failure.Whole(), "\n") {
					s.Log.Line(phase, line)
				}
			}
		}
	})
	asked := map[string]bool{}
	crashed = func(unit string) {
		if !asked[unit] && len(asked) < mostExplained {
			asked[unit] = true
			queue <- unit
		}
	}
	return crashed, func() {
		close(queue)
		worker.Wait()
	}
}
