package trial

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// copyPhase is how long the copy took in a run of deploy-ssh, 0 when there was none.
func copyPhase(records []byte) (float64, error) {
	seconds := 0.0
	for line := range strings.Lines(string(records)) {
		var r report.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			return 0, err
		}
		if r.Progress != nil && os.Getenv("BENCH_PROGRESS") != "" {
			fmt.Fprintln(os.Stderr, r.Progress.Time.Format("05.000"), r.Progress.Text)
		}
		if r.Phase != nil && os.Getenv("BENCH_PROGRESS") != "" {
			fmt.Fprintln(os.Stderr, r.Phase.Time.Format("05.000"), r.Phase.Name, r.Phase.Seconds, r.Phase.Detail)
		}
		if r.Phase != nil && r.Phase.Name == report.Copy {
			seconds = r.Phase.Seconds
		}
		if r.Result != nil && r.Result.Class != "good" {
			return 0, errors.New(r.Result.Reason.Whole())
		}
	}
	return seconds, nil
}
