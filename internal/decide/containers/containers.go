// Package containers decides how long a job waits for containers and guests after a restart of their engine or a reboot, and which
// of those that stay down it answers for. It is pure. Package host/guests finds the ones that are down.
//
// A deploy fails for the containers that it loses, and so does its retry, until they run again. Any other deploy only notes an
// earlier loss. A rollback never fails for containers, because it must not be held up.
package containers

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
)

// Input is what the rules need to know about the job and the host.
type Input struct {
	// FailsForLosses is false for a job that never fails for containers, and IsUrgent shortens its waits.
	FailsForLosses, IsUrgent bool
	// SettleTime is how long a service must stay up. ConfirmTime is how long the guard waits for the test login.
	SettleTime, ConfirmTime time.Duration

	// System is the one that the job leaves on the host, and StartsSystem says that the job is to leave it running.
	System       string
	StartsSystem bool
	// FinishesRotation says that a run of secrets alone goes on with one that has not finished.
	FinishesRotation bool
	// EarlierLosses are the host's records of containers that are still down.
	EarlierLosses []guests.Record
}

// Plan is what a job does about containers and guests.
type Plan struct {
	// Limits say how long they may take to start, and how long they must then stay up, with or without a crash.
	Limits guests.Limits
	// GuardedLimits are for a wait that comes before the test login, and must leave that half of its time.
	GuardedLimits guests.Limits
	// AnswersForOwn says that the job fails for those that it loses itself.
	AnswersForOwn bool
	// AnswersForEarlier says that the job repeats one that has lost some, and so fails while they are down.
	AnswersForEarlier bool
}

// Decide makes the plan.
func Decide(in Input) Plan {
	limits := limitsOf(in)
	return Plan{
		Limits:            limits,
		GuardedLimits:     capped(limits, in.ConfirmTime/4), // a quarter to start, and a quarter to stay up
		AnswersForOwn:     in.FailsForLosses,
		AnswersForEarlier: in.FailsForLosses && repeatsLoss(in),
	}
}

const (
	patience      = 30 * time.Second
	shortPatience = 10 * time.Second
	// afterCrash is as long as a service gets after a crash. Docker itself takes ten seconds for a successful start.
	afterCrash = 10 * time.Second
)

func limitsOf(in Input) guests.Limits {
	switch {
	case in.SettleTime == 0: // the operator wants no time spent on watching
		return guests.Limits{Patience: shortPatience}
	case in.IsUrgent:
		return guests.Limits{Patience: shortPatience, Settle: in.SettleTime, AfterCrash: in.SettleTime}
	}
	return guests.Limits{Patience: patience, Settle: in.SettleTime, AfterCrash: max(in.SettleTime, afterCrash)}
}

func capped(l guests.Limits, most time.Duration) guests.Limits {
	return guests.Limits{Patience: min(l.Patience, most), Settle: min(l.Settle, most), AfterCrash: min(l.AfterCrash, most)}
}

func repeatsLoss(in Input) bool {
	isRetry := in.StartsSystem || in.FinishesRotation
	hasSameSystem := slices.ContainsFunc(in.EarlierLosses, func(r guests.Record) bool { return r.System == in.System })
	return isRetry && hasSameSystem
}
