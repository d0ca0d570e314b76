// Package generations decides which of a host's system generations are deleted. It is pure.
//
// The settings keepGenerations and keepDays make a [verdict.Retention]. [verdict.Surplus] applies that to a host, and always spares
// what the host runs, has booted and will boot, and where a rollback goes. This package says who deletes the rest, and when:
//
//   - A deploy ([Decide]) does so at its end, if keepGenerations is above 0 and the new system has both run and got its boot entry.
//     A rollback never does. keepDays alone only earns a note. On a host that is up to date, only the flag deletes any, so that a
//     second deploy of the same node map is "unchanged". With a saved plan, only those go that it names.
//   - The verb gc ([DecideGC]) also acts on keepDays alone, and removes the boot entries of generations that something else has
//     deleted. Both need a new boot menu, so gc does neither if that might change what the host boots ([MenuObstacle]).
//
// A new reason to keep a generation whoever asks goes in [verdict.Surplus]. A new condition for a deploy goes in [Decide], and one
// for gc in [Host.menuObstacle], with its sentence in sentences.go. Add what it needs to the facts, which decide/job fills in, and a
// row to the table test of that file.
package generations

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Settings say how many generations to keep.
type Settings struct {
	// Newest is keepGenerations. HasNewest says that it is set, if only to 0, which keeps all.
	Newest    int
	HasNewest bool
	// Days is keepDays, counted back from Now; 0 if it isn't set.
	Days int
	Now  time.Time
	// NewestByFlag and DaysByFlag say which of them come from the command line instead of the node map.
	NewestByFlag, DaysByFlag bool
}

func (s Settings) retention() verdict.Retention {
	keep := verdict.Retention{Newest: s.Newest}
	if s.Days > 0 {
		keep.Since = s.Now.AddDate(0, 0, -s.Days)
	}
	return keep
}

// Input decides which generations a deploy deletes.
type Input struct {
	Settings Settings
	// MayDelete says that this kind of job deletes generations at all.
	MayDelete bool
	// GoalBoots says that the job makes boot entries, and StartsSystem that it also switches to the new system or reboots into it.
	GoalBoots, StartsSystem bool
	// SystemDue says that the host's NixOS system is not up to date, and IsUpToDate that both it and its other profiles are.
	SystemDue, IsUpToDate bool
	// HasPlan says that a saved plan is applied. Planned are the generations that it deletes.
	HasPlan bool
	Planned []int
	// Surplus is [verdict.Surplus] for this host and the new system.
	Surplus func(keep verdict.Retention, final int) []int
}

// Cleanup says which generations a good deploy deletes at its end. With the zero value, it deletes none.
type Cleanup struct {
	// IsEnabled says that the deploy ends with a phase for that, even if it turns out to have nothing to delete.
	IsEnabled bool

	// ignoresDays says that keepDays is set in vain.
	ignoresDays bool
	// surplus is nil if no generation may go. It is a function because the new generation's number is only known at the end.
	surplus func(final int) []int
}

// Decide decides which generations a deploy deletes.
func Decide(in Input) Cleanup {
	if !in.MayDelete || !in.GoalBoots {
		return Cleanup{}
	}
	hasDaysAlone := in.Settings.Days > 0 && !in.Settings.HasNewest
	c := Cleanup{IsEnabled: in.Settings.Newest > 0, ignoresDays: hasDaysAlone && in.SystemDue}
	mayTouchHost := !in.IsUpToDate || in.Settings.NewestByFlag
	if c.IsEnabled && in.StartsSystem && mayTouchHost {
		c.surplus = in.surplus
	}
	return c
}

func (in Input) surplus(final int) []int {
	surplus := in.Surplus(in.Settings.retention(), final)
	if !in.HasPlan {
		return surplus
	}
	return slices.DeleteFunc(surplus, func(number int) bool { return !slices.Contains(in.Planned, number) })
}

// Surplus are the generations to delete if the deploy ends well in the generation with this number.
func (c Cleanup) Surplus(final int) []int {
	if c.surplus == nil {
		return nil
	}
	return c.surplus(final)
}
