package probe

import (
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file has the scripts that a deploy sends only when it has a reason to.

// JournalOfActivation is a script that reads the journal of a deploy's activation, and of earlier ones. Package host/journal
// parses its answer.
func JournalOfActivation(id string, earlier []string) string {
	return script("askjournal.sh", shell.Vars{"id": id, "age": 0, "earlier": strings.Join(earlier, " ")})
}

// RecentJournal is [JournalOfActivation] for the time that has just passed.
func RecentJournal(age time.Duration) string {
	return script("askjournal.sh", shell.Vars{"id": "", "age": int(age.Seconds()), "earlier": ""})
}

// TimerJobs is a script that prints what systemctl shows of the units that timers start.
func TimerJobs() string { return script("runningjobs.sh", nil) }
