package generations

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file turns the package's values into sentences. It decides nothing.

// Note says that a deploy doesn't act on keepDays alone; empty if that doesn't apply.
func (c Cleanup) Note() string {
	if !c.ignoresDays {
		return ""
	}
	return "keepDays alone deletes no generations in a deploy; set keepGenerations too, or run deploy-ssh gc"
}

func lockedBy(lock *host.Hold) *verdict.Decision {
	return new(verdict.Locked.Because(lock.String() + " is under way"))
}

func lockedBySwitch() *verdict.Decision {
	return new(verdict.Locked.Because(verdict.Difference{Kind: verdict.SwitchUnderWay}.String()))
}

func blockedBy(o MenuObstacle) *verdict.Decision {
	return &verdict.Decision{Verdict: verdict.Refused, Reason: message.Of("no generation was deleted, because " + o.String())}
}

// Note says why gc leaves more than the operator may expect; empty if it doesn't.
func (c Collection) Note() string {
	switch {
	case c.keepsStale.exists():
		return "the boot menu keeps the entries of deleted generations, because " + c.keepsStale.String()
	case len(c.alsoKept) > 0:
		return "also keeps " + strings.Join(lists.Map(c.alsoKept, kept.String), ", ")
	case c.keepsAll:
		return fmt.Sprintf("the setting keeps every generation; the host has %d", len(c.host.Generations))
	}
	return ""
}

var uses = map[use]string{
	forRollback: "for a rollback",
	isRunning:   "running",
	isDefault:   "the default",
	wasBooted:   "the host booted from it",
}

func (k kept) String() string { return fmt.Sprintf("generation %d (%s)", k.number, uses[k.use]) }

// String names the obstacle and its remedy; empty if there is none.
func (o MenuObstacle) String() string {
	switch o.kind {
	case unfinishedTrial:
		return "a trial boot has not been finished; run apply to finish it"
	case noCurrentGeneration:
		return "the system profile leads to no generation; run apply first"
	case unreadableDefault:
		return "the host's default boot entry can't be read, and a new menu might change it; apply --keep-generations can delete them"
	case oneTimeEntry:
		return "an entry is set for the next boot only, and a new boot menu would make it the default; reboot or cancel that first"
	case anotherDefault:
		return "a new boot menu would have another default entry; run apply or rollback first"
	case installerWouldFail:
		return o.forecast.Problem()
	}
	return ""
}

// Note says why the boot partition stays too full; empty if it doesn't.
func (s Shortage) Note() string {
	switch {
	case !s.exists:
		return ""
	case s.keptBytes > 0:
		return "this leaves no room for another kernel in /boot, because the old generations that gc keeps take " + bytesize.Text(s.keptBytes)
	}
	return "this leaves no room for another kernel in /boot; look for other files there"
}

func errDefaultChanged(before, now string) error {
	return fmt.Errorf("the boot loader has changed the default entry from %s to %s; run apply to correct that", before, cmp.Or(now, "an unreadable one"))
}

func errStillThere(number int) error { return fmt.Errorf("generation %d is still there", number) }
