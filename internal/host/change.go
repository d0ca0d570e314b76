package host

import (
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Change is a line of the history that a host keeps for its system, and for each other profile. The host writes it when
// it starts the work, so it doesn't depend on the deployer's survival.
//
// A line is "STEP GENERATION JSON". It has only facts. Package verdict draws the conclusions each time that it reads them,
// because other tools and the boot menu change a host without writing anything.
type Change struct {
	Step ChangeStep `json:"-"`
	// Generation is the one that the profile led to after the step.
	Generation int `json:"-"`
	// Deploy is the same in all changes of one deploy.
	Deploy string `json:"deploy"`
	// System is the toplevel or package. For a specialisation it is the base.
	System  string        `json:"system"`
	Purpose ChangePurpose `json:"purpose,omitempty"`
	// Before is the host as the deploy found it.
	Before Snapshot `json:"before"`
	// Started is when the operator started a rollback, which is the same on all of its hosts, and Probed when it read this
	// host. Both are by the deployer's clock. They are zero for other changes, and for those of earlier releases.
	Started time.Time `json:"started,omitzero"`
	Probed  time.Time `json:"probed,omitzero"`
	// By is who started a rollback. Its deploy record says so too, but only until the next deploy.
	By Deployer `json:"by,omitzero"`
	// Run is nil for a rollback, and for the deploys of earlier releases. Specialisation is the one that ran before that run.
	Run            *RunRecord `json:"run,omitempty"`
	Specialisation string     `json:"specialisation,omitempty"`
	// Watch is set in the lines of a deploy whose watch the rollout relies on, and in those with [ForWatch].
	Watch *WatchRecord `json:"watch,omitempty"`
	// Secrets are those that a line with [ForSecrets] is about.
	Secrets []string `json:"secrets,omitempty"`
	// Failed is set in a line with [ForOutcome], unless that line says that the last failure is over.
	Failed *Failure `json:"failed,omitempty"`
	// Stranded is set in a line with [ForOutcome] while the host has such services.
	Stranded *Stranded `json:"stranded,omitempty"`
}

// ChangeStep says what a host did with a system.
type ChangeStep string

const (
	// ChangeActivates starts an activation, and ChangeTrial a trial boot.
	ChangeActivates ChangeStep = "test"
	ChangeTrial     ChangeStep = "trial"
	// ChangeSetsDefault has set the profile.
	ChangeSetsDefault ChangeStep = "boot"
	// ChangeKeeps has left System in place. With ForFailure, a failed deploy has restored its secrets or its specialisation.
	// With ForRollback, a rollback has found it restored already.
	ChangeKeeps ChangeStep = "kept"
)

// ChangePurpose is empty for an ordinary deploy.
type ChangePurpose string

const (
	// ForRollback leaves the present system for an earlier one.
	ForRollback ChangePurpose = "rollback"
	// ForFallback sets the default for the time of a trial boot.
	ForFallback ChangePurpose = "fallback"
	// ForFailure says only that the deploy of System has failed.
	ForFailure ChangePurpose = "failure"
	// ForWatch says only how the watch after the deploy of System has ended.
	ForWatch ChangePurpose = "watch"
	// ForSecrets says only that a run has changed secrets successfully. A later line without any takes that back, because the
	// run has failed late.
	ForSecrets ChangePurpose = "secrets"
	// ForOutcome says only how a deploy or rollback has ended.
	ForOutcome ChangePurpose = "outcome"
)

// Snapshot is what one reading of a host shows about its history. A specialisation counts as its base.
type Snapshot struct {
	BootID     string `json:"bootId,omitempty"`
	Running    string `json:"running,omitempty"`
	Booted     string `json:"booted,omitempty"`
	Profile    string `json:"profile,omitempty"`
	Generation int    `json:"generation,omitempty"`
	LinkOrder
	// Unproven is the system of the last activation, if that has not ended well. Broken says that the running system is
	// known not to work.
	Unproven string `json:"unproven,omitempty"`
	Broken   bool   `json:"broken,omitempty"`
	// EntryPending says that the boot loader doesn't start the profile's system yet, and BootsRunning that it starts the running one instead.
	EntryPending bool `json:"entryPending,omitempty"`
	BootsRunning bool `json:"bootsRunning,omitempty"`
	// ProfileRan says that the profile's system ran until a failed activation.
	ProfileRan bool `json:"profileRan,omitempty"`
	// LeftProfile says that a rollback has taken the host from the profile's system to the running one.
	LeftProfile bool `json:"leftProfile,omitempty"`
	// OtherProfile names the profile in [Host.OtherProfiles] whose tool has activated the running system. It isn't stored.
	OtherProfile string `json:"-"`
}

// LinkOrder is what the times of a host's links show, whichever tool has made them.
type LinkOrder struct {
	// SinceBoot says that nothing has been activated since the boot.
	SinceBoot bool `json:"sinceBoot,omitempty"`
	// Staged says that the profile was set after the last activation.
	Staged bool `json:"staged,omitempty"`
}

// JSON is the end of the change's line. The host puts the step and the generation in front.
func (c Change) JSON() string {
	text, _ := json.Marshal(c) // fails only for a year beyond 9999
	return string(text)
}

// Began is when the change's run began, by its deployer's clock; zero if that isn't known.
func (c Change) Began() time.Time {
	if c.Run != nil {
		return c.Run.Time
	}
	start, _, _ := strings.Cut(c.Deploy, "-") // in whole seconds
	began, _ := time.Parse("20060102T150405", start)
	if c.Started.After(began) {
		return c.Started
	}
	return began
}

// IsOf reports whether the change belongs to the run, the retry or the node's deploy with this name.
func (c Change) IsOf(name string) bool {
	return c.Deploy == name || (name != "" && c.Run != nil && (c.Run.ID == name || c.Run.Retry == name))
}

// KeepsSystem reports whether the host ran and booted the change's system before.
func (c Change) KeepsSystem() bool {
	return c.Before.Running == c.System && c.Before.Profile == c.System
}

// parseChange reads a line. It is not ok if a crash has torn it, or if a later release has written something new.
func parseChange(line string) (c Change, ok bool) {
	part := strings.SplitN(line, " ", 3)
	if len(part) != 3 || json.Unmarshal([]byte(part[2]), &c) != nil || !plain.MatchString(c.System) {
		return c, false
	}
	if c.JSON() == "" { // Go reads some times that it refuses to write, which would cost a rollback its report
		return c, false
	}
	c.Step = ChangeStep(part[0])
	c.Generation, _ = strconv.Atoi(part[1]) // a profile that isn't a generation's link has no number
	knownStep := c.Step == ChangeActivates || c.Step == ChangeTrial || c.Step == ChangeSetsDefault || c.Step == ChangeKeeps
	knownPurpose := c.Purpose == "" || c.Purpose == ForRollback || c.Purpose == ForFallback || c.Purpose == ForFailure
	endsWatch := c.Purpose == ForWatch && c.Step == ChangeKeeps && c.Watch != nil
	return c, endsWatch || (knownStep && knownPurpose)
}

// parseSystemChange skips what it can't read, because a damaged history must not prevent a rollback.
func parseSystemChange(h *Host, line string) error {
	c, ok := parseChange(line)
	h.followFailure(c)
	h.followStranded(c)
	rotations := &h.SecretFacts.Rotations
	switch isRotation := c.Purpose == ForSecrets && c.Run != nil && c.JSON() != ""; {
	case isRotation && len(c.Secrets) > 0:
		*rotations = append(*rotations, c)
	case isRotation:
		*rotations = slices.DeleteFunc(*rotations, func(earlier Change) bool { return earlier.Deploy == c.Deploy })
	case c.Purpose == ForOutcome && c.Failed != nil:
		h.Outcomes = append(h.Outcomes, c)
	case ok:
		h.Changes = append(h.Changes, c)
	}
	return nil
}

// parseOtherProfile reads "SECONDS TOPLEVEL NAME".
func parseOtherProfile(h *Host, value string) error {
	made, rest, _ := strings.Cut(value, " ")
	system, name, _ := strings.Cut(rest, " ")
	seconds, err := strconv.ParseInt(made, 10, 64)
	h.OtherProfiles = append(h.OtherProfiles, Generation{Time: time.Unix(seconds, 0), System: system, Label: name})
	return err
}

// parseLinkTimes reads when /run/current-system, /run/booted-system and the profile's link were made. Each activation
// replaces the first one, and a boot makes the second one after its activation; see stage-2-init.sh in nixpkgs.
func parseLinkTimes(h *Host, value string) error {
	var times []float64
	for word := range strings.FieldsSeq(value) {
		seconds, err := strconv.ParseFloat(word, 64)
		if err != nil {
			return errors.New("is not a time")
		}
		times = append(times, seconds)
	}
	if len(times) != 3 {
		return errors.New("is not three times")
	}
	activated, booted, set := times[0], times[1], times[2]
	h.LinkOrder = LinkOrder{SinceBoot: activated <= booted, Staged: set > activated}
	h.ActivatedAt, h.ProfileSetAt = int64(activated), int64(set)
	return nil
}
