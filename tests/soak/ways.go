package main

import (
	"slices"
	"strconv"
	"strings"
)

// way is how a round calls the program.
type way string

const (
	plain    way = "apply"
	reboot   way = "reboot"
	rollback way = "rollback"
	lockstep way = "lockstep"
	// waves has a canary, batches, pauses and a watch; see late.go.
	waves way = "waves"
	// two has two operators; see two.go.
	two way = "two"
	// beside deploys two profiles beside the system, and profiles only those; see profiles.go.
	beside   way = "beside"
	profiles way = "profiles"
)

// ways has each one as often as it is drawn.
var ways = []way{plain, plain, beside, beside, profiles, reboot, rollback, lockstep, waves, two}

func (w way) hasStopRule() bool { return w == lockstep || w == waves }
func (w way) hasProfiles() bool { return w == beside || w == profiles }

// nodeMap is the flake's attribute for a round.
func (w way) nodeMap(round int) string {
	name := "round"
	if w.hasProfiles() {
		name = string(w)
	}
	return ".#" + name + "-" + strconv.Itoa(round)
}

// stopRule is that of lockstep: one node's fault halts the others wherever they are.
const stopRule = "--max-failures 0"

// command is the verb and its flags in a round. Every other reboot follows an activation; without one there is no way back.
func (w way) command(round int) string {
	const reboots = "apply --reboot --reboot-timeout 2m"
	wayBack := " --confirm-timeout " + confirm.String()
	switch {
	case w == reboot && round%2 == 0:
		return reboots
	case w == reboot:
		return reboots + " --goal switch" + wayBack
	case w == two || w == beside:
		return plain.command(round)
	case w == profiles: // a deploy of the system may have left unfinished steps
		return plain.command(round) + " --no-steps"
	case w == waves:
		return "apply --batch 2 --pause 6s --watch 6s " + canaryRule + " " + stopRule + wayBack
	case w == lockstep:
		return "apply --strategy lockstep " + stopRule + wayBack
	}
	return string(w) + wayBack
}

// chooseWay draws the way of a new round. Nobody can tell where a rollback should take a host that is still changing.
func (g *group) chooseWay() way {
	w := g.ways[g.random.IntN(len(g.ways))]
	if (w == rollback || w == two || w == profiles) && g.busy() {
		return plain
	}
	return w
}

func (g *group) busy() bool {
	return slices.ContainsFunc(g.targets, func(t *target) bool { return t.seen.Busy })
}

// noRound is the round of no system.
const noRound = -1

func roundOf(system string) int {
	n, err := strconv.Atoi(system[strings.LastIndex(system, "-")+1:])
	if err != nil {
		return noRound
	}
	return n
}
