package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file finds the services that are down without a failure, and that change no verdict.

// These come before the services of [StoppedByHand] and [LeftDown].
const (
	WantedButStopped = "enabled, but stopped: "
	StaysDown        = "stopped during this deploy, and still down: "
)

// StoppedByHand names the stopped services that a switch would start again. It leaves out those that the host's rescue has stopped,
// because starting one could lock us out.
func StoppedByHand(h host.Host, ignored func(string) bool) []string {
	rescue := h.LastRescue()
	return h.Units.Names(func(u host.Unit) bool {
		return u.Stopped && idle(u) && !ignored(u.Name) && !rescue.HasStopped(u.Name)
	})
}

// LeftDown names the services that were stopped during an activation and have not run since, as when a unit that they require
// restarts. It leaves out those that the switch names itself, and those that count as failed or damaged.
func LeftDown(after host.Host, s Switch) []string {
	down := after.Units.Names(func(u host.Unit) bool {
		hasRunAgain := u.Run != "" && (u.Before == nil || u.Run != u.Before.Run)
		return u.Interrupted && !hasRunAgain && !u.Queued
	})
	return lists.Without(down, slices.Concat(s.Changes.Stopped, after.FailedUnits, DamageOf(after).Stopped))
}
