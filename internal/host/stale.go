package host

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Input is something that a running service has read at its start. If it has changed since, the service is stale.
type Input struct {
	Unit string `json:"unit"`
	// Kind is "secret" for one of agenix or sops-nix, "file" for one in /etc, or "unit" for the service's own unit and program.
	Kind InputKind `json:"kind"`
	// Path is that of the secret or the file.
	Path string `json:"path,omitempty"`
	// Manual is set if restartStale leaves the service alone, so that a person must restart it.
	Manual bool `json:"manual,omitempty"`
	// Obstacle is the reason for that. Blocker is the unit that has it: the service itself, or one that would restart with it.
	Obstacle Obstacle `json:"-"`
	Blocker  string   `json:"-"`
	// Affected are the service and the running units that would restart with it.
	Affected []string `json:"-"`
	// Rank is higher than that of the services that start after this one.
	Rank int `json:"-"`
	// Reloadable is set if the service reads the file itself, and so can do that again in a reload.
	Reloadable bool `json:"-"`
	// Invocation is systemd's id for the start of the service.
	Invocation string `json:"-"`
	// Carrier is an affected unit that may carry our connection.
	Carrier string `json:"-"`
	// WasStale is set if the system before the last switch lacks a value that one of the affected units uses.
	WasStale bool `json:"-"`
}

// InputKind is what an [Input] is.
type InputKind string

const (
	SecretInput InputKind = "secret"
	FileInput   InputKind = "file"
	UnitInput   InputKind = "unit"
)

// Obstacle is why restartStale leaves a service alone.
type Obstacle string

const (
	NeededForLogin Obstacle = "login"
	FinishedJob    Obstacle = "finished"
	TimerJob       Obstacle = "timer"
	WaitsForSharer Obstacle = "sharer"
	ForbidsRestart Obstacle = "forbidden"
	Unanswered     Obstacle = "unanswered"
	CarriesLogin   Obstacle = "carrier"
	RunsDeploy     Obstacle = "own"
	LacksSecret    Obstacle = "missing"
)

var obstacleTexts = map[Obstacle]string{ // #nosec G101 -- messages
	NeededForLogin: "may be needed to log in",
	FinishedJob:    "is a finished job that may not be safe to run again",
	TimerJob:       "is a timer's running job",
	WaitsForSharer: "shares its secret with a service that a timer's running job requires",
	ForbidsRestart: "forbids restarts",
	Unanswered:     "could not be looked up in systemd",
	CarriesLogin:   "may carry our connection, and no guard could bring the old value back",
	RunsDeploy:     "runs this deploy",
	LacksSecret:    "has lost one of its secrets",
}

// WhyManual continues "not restarted, because".
func (in Input) WhyManual() string {
	if in.Blocker == in.Unit {
		return "it " + obstacleTexts[in.Obstacle]
	}
	return "that would also restart " + in.Blocker + ", which " + obstacleTexts[in.Obstacle]
}

var routineUnit = regexp.MustCompile(`^(systemd-.*|user@.*|user-runtime-dir@.*|(\w+-)?getty(@.*)?|autovt@.*|dbus(-broker)?|display-manager|greetd)\.\w+$`)

// IsRoutineUnit reports whether a unit belongs to systemd or to login sessions. Updates change these, and nobody restarts them.
func IsRoutineUnit(unit string) bool { return routineUnit.MatchString(unit) }

// IsNotable reports whether a person would restart the service after a change of this input.
func (in Input) IsNotable() bool { return in.Kind == SecretInput || !IsRoutineUnit(in.Unit) }

// isJob reports whether the service itself is a job with this obstacle, and not just required by one.
func (in Input) isJob(obstacle Obstacle) bool {
	return in.Obstacle == obstacle && in.Blocker == in.Unit
}

// IsOldSecretInUse reports whether a daemon keeps an old secret. A job's next run reads the new one.
func (in Input) IsOldSecretInUse() bool {
	return in.Kind == SecretInput && !in.isJob(FinishedJob) && !in.isJob(TimerJob)
}

// Stale are the inputs of running services that have changed, sorted.
type Stale []Input

func (h *Host) addStale(in Input) {
	if !in.IsNotable() {
		return
	}
	for _, unit := range in.Affected {
		if slices.Contains(h.SecretFacts.Carriers, unit) || slices.Contains(h.SecretFacts.Carriers, "*") {
			in.Carrier = unit
		}
	}
	at, isKnown := slices.BinarySearchFunc(h.Stale, in, func(a, b Input) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Unit, b.Unit))
	})
	if !isKnown {
		h.Stale = slices.Insert(h.Stale, at, in)
	}
	h.Stale.keepTogether(in.Path)
}

// keepTogether holds back the users of a secret while a backup keeps one of them from restarting. Otherwise an application
// would get a password that its database doesn't have yet.
func (s Stale) keepTogether(path string) {
	isHeld := func(in Input) bool { return in.Path == path && in.Obstacle == TimerJob && in.Blocker != in.Unit }
	if !slices.ContainsFunc(s, isHeld) {
		return
	}
	for i, in := range s {
		if in.Path == path && in.Kind == SecretInput && !in.Manual {
			s[i].Manual = true
			s[i].Obstacle, s[i].Blocker = WaitsForSharer, in.Unit
		}
	}
}

// Spare adds the obstacles that depend on the deploy: its own service, and whether a timer would undo the last switch.
func (s Stale) Spare(ownService string, hasTimer bool) Stale {
	s = slices.Clone(s)
	for i, in := range s {
		switch {
		case in.Manual:
		case slices.Contains(in.Affected, ownService):
			s[i].Manual, s[i].Obstacle, s[i].Blocker = true, RunsDeploy, ownService
		case in.Carrier != "" && (!hasTimer || in.WasStale):
			s[i].Manual, s[i].Obstacle, s[i].Blocker = true, CarriesLogin, in.Carrier
		}
	}
	return s
}

// ByDefault are those that a deploy restarts while restartStale is not set. Only a secret counts then, and no user of one that a
// finished job has used: an application would get a password that its database doesn't have.
func (s Stale) ByDefault() Stale {
	jobHasUsed := func(path string) bool {
		return slices.ContainsFunc(s, func(in Input) bool { return in.Path == path && in.Kind == SecretInput && in.isJob(FinishedJob) })
	}
	waits := func(unit string) bool {
		return slices.ContainsFunc(s, func(in Input) bool { return in.Unit == unit && jobHasUsed(in.Path) })
	}
	return slices.DeleteFunc(s.Restartable(), func(in Input) bool { return in.Kind != SecretInput || slices.ContainsFunc(in.Affected, waits) })
}

// Units are the services, each once, in the order in which they start.
func (s Stale) Units() []string {
	byStart := func(a, b Input) int { return cmp.Or(cmp.Compare(b.Rank, a.Rank), cmp.Compare(a.Unit, b.Unit)) }
	return slices.Compact(lists.Map(slices.SortedFunc(slices.Values(s), byStart), func(in Input) string { return in.Unit }))
}

// With returns those that have this obstacle.
func (s Stale) With(obstacle Obstacle) Stale {
	return slices.DeleteFunc(slices.Clone(s), func(in Input) bool { return in.Obstacle != obstacle })
}

// ToRestartByHand are the services for a suggested restart, which must not end a timer's job either.
func (s Stale) ToRestartByHand() []string {
	return slices.DeleteFunc(slices.Clone(s), func(in Input) bool { return in.Obstacle == TimerJob || in.Obstacle == WaitsForSharer }).Units()
}

// Restartable are those that restartStale may restart.
func (s Stale) Restartable() Stale {
	return slices.DeleteFunc(slices.Clone(s), func(in Input) bool { return in.Manual || in.Kind == UnitInput })
}

// StaleNotes name the stale services, with one sentence for each reason.
func (h Host) StaleNotes() (notes []string) {
	for i, in := range h.Stale {
		switch {
		case i > 0 && h.Stale[i-1].Path == in.Path:
			notes[len(notes)-1] += ", " + in.Unit
		case in.Kind == UnitInput:
			notes = append(notes, "changed, but not restarted: "+in.Unit)
		default:
			notes = append(notes, "still using the old "+string(in.Kind)+" "+in.Path+": "+in.Unit)
		}
	}
	if h.StaleUnread {
		notes = append(notes, "could not check whether services still use old secrets or files")
	}
	return notes
}

// ClosedPort is a TCP port on which a unit listened before a switch, and on which nothing listens now.
type ClosedPort struct {
	Port int    `json:"port"`
	Unit string `json:"unit"`
	// Silent is set if the unit listens on no other port either.
	Silent bool `json:"silent,omitempty"`
}

// parseClosedPort reads "PORT UNIT listening|silent". A port comes once for each address.
func parseClosedPort(h *Host, value string) error {
	word := strings.Fields(value)
	if len(word) != 3 {
		return errors.New("is not a port and its unit")
	}
	port, err := strconv.Atoi(word[0])
	closed := ClosedPort{Port: port, Unit: word[1], Silent: word[2] == "silent"}
	if !slices.Contains(h.ClosedPorts, closed) {
		h.ClosedPorts = append(h.ClosedPorts, closed)
	}
	return err
}
